import Core
import Synchronization

/// Tracks this node's requests for a census, the coordinators' check that every referenced chunk is
/// on its replica nodes. The node requests one when it has lost copies. Heartbeats carry the
/// request until the leader accepts it.
final class CensusRequests: Sendable {
    private struct State {
        /// How many requests were made, included in a heartbeat, and accepted by the leader.
        var wanted = 0
        var sent = 0
        var accepted = 0
        /// The time of the last request or acceptance.
        var changedAt: MonotonicTime?
    }

    private let clocks: any Clocks
    private let state = Mutex(State())

    init(clocks: any Clocks) { self.clocks = clocks }

    func request() {
        state.withLock {
            $0.wanted += 1
            $0.changedAt = clocks.monotonic
        }
    }

    /// - Returns: Whether the heartbeat that is being built must request a census.
    func takeForHeartbeat() -> Bool {
        state.withLock { state in
            state.sent = state.wanted
            return state.wanted > state.accepted
        }
    }

    /// Records that the leader has accepted the requests in the last heartbeat. A request made
    /// since that heartbeat was built stays pending.
    func noteAccepted() {
        state.withLock {
            $0.accepted = $0.sent
            $0.changedAt = clocks.monotonic
        }
    }

    /// Whether the node may stop reporting the problem for which it requested a census, because the
    /// census has had ``StorageNodeLimits/censusLeadMilliseconds`` to take over.
    var isSettled: Bool {
        let state = state.withLock { $0 }
        guard let changedAt = state.changedAt else { return true }
        return state.accepted == state.wanted
            && clocks.monotonic.milliseconds
                >= changedAt.milliseconds + StorageNodeLimits.censusLeadMilliseconds
    }
}
