import ChunkStore
import Core
import Testing

@testable import StorageNode

@Suite struct ProbeScheduleTests {
    /// The seconds at which a probe is made, with an opportunity every 10 s for 3 minutes.
    private func probes(repairDelay: Int64, _ counters: (UInt64) -> ChunkStoreCounters?) -> [UInt64]
    {
        var schedule = ProbeSchedule()
        return stride(from: 0 as UInt64, to: 180, by: 10).filter {
            schedule.isDue(
                counters($0), repairDelayMilliseconds: 1000 * repairDelay,
                now: MonotonicTime(milliseconds: 1000 * $0))
        }
    }

    @Test func `an idle disk is probed ten times in REPAIR_DELAY`() {
        #expect(probes(repairDelay: 600) { _ in ChunkStoreCounters() } == [0, 60, 120])
        #expect(probes(repairDelay: 3600) { _ in ChunkStoreCounters() } == [0])
        #expect(probes(repairDelay: 30) { _ in ChunkStoreCounters() }.count == 18)
    }

    @Test func `a disk that was used or is stalled is probed at the next opportunity`() {
        var used = ChunkStoreCounters()
        used.bytesRead = 1
        #expect(probes(repairDelay: 3600) { $0 < 25 ? ChunkStoreCounters() : used } == [0, 30])
        #expect(probes(repairDelay: 3600) { _ in nil }.count == 18)
    }
}
