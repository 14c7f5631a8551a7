import Core

/// The state machine that decides, from the replica nodes' replies, when one chunk is durable
/// enough to commit. `ChunkFanOut` drives it; it has no clock, I/O or lock of its own.
///
/// ```
/// acked by all                        → commit, nothing missing
/// all replied, acked by a quorum      → commit, the others missing
/// acked by a quorum                   → grace period, then commit with the others missing
/// a quorum can no longer ack          → lost
/// ```
package struct WriteQuorum: Hashable, Sendable {
    package enum Event: Hashable, Sendable {
        /// The copy is on stable storage.
        case acked(NodeID)
        /// The node did not store the copy, or the outcome is unknown.
        case failed(NodeID)
        case graceExpired
    }

    package enum Action: Hashable, Sendable {
        case none
        /// Wait briefly for the other nodes, then send ``Event/graceExpired``.
        case startGrace
        /// Enough copies are durable. `missing`, in the order of the replicas, need repair.
        case commit(missing: [NodeID])
        /// A write quorum can no longer be reached.
        case lost
    }

    private let replicas: [NodeID]
    /// Disjoint sets. A node in neither has not replied yet.
    private var acked: Set<NodeID> = []
    private var failed: Set<NodeID> = []
    private var isGraceStarted = false
    private var isDecided = false
    private let ackedCountMin: Int

    /// - Parameters:
    ///   - replicas: The distinct nodes that should hold the chunk.
    ///   - absent: The replicas that are not sent the chunk; they count as failed.
    ///   - ackedCountMin: The write quorum.
    package init(replicas: [NodeID], absent: [NodeID] = [], ackedCountMin: Int) {
        precondition(ackedCountMin > 0)
        precondition(Set(replicas).count == replicas.count, "replicas are distinct")
        precondition(ackedCountMin <= replicas.count - absent.count)
        precondition(absent.allSatisfy(replicas.contains))
        self.replicas = replicas
        self.failed = Set(absent)
        self.ackedCountMin = ackedCountMin
    }

    private var pendingCount: Int { replicas.count - acked.count - failed.count }

    /// - Returns: `.commit` or `.lost` exactly once, `.startGrace` at most once and before them,
    ///   and otherwise `.none`. Events from a node that has already replied, or that is not a
    ///   replica, are ignored.
    package mutating func handle(_ event: Event) -> Action {
        guard !isDecided else { return .none }
        switch event {
        case .acked(let node):
            guard isPending(node) else { return .none }
            acked.insert(node)
        case .failed(let node):
            guard isPending(node) else { return .none }
            failed.insert(node)
        case .graceExpired:
            guard acked.count >= ackedCountMin else { return .none }
            return commit()
        }
        Invariant.check(acked.isDisjoint(with: failed))
        if acked.count + pendingCount < ackedCountMin {
            isDecided = true
            return .lost
        }
        guard acked.count >= ackedCountMin else { return .none }
        if pendingCount == 0 { return commit() }
        guard !isGraceStarted else { return .none }
        isGraceStarted = true
        return .startGrace
    }

    private func isPending(_ node: NodeID) -> Bool {
        replicas.contains(node) && !acked.contains(node) && !failed.contains(node)
    }

    private mutating func commit() -> Action {
        isDecided = true
        return .commit(missing: replicas.filter { !acked.contains($0) })
    }
}
