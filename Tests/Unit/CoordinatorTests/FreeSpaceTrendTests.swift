import Core
import Testing

@testable import Coordinator

@Suite struct FreeSpaceTrendTests {
    private func loss(minutes: Int, _ free: (Int) -> Int) -> UInt64 {
        var trend = FreeSpaceTrend()
        for minute in 0..<minutes {
            trend.add(
                freeBytes: free(minute), at: MonotonicTime(milliseconds: UInt64(minute) * 60_000))
        }
        return trend.lossPerDay
    }

    @Test func `a steady loss of free space is reported after an hour`() {
        #expect(loss(minutes: 50) { 9_000_000 - 1_000 * $0 } == 0)
        #expect(loss(minutes: 60) { 9_000_000 - 1_000 * $0 } == 1_440_000)
        #expect(loss(minutes: 5_000) { 9_000_000 - 1_000 * $0 } == 1_440_000)
    }

    @Test func `temporary files, enlarged disks and losses of earlier days do not count`() {
        #expect(loss(minutes: 600) { $0 > 500 ? 1 : 9_000 } == 0)
        #expect(loss(minutes: 600) { ($0 > 500 ? 90_000 : 9_000) - $0 } == 0)
        #expect(loss(minutes: 3_000) { 9_000 - min($0, 1_400) } == 0)
    }
}
