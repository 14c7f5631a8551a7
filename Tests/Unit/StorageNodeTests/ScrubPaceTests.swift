import Core
import Messages
import Testing

@testable import StorageNode

@Suite struct ScrubPaceTests {
    /// Seconds that it takes to read so many chunks, where they are all that is there.
    private func seconds(_ count: Int, of bytes: Int, interval: Duration?) -> Double {
        var pace = ChunkScrub.Pace(interval: interval, bytesPerSecond: 64 << 20)
        return (0..<count).compactMap { _ in pace.pause(after: bytes, of: count * bytes) }
            .reduce(0) { $0 + Double($1.wholeMilliseconds) / 1000 }
    }

    @Test func `the time that reading takes is part of the interval`() {
        var pace = ChunkScrub.Pace(interval: .seconds(600), bytesPerSecond: 64 << 20)
        let pauses = (0..<20_000).compactMap { _ in
            pace.pause(after: 1 << 20, of: 20_000 << 20, spentMilliseconds: 12)
        }
        #expect(abs(pauses.reduce(.zero, +) / Duration.seconds(1) - (600 - 240)) < 1)
    }

    @Test(arguments: [100, 8 << 20])
    func `all chunks are read in one interval, small ones too`(bytes: Int) {
        let took = seconds(20_000, of: bytes, interval: .seconds(100_000))
        #expect(abs(took - 100_000) < 100)
    }

    @Test func `a short interval does not exceed the rate limit`() {
        let least = Double(8_000 << 20) / Double(64 << 20)
        #expect(seconds(1_000, of: 8 << 20, interval: .seconds(1)) > least - 1)
    }

    @Test func `a requested round runs at the rate limit`() {
        #expect(abs(seconds(1_000, of: 8 << 20, interval: nil) - 125) < 1)
    }

    @Test func `a round begins an interval after the last, or on request`() {
        var state = ProtoScrubState()
        state.beginIfDue(at: WallTime(milliseconds: 1_000), interval: nil)
        #expect(!state.hasCurrent)
        state.beginIfDue(at: WallTime(milliseconds: 1_000), interval: .seconds(10))
        #expect(state.isRunning(interval: .seconds(10)) && !state.isRunning(interval: nil))
        state.finish(at: WallTime(milliseconds: 2_000))
        state.beginIfDue(at: WallTime(milliseconds: 10_999), interval: .seconds(10))
        #expect(!state.hasCurrent)
        state.beginIfDue(at: WallTime(milliseconds: 11_000), interval: .seconds(10))
        state.current.chunks = 5
        state.request(at: WallTime(milliseconds: 12_000))
        #expect(state.current.chunks == 0 && state.isRunning(interval: nil))
        state.request(at: WallTime(milliseconds: 13_000))
        #expect(state.current.startedMs == 12_000)
    }

    @Test func `a store that fills up is not read at the pace of an empty one`() {
        var pace = ChunkScrub.Pace(interval: .seconds(7 * 24 * 3600), bytesPerSecond: 64 << 20)
        let first = pace.pause(after: 8 << 20, of: 0)
        #expect(first == StorageNodeLimits.scrubPauseMax)
        let later = pace.pause(after: 8 << 20, of: 1 << 40)
        #expect(later.map { $0 < .seconds(10) } == true)
    }
}
