import Core
import Synchronization
import Testing

@testable import Coordinator
@testable import RaftGroups

struct StallTests {
    @Test func `only work that makes no progress is a stall`() {
        let progress = Mutex<UInt64?>(nil)
        var probe = StallProbe("thread", roundsMax: 3) { progress.withLock { $0 } }
        let samples: [UInt64?] = [nil, nil, nil, nil, 1, 1, 1, 2, 2, 2, 2, 2, 3]
        let stalled = samples.indices.filter { round in
            progress.withLock { $0 = samples[round] }
            probe.sample()
            return probe.isStalled
        }
        #expect(stalled == [10, 11])
    }

    @Test func `a ping behind a moving backlog is not a stall, and is sent once`() {
        let completed = Mutex<UInt64>(0)
        let pings = Mutex<[StallProbe.Done]>([])
        var probe = StallProbe.ping(
            "pool", completed: { completed.withLock { $0 } },
            send: { done in pings.withLock { $0.append(done) } })
        for _ in 0..<20 {
            completed.withLock { $0 += 1 }
            probe.sample()
            #expect(!probe.isStalled)
        }
        for _ in 0..<StallLimits.rounds { probe.sample() }
        #expect(probe.isStalled)
        let sent = pings.withLock { $0 }
        #expect(sent.count == 1)
        sent[0]()
        probe.sample()
        #expect(!probe.isStalled)
    }

    @Test func `a stalled node keeps leading until replaced, and campaigns as a last resort`() {
        var member = StalledMember(now: 0)
        let verdicts = [
            member.mayLead(isLeader: true, lastLeaderContact: nil, now: 60_000),
            member.mayLead(isLeader: false, lastLeaderContact: nil, now: 61_000),
            member.mayLead(isLeader: false, lastLeaderContact: 90_000, now: 94_000),
            member.mayLead(isLeader: false, lastLeaderContact: 90_000, now: 95_000),
        ]
        #expect(verdicts == [true, false, false, true])
    }

    @Test func `a stalled leader tries each voter, then pauses`() {
        var random = SeededRandom(seed: 1)
        let voters = [NodeID.random(using: &random), NodeID.random(using: &random)]
        var member = StalledMember(now: 0)
        let times: [UInt64] = [0, 1_000, 2_000, 15_000, 16_000]
        let tried = times.map { member.successor(among: voters, now: $0) }
        #expect(tried == [voters[0], voters[1], nil, nil, voters[0]])
    }
}
