import ClusterView
import Core
import Logging
import Messages
import Testing
import Wire

@testable import Coordinator
@testable import RaftGroups

@Suite struct NodeControllerTests {
    private let consensus = FakeConsensus()
    private let controller: NodeController

    init() async throws {
        consensus.content.withLock { $0.changes.settings.replicationFactor = 3 }
        let mirror = SystemMirror(
            consensus: consensus, addresses: AddressBook(), clocks: SystemClocks(),
            leaderState: { ClusterState() })
        try await mirror.refresh()
        controller = NodeController(
            consensus: consensus, mirror: mirror, changed: ChangeSignal(), clocks: SystemClocks(),
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
    }

    private func set(term: UInt64, isLeader: Bool) {
        consensus.content.withLock {
            $0.groups[.system] = ConsensusState(
                leader: nil, isLeader: isLeader, term: term, commitIndex: 1, appliedIndex: 1,
                logFirstIndex: 1, voters: [], learners: [:])
        }
    }

    /// A re-elected node is leader before it is notified. With the liveness data of its earlier
    /// term, it would cancel moves and begin others.
    @Test func `liveness data from an earlier term as leader is not used`() async {
        set(term: 3, isLeader: true)
        await controller.becameLeader(term: 3)
        #expect(await controller.currentEntries != nil)
        set(term: 4, isLeader: false)
        #expect(await controller.currentEntries == nil)
        set(term: 5, isLeader: true)
        #expect(await controller.currentEntries == nil)
        await controller.becameLeader(term: 5)
        #expect(await controller.currentEntries != nil)
    }

    @Test func `a starting leader accepts a heartbeat only if it keeps the report`() async throws {
        let peer = PeerIdentity(node: NodeID(high: 1, low: 1), role: .storage)
        let heartbeat = ProtoHeartbeatRequest.with {
            ($0.node.id, $0.node.role, $0.freeBytes) = (peer.node.data, .storage, 7)
        }
        set(term: 3, isLeader: true)
        #expect(try await controller.handleHeartbeat(heartbeat, from: peer).status == .notLeader)
        await controller.becameLeader(term: 3)
        #expect(try await controller.handleHeartbeat(heartbeat, from: peer).status == .done)
        #expect(await controller.currentEntries?[peer.node]?.report.freeBytes == 7)
    }

    /// A leader that stops sends its shutdown notice to a successor that has only just been
    /// elected.
    @Test func `a starting leader refuses a shutdown notice that it would then forget`()
        async throws
    {
        let peer = PeerIdentity(node: NodeID(high: 1, low: 1), role: .coordinator)
        let shutdownNotice = ProtoHeartbeatRequest.with {
            $0.node.id = peer.node.data
            $0.node.role = .coordinator
            $0.isLeaving = true
        }
        await controller.becameLeader(term: 1)
        set(term: 3, isLeader: true)
        #expect(
            try await controller.handleHeartbeat(shutdownNotice, from: peer).status == .notLeader)
        await controller.becameLeader(term: 3)
        #expect(try await controller.handleHeartbeat(shutdownNotice, from: peer).status == .done)
        #expect(await controller.currentEntries?[peer.node]?.state == .stopped)
    }
}
