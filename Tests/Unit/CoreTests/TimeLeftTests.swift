import Core
import Testing

@Suite struct TimeLeftTests {
    private func texts(_ samples: [(second: UInt64, left: Int)]) -> [String] {
        var estimate = TimeLeft()
        return samples.map {
            estimate.text(for: $0.left, at: MonotonicTime(milliseconds: $0.second * 1000))
        }
    }

    @Test func `the estimate follows the recent speed`() {
        #expect(
            texts([(0, 9_000), (1, 8_900), (10, 8_000), (60, 3_000), (120, 2_940)])
                == ["", "", ", about 80 s left", ", about 30 s left", ", about 49 min left"])
    }

    @Test func `there is no estimate without progress, after more work arrives, or at the end`() {
        #expect(texts([(0, 50), (9, 50), (10, 70), (20, 0)]) == ["", "", "", ""])
    }
}
