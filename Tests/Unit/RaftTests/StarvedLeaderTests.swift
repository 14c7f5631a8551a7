import Core
import Raft
import Testing

/// Check-quorum on a leader that is short of CPU time.
@Suite struct StarvedLeaderTests {
    private var group = Group(voters: 3)

    init() { group.elect(1) }

    /// The leader runs every 600 ms, and its timer fires before it reads the waiting replies. The
    /// latest reply that it has read is therefore to a heartbeat that is 1.2 s old.
    private mutating func runLate(lag: UInt64, rounds: Int = 20) {
        for _ in 0..<rounds {
            group.now += 600
            group.tick(1, lag: lag)
            group.deliver { $0.to == Group.id(1) }
            group.tick(2)
            group.tick(3)
            group.deliver { $0.to != Group.id(1) }
        }
    }

    @Test mutating func `a leader that reads its replies late keeps leading and commits`() throws {
        runLate(lag: 500)
        try #require(group[1].isLeader)
        #expect(group[1].term == Term(rawValue: 1))
        try group.propose(1, "late")
        runLate(lag: 500)
        #expect(group.commands(2) == ["late"])
    }

    @Test mutating func `a punctual leader whose replies take as long steps down`() {
        runLate(lag: 0, rounds: 2)
        #expect(!group[1].isLeader)
    }

    @Test(arguments: [(0, 1_000), (500, 1_500), (60_000, 3_000)] as [(UInt64, UInt64)])
    mutating func `lag postpones stepping down by at most two timeouts`(lag: UInt64, end: UInt64) {
        group.now += end - 1
        group.tick(1, lag: lag)
        #expect(group[1].isLeader)
        group.now += 1
        group.tick(1, lag: lag)
        #expect(!group[1].isLeader)
    }

    @Test mutating func `lag extends neither the lease nor the refusal to vote`() {
        #expect(group[1].leaseReadIndex(now: group.time) != nil)
        group.now += 2_000
        group.tick(1, lag: 2_000)
        group.drop()
        #expect(group[1].isLeader)
        #expect(group[1].leaseReadIndex(now: group.time) == nil)
        group.isolated = [3]
        group.tick(2)
        group.deliver()
        #expect(group[2].isLeader)
        #expect(!group[1].isLeader)
    }
}
