import ClusterView
import Core
import Messages
import Synchronization
import Testing
import Wire

@testable import Coordinator
@testable import RaftGroups

/// A cluster that an earlier release has left below the floor.
@Suite struct FeatureFloorTests {
    private final class SteppedClocks: Clocks {
        let now = Mutex<UInt64>(1)
        var monotonic: MonotonicTime { MonotonicTime(milliseconds: now.withLock { $0 }) }
        var wall: WallTime { WallTime(milliseconds: Int64(now.withLock { $0 })) }
    }

    private let consensus = FakeConsensus()
    private let clocks = SteppedClocks()
    private let leader = node(1, .coordinator, supporting: FeatureVersion.current)
    private let old = node(2, .storage, supporting: 5)

    private static func id(_ number: UInt64) -> NodeID { NodeID(high: 0, low: number) }

    private static func node(_ number: UInt64, _ role: ProtoRole, supporting version: Int)
        -> ProtoNode
    {
        .with {
            ($0.id, $0.name, $0.role) = (id(number).data, "n\(number)", role)
            ($0.membership, $0.featureVersionMax) = (.member, UInt32(version))
        }
    }

    private func lead(_ nodes: [ProtoNode], at version: Int) async throws -> NodeController {
        consensus.content.withLock {
            $0.groups[.system] = ConsensusState(
                leader: Self.id(1), isLeader: true, term: 1, commitIndex: 9, appliedIndex: 9,
                logFirstIndex: 1, voters: [Self.id(1)], learners: [:])
            ($0.changes.revision, $0.changes.nodes, $0.featureVersion) = (1, nodes, version)
            $0.changes.settings.replicationFactor = 3
            $0.changes.settings.repairDelayMs = 10_000
        }
        let mirror = SystemMirror(
            consensus: consensus, addresses: AddressBook(), clocks: clocks,
            leaderState: { ClusterState() })
        try await mirror.refresh()
        let controller = NodeController(
            consensus: consensus, mirror: mirror, changed: ChangeSignal(), clocks: clocks,
            logger: StubCoordinator.logger)
        await controller.becameLeader(term: 1)
        return controller
    }

    /// Lets time pass, with a heartbeat of each of `running` every second.
    private func pass(seconds: Int, running: [ProtoNode], on controller: NodeController)
        async throws
    {
        for _ in 0..<seconds {
            clocks.now.withLock { $0 += 1_000 }
            for message in running {
                let node = try #require(ClusterState.Node(message))
                let reply = try await controller.handleHeartbeat(
                    .with { $0.node = message }, from: PeerIdentity(node: node.id, role: node.role))
                #expect(reply.status == .done && reply.refusal.isEmpty)
            }
            await controller.tick()
        }
    }

    private func nextVersion(_ controller: NodeController) async -> Int? {
        let running = await controller.running
        return UpgradePlan(
            active: consensus.featureVersion(of: .system), nodes: running, members: [], stopped: [],
            running: running
        ).versionFromBelowFloor
    }

    @Test func `a running old node holds the raise back, and is named`() async throws {
        let controller = try await lead([leader, old], at: 5)
        try await pass(seconds: 60, running: [leader, old], on: controller)
        #expect(await nextVersion(controller) == nil)
        #expect(await controller.floorProblem?.hasSuffix("a release before 0.5.0: n2") == true)
    }

    @Test func `a dead old node holds it back only until it is down`() async throws {
        let controller = try await lead([leader, old], at: 5)
        try await pass(seconds: 9, running: [leader], on: controller)
        #expect(await nextVersion(controller) == nil)
        try await pass(seconds: 60, running: [leader], on: controller)
        #expect(await nextVersion(controller) == FeatureVersion.floor)
        #expect(await controller.floorProblem?.contains("n2") == false)
        // No node is marked lost below the floor.
        #expect(consensus.content.withLock { $0.proposalCount } == 0)
    }

    @Test func `a new cluster begins at the newest version, even without a dead founder`()
        async throws
    {
        let controller = try await lead([leader, Self.node(2, .coordinator, supporting: 0)], at: 1)
        #expect(await nextVersion(controller) == nil)
        try await pass(seconds: 11, running: [leader], on: controller)
        #expect(await nextVersion(controller) == FeatureVersion.current)
    }

    @Test func `a node withholds the state of an older leader until it is at the floor`()
        async throws
    {
        let stub = try await StubCoordinator(1, .watch) { [consensus, old] (_: ProtoWatchRequest) in
            try await Task.sleep(for: .milliseconds(10))
            return ProtoWatchReply.with {
                $0.status = .done
                ($0.changes.isFull, $0.changes.revision, $0.changes.nodes) = (true, 1, [old])
                $0.changes.featureVersion = UInt32(consensus.featureVersion(of: .system))
                $0.liveness = [.with { ($0.node, $0.state) = (old.id, .up) }]
            }
        }
        consensus.content.withLock { $0.featureVersion = 5 }
        let (pool, follower) = try stub.follower()
        let following = Task { await follower.run() }
        #expect(await TestCluster.wait { follower.problem?.hasSuffix("0.5.0: n2") == true })
        #expect(!follower.isFresh && follower.state.revision == 0)
        consensus.content.withLock { $0.featureVersion = FeatureVersion.floor }
        #expect(await TestCluster.wait { follower.isFresh && follower.state.revision == 1 })
        following.cancel()
        await pool.shutdown()
        await stub.stop()
    }
}
