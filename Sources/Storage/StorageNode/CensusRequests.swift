import Core
import Synchronization

/// This node's requests for a census, which travel with its heartbeats.
final class CensusRequests: Sendable {
    private struct State {
        var wanted = 0
        var sent = 0
        var accepted = 0
        /// Of the last request or acceptance.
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

    /// - Returns: Whether the heartbeat that is being built must ask.
    func takeForHeartbeat() -> Bool {
        state.withLock { state in
            state.sent = state.wanted
            return state.wanted > state.accepted
        }
    }

    func noteAccepted() {
        state.withLock {
            $0.accepted = $0.sent
            $0.changedAt = clocks.monotonic
        }
    }

    /// Whether the node may stop reporting what it requested a census for: the census has had
    /// ``StorageNodeLimits/censusLeadMilliseconds`` to take over. Older feature versions have none.
    func isSettled(featureVersion: Int) -> Bool {
        let state = state.withLock { $0 }
        guard let changedAt = state.changedAt else { return true }
        return (state.accepted == state.wanted || featureVersion < FeatureVersion.recovery)
            && clocks.monotonic.milliseconds
                >= changedAt.milliseconds + StorageNodeLimits.censusLeadMilliseconds
    }
}
