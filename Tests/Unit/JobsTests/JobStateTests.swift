import Core
import Testing

@testable import Jobs

struct JobStateTests {
    private let now = MonotonicTime(milliseconds: 5_000)

    @Test func `charges below a millisecond add up`() {
        var state = JobState()
        state.bytesPerSecond = 4_000
        for _ in 0..<4_000 { state.charge(bytes: 1, at: now) }
        #expect(state.delay(at: now) == 1_000 - JobState.burstMilliseconds)
    }

    @Test func `idle time earns only a short burst`() {
        var state = JobState()
        state.bytesPerSecond = 1_000
        state.charge(bytes: 1_000, at: now)
        let later = MonotonicTime(milliseconds: 60_000)
        state.charge(bytes: 1_000, at: later)
        #expect(state.delay(at: later) == 1_000 - JobState.burstMilliseconds)
    }

    @Test func `only a different rate ends a wait`() {
        var state = JobState()
        state.bytesPerSecond = 1
        state.charge(bytes: 1 << 30, at: now)
        state.bytesPerSecond = 1
        #expect(state.delay(at: now) > 0)
        state.bytesPerSecond = nil
        state.charge(bytes: 1 << 30, at: now)
        #expect(state.delay(at: now) == 0)
    }
}
