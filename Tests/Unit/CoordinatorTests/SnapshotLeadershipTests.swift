import Core
import Dispatch
import Synchronization
import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite(.serialized, .timeLimit(.minutes(5))) struct SnapshotLeadershipTests {
    enum Cause: CaseIterable { case balancing, slowDisk }

    private func transfers(_ leader: RaftHost, for cause: Cause) async -> Bool {
        await leader.onLoop(or: false) { loop in
            let now = leader.clocks.monotonic
            guard let group = loop.group(testRange) else { return false }
            group.balance.pauseMilliseconds = 0
            switch cause {
            case .balancing: return group.balanceIfDue(now: now) != nil
            case .slowDisk: return group.transferOffSlowDisk(now: now)
            }
        }
    }

    @Test(arguments: Cause.allCases)
    func `a leader does not transfer leadership until its snapshot is installed`(cause: Cause)
        async throws
    {
        let cluster = try TestCluster(count: 4) {
            TestCluster.smallLog(&$0)
            $0.raft.electionTimeoutMilliseconds = 5_000
        }
        try await withCluster(cluster) { cluster in
            try await cluster.startAll()
            // Balancing prefers the second founder.
            let leader = try #require(cluster.host(cluster.founders[0]))
            let leads = await TestCluster.wait {
                if leader.isLeader(testRange) { return true }
                await cluster.leader()?.transferLeadership(testRange, to: leader.me)
                return false
            }
            try #require(leads)
            _ = await cluster.writeUntilTruncated()

            let (newcomer, gate) = (cluster.nodes[3], DispatchGroup())
            newcomer.stores[testRange]?.beforeInstall.withLock { $0 = { gate.wait() } }
            do {
                gate.enter()
                defer { gate.leave() }
                try await cluster.start(newcomer.id)
                try await cluster.change(.addLearner(newcomer.id))
                let isDelivered = await TestCluster.wait {
                    await leader.onLoop(or: false) { loop in
                        let now = leader.clocks.monotonic
                        guard let group = loop.group(testRange) else { return false }
                        return group.snapshotFloors[newcomer.id] != nil
                            && group.node.status.peers.allSatisfy {
                                group.isReplicating($0, now: now)
                            }
                    }
                }
                #expect(isDelivered)
                #expect(await !transfers(leader, for: cause))
            }
            await cluster.expectCaughtUp(newcomer.id)
            let hasMoved = await TestCluster.wait { await transfers(leader, for: cause) }
            #expect(hasMoved)
        }
    }
}
