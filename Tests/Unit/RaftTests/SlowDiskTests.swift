import Core
import Raft
import Testing

@Suite struct SlowDiskTests {
    /// Runs until a leader has committed, for at most a minute. A write waits for the sync in
    /// progress, and then for its own.
    ///
    /// - Parameter syncs: Milliseconds, for each member; `nil` for one that is down.
    private func millisecondsToLeader(_ group: inout Group, syncs: [UInt64?]) -> UInt64 {
        let began: UInt64 = group.now
        var running: [Int: (end: UInt64, count: Int)] = [:]
        for slot in syncs.indices {
            group.members[slot].isHeld = true
            if syncs[slot] == nil { group.crash(slot + 1) }
        }
        while group.now < began + 60_000,
            !group.members.contains(where: { $0.node?.isLeaderEstablished == true })
        {
            group.run(milliseconds: 50)
            for case (let slot, let time?) in syncs.enumerated() {
                let held: [RaftReady] = group.members[slot].held
                if !held.isEmpty, running[slot] == nil {
                    running[slot] = (group.now + time, held.count)
                }
                guard let sync = running[slot], group.now >= sync.end else { continue }
                running[slot] = nil
                group.members[slot].held = Array(held.prefix(sync.count))
                group.sync(slot + 1)
                group.members[slot].held = Array(held.dropFirst(sync.count))
                group.pump(slot + 1)
            }
        }
        return group.now - began
    }

    @Test(
        arguments: [
            [2_000], [nil, 1_000, 1_000], [nil, 2_000, 2_000], [nil, 0, 3_000], [nil, 3_000, 0],
            [nil, 6_000, 6_000], [2_000, 2_000, 2_000], [nil, nil, 2_000, 2_000, 2_000],
            [nil, nil, 0, 2_000, 3_000],
        ] as [[UInt64?]])
    func `nodes with slow disks elect a leader`(syncs: [UInt64?]) {
        var group: Group = Group(voters: syncs.count)
        #expect(millisecondsToLeader(&group, syncs: syncs) < 30_000)
    }

    @Test func `nodes with slow disks recover from a split vote`() {
        var group: Group = Group(voters: 3)
        group.timeOut(2)
        group.tick(3)
        #expect(millisecondsToLeader(&group, syncs: [nil, 2_000, 2_000]) < 30_000)
        #expect(group[2].term.rawValue == 2)
    }

    @Test func `nodes that know their disks to be slow avoid a split vote`() {
        var group: Group = Group(voters: 2)
        _ = millisecondsToLeader(&group, syncs: [2_000, 2_000])
        group.run(milliseconds: 5_000, delivering: false)
        group.drop()
        group.timeOut(1)
        group.tick(2)
        group.deliver()
        #expect([group[1].role, group[2].role] == [.candidate, .follower])
    }

    @Test func `a slow election lengthens neither the lease nor the next failover`() throws {
        var group: Group = Group(voters: 3)
        _ = millisecondsToLeader(&group, syncs: [2_000, 2_000, 2_000])
        let leader: Int = try #require((1...3).first { group[$0].isLeader })
        let end: MonotonicTime = try #require(group[leader].leaseEnd(now: group.time))
        #expect(end.milliseconds <= group.now + 900)
        let syncs: [UInt64?] = (1...3).map { $0 == leader ? nil : 0 }
        #expect(millisecondsToLeader(&group, syncs: syncs) <= 2_200)
    }

    @Test func `a late vote does not count in a later term`() {
        var group: Group = Group(voters: 5)
        group.isolated = [4, 5]
        group.members[2].isHeld = true
        group.elect(1)
        group.timeOut(1)
        let later: Term = group[1].term.next
        let vote: RaftMessage.Kind = .voteReply(.init(isPreVote: false, isGranted: true))
        group.step(RaftMessage(from: Group.id(4), to: Group.id(1), term: later, kind: vote))
        group.release(3)
        group.deliver { $0.to == Group.id(1) }
        #expect(!group[1].isLeader)
    }

    @Test(arguments: [50, 2_000] as [UInt64])
    func `a disk counts as lagging only if the others are much faster`(others: UInt64) throws {
        var group: Group = Group(voters: 3)
        group.elect(1)
        for slot in group.members.indices { group.members[slot].isHeld = true }
        try group.propose(1, "a")
        group.run(milliseconds: others)
        group.release(2)
        group.release(3)
        group.run(milliseconds: 2_000)
        #expect(group[1].isDiskLagging(now: group.time) == (others == 50))
    }
}
