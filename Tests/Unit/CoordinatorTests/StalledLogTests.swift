import Core
import Dispatch
import Raft
import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite(.timeLimit(.minutes(5))) struct StalledLogTests {
    /// Whether the host leads and is not transferring. Leaves a write on each member's log.
    private func proposes(_ host: RaftHost, to range: RangeID) async -> Bool {
        await host.onLoop(or: false) { loop in
            guard let group = loop.group(range) else { return false }
            group.isDirty = true
            let command = Array("add 1 x".utf8)
            return (try? group.node.propose([command], now: host.clocks.monotonic)) != nil
        }
    }

    @Test func `no transfer starts an election that needs a stalled log`() async throws {
        let cluster = try TestCluster(rangeCount: 2) {
            $0.raft.electionTimeoutMilliseconds = 5_000
            ($0.isBalancing, $0.balanceMilliseconds) = (true, 600_000)
        }
        try await withCluster(cluster) { cluster in
            // The third voter is down, and balancing prefers the second.
            let leader = try await cluster.start(cluster.founders[0])
            let follower = try await cluster.start(cluster.founders[1])
            let leads = await TestCluster.wait(120) {
                for range in cluster.ranges {
                    await follower.transferLeadership(range, to: leader.me)
                }
                return cluster.ranges.allSatisfy(leader.isLeader)
            }
            try #require(leads)

            let gate = DispatchGroup()
            gate.enter()
            defer { gate.leave() }
            for host in [leader, follower] { #expect(host.log.thread.offer { gate.wait() }) }
            #expect(await proposes(leader, to: cluster.ranges[1]))
            let isDetected = await TestCluster.wait {
                await follower.onLoop(or: false) {
                    $0.isLogTooSlow(forSyncs: 1, now: follower.clocks.monotonic)
                }
            }
            try #require(isDetected)

            let term = try #require(await leader.state(of: testRange)).term
            let order = RaftMessage(
                from: leader.me, to: follower.me, term: Term(rawValue: term), kind: .timeoutNow)
            follower.inbox.post(.messages([RangeMessage(range: testRange, message: order)]))
            #expect(await follower.state(of: testRange)?.term == term, "the follower declines")

            await leader.onLoop(or: ()) { loop in
                loop.group(testRange)?.balance.pauseMilliseconds = 0
                loop.maintain(now: leader.clocks.monotonic)
            }
            #expect(await proposes(leader, to: testRange), "balancing pauses")

            leader.avoidLeading([testRange])
            #expect(await proposes(leader, to: testRange), "a stalled leader stays")
        }
    }
}
