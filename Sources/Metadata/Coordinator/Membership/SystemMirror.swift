import ClusterView
import Core
import Messages
import NIOCore
import Synchronization

/// This coordinator's copy of the system range's state: read from its own replica after each
/// applied batch, or what the leader has told it, where that is newer. A replica may be far behind,
/// or get nothing at all while the node is no member of the group, and yet lead other ranges by it.
/// Whoever leads the system range is at most as far behind as its own apply.
final class SystemMirror: Sendable {
    private let consensus: any Consensus
    let addresses: AddressBook
    private let clocks: any Clocks
    private let told: @Sendable () -> ClusterState
    private let shared = Mutex(ClusterState())
    private let rebuildCount = Atomic<UInt64>(0)

    /// - Parameter told: What this node knows by its watch of the system range's leader.
    init(
        consensus: any Consensus, addresses: AddressBook, clocks: any Clocks,
        told: @escaping @Sendable () -> ClusterState
    ) {
        self.clocks = clocks
        self.consensus = consensus
        self.addresses = addresses
        self.told = told
    }

    /// What was applied here, and nothing else: always read in the same steps.
    var own: ClusterState { shared.withLock { $0 } }

    var state: ClusterState {
        let own = self.own
        let told = self.told()
        return told.revision > own.revision ? told : own
    }

    /// Whether background work may delete anything: the cluster is known not to be on hold.
    var allowsDeletion: Bool {
        let state = state
        return state.cluster != nil && !state.hold.isSet
    }

    /// Waits until the copy is as new as `revision`; bounded, for the caller acts on what it sees.
    func reached(revision: UInt64) async {
        for _ in 0..<200 where own.revision < revision {
            try? await clocks.sleep(for: .milliseconds(10))
        }
    }

    /// Reads what is new. Called by one task.
    func refresh() async throws {
        // What was read before a rebuild may have been damaged.
        let rebuilds = (consensus as? RaftHost)?.metrics.rebuilds ?? 0
        let since = rebuilds == rebuildCount.load(ordering: .relaxed) ? own.revision : 0
        let query = try ProtoSystemQuery.with { $0.getChanges.since = since }
            .serializedData()
        let answer = try ProtoSystemAnswer(
            serializedBytes: try await consensus.localAnswer(.system, Array(query)))
        guard answer.failure == .none else {
            throw SystemMirrorError.unanswered(answer.failure.summary(answer.detail))
        }
        let isTaken = shared.withLock { state in
            if state.apply(answer.changes) { return true }
            state = ClusterState()
            return false
        }
        guard isTaken else {
            throw SystemMirrorError.unanswered(
                "the system range contains a record that cannot be decoded")
        }
        rebuildCount.store(rebuilds, ordering: .relaxed)
        addresses.set(state.nodes.values)
    }
}

/// Why the copy is not up to date; the caller logs and tries again.
enum SystemMirrorError: Error, Equatable, CustomStringConvertible {
    case unanswered(String)

    var description: String {
        switch self {
        case .unanswered(let reason): reason
        }
    }
}
