import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite struct TimerLagTests {
    @Test func `delays add up, and are forgotten after ten ticks`() {
        var lag = TimerLag()
        lag.record(due: 100, now: 400)
        lag.record(due: 500, now: 700)
        for _ in 0..<8 { lag.record(due: 800, now: 800) }
        #expect(lag.milliseconds == 500)
        lag.record(due: 900, now: 900)
        #expect(lag.milliseconds == 200)
        // An early tick has no delay.
        lag.record(due: 1_000, now: 950)
        #expect(lag.milliseconds == 0)
    }
}
