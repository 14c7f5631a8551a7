import Core
import Messages

/// Decides whether every chunk has its copies after the map was widened. Pure.
struct ReplicationCheck {
    let factor: Int
    /// The census request that was made once every partition had `factor` nodes.
    let request: UInt64
    /// The end of each range's repair queue after its census, which overlooks missing copies that
    /// a recent write has queued. Later rows do not count, so that a busy cluster finishes too.
    private var lastRows: [RangeID: UInt64] = [:]

    init(factor: Int, request: UInt64) { (self.factor, self.request) = (factor, request) }

    /// - Parameter alarm: The newest census request that was made because copies may be missing.
    mutating func isComplete(_ range: RangeID, _ status: ProtoCensusStatus, alarm: UInt64) -> Bool {
        let last = status.last
        guard last.request >= max(request, alarm), last.nodes.isEmpty, last.unverified == 0,
            status.damaged == 0, status.repairsLeft == 0
        else {
            lastRows[range] = nil
            return false
        }
        let lastRow = lastRows[range] ?? status.newestRow
        lastRows[range] = lastRow
        return status.oldestRepair == 0 || status.oldestRepair > lastRow
    }
}
