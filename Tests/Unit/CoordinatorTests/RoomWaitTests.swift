import Core
import Testing

@testable import Coordinator

@Suite struct RoomWaitTests {
    private let limit = RaftHostLimits.fullDiskMilliseconds
    private let standing = LogLane.Report(isFull: true)
    private let gettingOn = LogLane.Report(
        acknowledgements: [.init(range: testRange, write: 1, messages: [])], isFull: true)

    private func at(_ milliseconds: UInt64) -> MonotonicTime { .init(milliseconds: milliseconds) }

    @Test func `retries that write nothing do not extend the wait`() {
        var wait = RoomWait()
        wait.hear(standing, now: at(0))
        wait.hear(standing, now: at(limit - 1))
        #expect(wait.isWaiting && !wait.isInVain(now: at(limit - 1)))
        #expect(wait.isInVain(now: at(limit)))
    }

    @Test func `progress on a full disk restarts the timeout`() {
        var wait = RoomWait()
        wait.hear(standing, now: at(0))
        wait.hear(gettingOn, now: at(limit - 1))
        #expect(wait.isWaiting && !wait.isInVain(now: at(limit)))
        #expect(wait.isInVain(now: at(2 * limit)))
    }

    @Test func `free space ends the wait`() {
        var wait = RoomWait()
        wait.hear(standing, now: at(0))
        wait.hear(LogLane.Report(), now: at(1))
        #expect(!wait.isWaiting && !wait.isInVain(now: at(2 * limit)))
    }
}
