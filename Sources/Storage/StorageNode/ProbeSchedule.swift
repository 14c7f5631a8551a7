import ChunkStore
import Core

/// Decides when to test a disk with a write. A disk in use is tested at each opportunity, so that
/// requests soon stop going to one that has failed. The loss of an idle disk matters only for its
/// rebuild, which waits for `REPAIR_DELAY` anyway, so it is tested ten times in that period. Pure.
struct ProbeSchedule {
    private static let probesPerRepairDelay: UInt64 = 10

    private var last: (counters: ChunkStoreCounters?, time: MonotonicTime)?

    /// - Parameter counters: `nil` while the store is closed or stalled.
    mutating func isDue(
        _ counters: ChunkStoreCounters?, repairDelayMilliseconds: Int64, now: MonotonicTime
    ) -> Bool {
        let pause = UInt64(clamping: repairDelayMilliseconds) / Self.probesPerRepairDelay
        // Opportunities come at whole seconds, give or take a little.
        if let last, counters != nil, counters == last.counters,
            now.milliseconds + 500 < last.time.milliseconds + pause
        {
            return false
        }
        last = (counters, now)
        return true
    }
}
