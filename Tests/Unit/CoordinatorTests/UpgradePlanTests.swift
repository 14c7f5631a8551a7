import Catalogue
import ClusterView
import Core
import Logging
import Messages
import Testing
import Wire

@testable import Coordinator
@testable import RaftGroups

/// Nodes whose binaries support different feature versions.
@Suite struct UpgradePlanTests {
    private static func node(_ number: UInt64) -> NodeID { NodeID(high: 0, low: number) }

    private static func message(
        _ number: UInt64, featureVersion: UInt32, _ membership: ProtoMembership = .member,
        role: ProtoRole = .coordinator, readyAt: Int64 = 0
    ) -> ProtoNode {
        .with {
            $0.id = node(number).data
            $0.name = "n\(number)"
            $0.role = role
            $0.membership = membership
            $0.featureVersionMax = featureVersion
            $0.upgradeReadyMs = readyAt
        }
    }

    private func plan(
        _ nodes: [ProtoNode], members: [UInt64] = [1], stopped: [UInt64] = []
    ) -> UpgradePlan {
        UpgradePlan(
            active: 2, nodes: nodes.compactMap { ClusterState.Node($0) },
            members: Set(members.map(Self.node)), stopped: Set(stopped.map(Self.node)), running: [])
    }

    @Test(arguments: [ProtoRole.storage, .gateway])
    func `a live node of any role holds the version back`(role: ProtoRole) {
        let new = Self.message(1, featureVersion: 3)
        for membership in [ProtoMembership.member, .draining] {
            // Release 0.1.0 reports no version for these roles.
            let mixed = plan([new, Self.message(2, featureVersion: 0, membership, role: role)])
            #expect(mixed.supported == 2 && mixed.target == 3)
            #expect(mixed.blockers == [Self.node(2)])
        }
        #expect(plan([new, Self.message(2, featureVersion: 0, .lost, role: role)]).supported == 3)
        let stopped = plan([new, Self.message(2, featureVersion: 0, role: role)], stopped: [2])
        #expect(stopped.supported == (role == .gateway ? 3 : 2))
    }

    @Test func `a coordinator that has not reported supports only the first version`() {
        let new = Self.message(1, featureVersion: 3)
        #expect(plan([new, Self.message(2, featureVersion: 0)]).supported == 1)
        #expect(plan([new], members: [1, 2]).supported == 1)
    }

    @Test(arguments: [ProtoMembership.lost, .left])
    func `a lost or removed coordinator counts while it is in a group`(membership: ProtoMembership)
    {
        let all = [
            Self.message(1, featureVersion: 3), Self.message(2, featureVersion: 2, membership),
        ]
        #expect(plan(all, members: [1, 2]).supported == 2)
        #expect(plan(all, members: [1]).supported == 3)
    }

    @Test func `the wait runs from the earliest record, and only while all nodes are new`() {
        let ready = [
            Self.message(1, featureVersion: 3, readyAt: 500), Self.message(2, featureVersion: 3),
            Self.message(3, featureVersion: 3, .lost, readyAt: 1),
        ]
        #expect(plan(ready).finalizationTime(after: 100) == 600)
        #expect(plan(ready).finalizationTime(after: nil) == nil)
        let old = Self.message(4, featureVersion: 0, role: .gateway)
        #expect(plan(ready + [old]).finalizationTime(after: 100) == nil)
        #expect(plan([Self.message(1, featureVersion: 3)]).finalizationTime(after: 100) == nil)
    }

    @Test(arguments: NodeRole.allCases)
    func `a node that lacks the active version is refused`(role: NodeRole) async throws {
        let system = ConsensusState(
            leader: Self.node(1), isLeader: true, term: 1, commitIndex: 9, appliedIndex: 9,
            logFirstIndex: 1, voters: [Self.node(1)], learners: [:])
        let consensus = FakeConsensus(
            FakeConsensus.Content(
                groups: [.system: system],
                changes: .with {
                    $0.revision = 1
                    $0.settings.replicationFactor = 3
                }, featureVersion: 3))
        let mirror = SystemMirror(
            consensus: consensus, addresses: AddressBook(), clocks: SystemClocks(),
            leaderState: { ClusterState() })
        try await mirror.refresh()
        let controller = NodeController(
            consensus: consensus, mirror: mirror, changed: ChangeSignal(), clocks: SystemClocks(),
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        await controller.becameLeader(term: 1)
        for featureVersion in 0...4 as ClosedRange<UInt32> {
            let reply = try await controller.handleHeartbeat(
                .with {
                    $0.node = Self.message(2, featureVersion: featureVersion, role: role.message)
                },
                from: PeerIdentity(node: Self.node(2), role: role))
            #expect(reply.status == .done)
            #expect(reply.refusal.contains("upgrade dstnode") == (featureVersion < 3))
        }
    }

    @Test func `an unknown feature version is reported as the reason for exiting`() {
        let unknown = CatalogueError.unsupportedFeatureVersion(path: "a", found: 2, known: 1)
        #expect(RaftHostError.whileRunning(.system, unknown) == .catalogue(.system, unknown))
        let full = RaftHostError.whileRunning(.system, .full(path: "a"))
        #expect(full != .catalogue(.system, .full(path: "a")))
    }
}
