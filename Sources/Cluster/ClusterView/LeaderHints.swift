import Core
import Synchronization

/// The last known leader of each range. A hint saves a round trip, and may be out of date.
final class LeaderHints: Sendable {
    private let leaders = Mutex<[RangeID: NodeID]>([:])

    subscript(range: RangeID) -> NodeID? {
        get { leaders.withLock { $0[range] } }
        set { leaders.withLock { $0[range] = newValue } }
    }

    /// Forgets a hint that has failed, unless there is a newer one.
    func drop(_ node: NodeID, of range: RangeID) {
        leaders.withLock { if $0[range] == node { $0[range] = nil } }
    }
}
