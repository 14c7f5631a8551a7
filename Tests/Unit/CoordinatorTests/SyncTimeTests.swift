import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite struct SyncTimeTests {
    @Test func `the sync time excludes the wait for the previous sync`() {
        var time: SyncTime = SyncTime()
        time.setOldestPendingWrite(at: 1_000)
        time.recordSyncs(total: 1, now: 3_000)
        time.setOldestPendingWrite(at: 1_100)
        time.recordSyncs(total: 3, now: 7_000)
        time.recordSyncs(total: 3, now: 7_001)
        #expect(time.statusMessage(now: 8_000) == "slow disk: a sync of its Raft log takes 2.0 s")
        #expect(time.allowanceMilliseconds == 10_000)
        time.setOldestPendingWrite(at: 9_000)
        time.recordSyncs(total: 4, now: 9_001)
        #expect(time.statusMessage(now: 9_001) == nil && !time.isSlow)
    }

    @Test func `a sync that hangs is reported, and extends no timeout`() {
        var time: SyncTime = SyncTime()
        time.setOldestPendingWrite(at: 1_000)
        #expect(time.statusMessage(now: 61_000) != nil)
        #expect(time.allowanceMilliseconds == 0)
    }

    @Test(arguments: [0, 10]) func `slow syncs postpone a stall`(slowRounds: Int) {
        var probe: StallProbe = StallProbe("thread", roundsMax: 3) { 1 }
        for round in 0...30 {
            probe.sample(slowRounds: slowRounds)
            #expect(probe.isStalled == (round >= 3 + slowRounds))
            #expect(probe.makesUnready == (round >= StallLimits.unreadyRounds + slowRounds))
        }
    }
}
