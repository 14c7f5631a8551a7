import ClusterView
import Core
import Messages
import NIOCore
import Synchronization

/// This coordinator's in-memory copy of the system range: nodes, buckets, keys and the cluster map.
///
/// It is read from the local replica after each applied batch, but the state received from the
/// leader is used when that is newer. The local replica may lag far behind, or get no entries at
/// all while this node is not in the group, and the node still needs the state to lead other
/// ranges. On the system range's leader, the copy is at least as new as the entries applied
/// locally.
final class SystemMirror: Sendable {
    private let consensus: any Consensus
    let addresses: AddressBook
    private let clocks: any Clocks
    private let leaderState: @Sendable () -> ClusterState
    private let shared = Mutex(ClusterState())
    private let rebuildCount = Atomic<UInt64>(0)

    /// - Parameter leaderState: Returns the state that this node has received by watching the
    ///   system range's leader.
    init(
        consensus: any Consensus, addresses: AddressBook, clocks: any Clocks,
        leaderState: @escaping @Sendable () -> ClusterState
    ) {
        self.clocks = clocks
        self.consensus = consensus
        self.addresses = addresses
        self.leaderState = leaderState
    }

    /// The state read from the local replica alone. Unlike ``state``, it never switches between
    /// sources.
    var localState: ClusterState { shared.withLock { $0 } }

    /// The newer of the local replica's state and the state received from the leader.
    var state: ClusterState {
        let localState = self.localState
        let leaderState = self.leaderState()
        return leaderState.revision > localState.revision ? leaderState : localState
    }

    /// Whether background work may delete anything: the cluster is known not to be on hold (a
    /// cluster-wide pause of deletion, as after a restore).
    var allowsDeletion: Bool {
        let state = state
        return state.cluster != nil && !state.hold.isSet
    }

    /// Waits until ``localState`` has reached `revision`, for at most two seconds. Callers act on
    /// whatever state they then see, so a timeout is not an error.
    func waitFor(revision: UInt64) async {
        for _ in 0..<200 where localState.revision < revision {
            try? await clocks.sleep(for: .milliseconds(10))
        }
    }

    /// Reads the changes that the local replica has applied since the last call. Only one task may
    /// call it.
    func refresh() async throws {
        // After a replica was rebuilt, reread everything: the earlier reads may have returned
        // damaged data.
        let rebuilds = (consensus as? RaftHost)?.metrics.rebuilds ?? 0
        let since = rebuilds == rebuildCount.load(ordering: .relaxed) ? localState.revision : 0
        let query = try ProtoSystemQuery.with { $0.getChanges.since = since }
            .serializedData()
        let response = try ProtoSystemResponse(
            serializedBytes: try await consensus.localQuery(.system, Array(query)))
        guard response.failure == .none else {
            throw SystemMirrorError.unreadable(response.failure.summary(response.detail))
        }
        let isApplied = shared.withLock { state in
            if state.apply(response.changes) { return true }
            // Start again from revision 0 at the next call.
            state = ClusterState()
            return false
        }
        guard isApplied else {
            throw SystemMirrorError.unreadable(
                "the system range contains a record that cannot be decoded")
        }
        rebuildCount.store(rebuilds, ordering: .relaxed)
        addresses.set(state.nodes.values)
    }
}

/// Why the mirror could not be refreshed. The caller logs it and retries.
enum SystemMirrorError: Error, Equatable, CustomStringConvertible {
    case unreadable(String)

    var description: String {
        switch self {
        case .unreadable(let reason): reason
        }
    }
}
