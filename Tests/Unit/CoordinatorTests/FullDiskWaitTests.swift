import Core
import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite struct FullDiskWaitTests {
    private let limit = RaftHostLimits.fullDiskMilliseconds
    private let stalled = LogLane.Report(isFull: true)
    private let progressing = LogLane.Report(
        acknowledgements: [.init(range: testRange, write: 1, messages: [])], isFull: true)

    private func at(_ milliseconds: UInt64) -> MonotonicTime { .init(milliseconds: milliseconds) }

    @Test func `retries that write nothing do not extend the wait`() {
        var wait = FullDiskWait()
        wait.record(stalled, now: at(0))
        wait.record(stalled, now: at(limit - 1))
        #expect(wait.isWaiting && !wait.hasTimedOut(now: at(limit - 1)))
        #expect(wait.hasTimedOut(now: at(limit)))
    }

    @Test func `progress on a full disk restarts the timeout`() {
        var wait = FullDiskWait()
        wait.record(stalled, now: at(0))
        wait.record(progressing, now: at(limit - 1))
        #expect(wait.isWaiting && !wait.hasTimedOut(now: at(limit)))
        #expect(wait.hasTimedOut(now: at(2 * limit)))
    }

    @Test func `free space ends the wait`() {
        var wait = FullDiskWait()
        wait.record(stalled, now: at(0))
        wait.record(LogLane.Report(), now: at(1))
        #expect(!wait.isWaiting && !wait.hasTimedOut(now: at(2 * limit)))
    }
}
