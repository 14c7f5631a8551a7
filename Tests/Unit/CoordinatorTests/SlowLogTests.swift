import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite struct SlowLogTests {
    @Test(arguments: [(1, true), (2, true), (3, false)])
    func `a log is slow if it is behind at half of the ticks`(period: Int, isSlow: Bool) {
        var log = SlowLog()
        let verdicts = (0..<40).map { log.tick(isBehind: $0 % period == 0) }
        #expect(!verdicts.prefix(SlowLog.lateTicksMax - 1).contains(true))
        #expect(verdicts.contains(true) == isSlow)
    }
}
