import ClusterView
import Core
import Foundation
import Logging
import Messages
import NIOCore
import NIOPosix
import Synchronization
import Testing
import Wire

@testable import Coordinator

/// Formation over real sockets with real certificates.
@Suite(.timeLimit(.minutes(2))) struct FormationTests {
    @Test func `three coordinators started in any order form one cluster, and keep it`()
        async throws
    {
        let coordinators = try await FormationPeers.start(count: 3)
        let clusters = try await coordinators.form()
        #expect(Set(clusters).count == 1)
        try await coordinators.restart()
        let again = try await coordinators.form()
        #expect(again == clusters)
        await coordinators.stop()
    }

    @Test func `a fourth coordinator joins the cluster despite an unresolvable seed`()
        async throws
    {
        let coordinators = try await FormationPeers.start(count: 4)
        let clusters = try await coordinators.form()
        #expect(Set(clusters).count == 1)
        await coordinators.stop()
    }

    @Test func `an acceptance that could not be saved is not returned, even on a retry`()
        async throws
    {
        let coordinators = try await FormationPeers.start(count: 2)
        let (proposer, asked) = (coordinators.peers[0].member, coordinators.peers[1])
        let settings = FormationProposal.Settings(
            clusterName: "test", replicationFactor: 3, rangeCount: 4, repairDelayMilliseconds: 1)
        var random = SystemRandomNumberGenerator()
        let proposal = FormationProposal(
            id: .random(using: &random), cluster: .random(using: &random),
            members: [proposer, asked.member], settings: settings, proposer: proposer.node)
        let request = ProtoProposalRequest.with { $0.proposal = proposal.message }
        let formation = coordinators.formations.withLock { $0[1] }

        try FileManager.default.removeItem(atPath: asked.directory)
        for _ in 0..<2 {
            await #expect(throws: FormationError.self) {
                try await formation.handleProposal(request)
            }
        }
        try FileManager.default.createDirectory(
            atPath: asked.directory, withIntermediateDirectories: true)
        #expect(try await formation.handleProposal(request).isAccepted)
        let saved = try FormationStore(directory: asked.directory).load()
        #expect(saved.proposal?.id == proposal.id)
        await coordinators.stop()
    }

    @Test func `a coordinator that is unreachable and no longer discovered is forgotten`()
        async throws
    {
        let coordinators = try await FormationPeers.start(count: 2)
        let (stopped, other) = (coordinators.peers[0], coordinators.formations.withLock { $0[1] })
        let running = Task { try await other.run() }
        let node = stopped.member.node.data
        while await !other.handleProbe().reachablePeers.contains(node) {
            try await Task.sleep(for: .pause)
        }
        coordinators.addresses.withLock { $0 = [] }
        await stopped.listener.close()
        await stopped.server.shutdown(deadline: .now())
        while await !other.handleProbe().reachablePeers.isEmpty {
            try await Task.sleep(for: .pause)
        }
        running.cancel()
        _ = await running.result
        await coordinators.stop()
    }
}

extension Duration {
    fileprivate static var pause: Duration { .milliseconds(20) }
}

/// Some coordinators in one process, each with a directory, a port and a pool.
private final class FormationPeers: Sendable {
    struct Peer: Sendable {
        let listener: PortListener
        let server: WireServer
        let pool: WirePool
        let directory: String
        let member: FormationProposal.Member
    }

    let peers: [Peer]
    let formations = Mutex<[Formation]>([])
    /// What discovery finds.
    let addresses = Mutex<[String]>([])
    private let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

    private init(peers: [Peer]) { self.peers = peers }

    static func start(count: Int) async throws -> FormationPeers {
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let group = MultiThreadedEventLoopGroup.singleton
        let secret = [UInt8](repeating: 42, count: 32)
        var random = SystemRandomNumberGenerator()
        var peers: [Peer] = []
        for number in 1...count {
            let node = NodeID.random(using: &random)
            let certificates = try NodeCertificates(
                identity: PeerIdentity(node: node, role: .coordinator), secrets: [secret])
            let server = WireServer(
                certificates: certificates, logger: logger, cluster: { nil })
            var settings = PortListener.Configuration(
                address: "127.0.0.1:0", group: group, logger: logger)
            settings.wire = server
            let listener = try await PortListener.bind(settings)
            let pool = WirePool(
                .init(
                    certificates: certificates, group: group, logger: logger, cluster: { nil },
                    addressOf: { _ in nil }))
            let directory = FileManager.default.temporaryDirectory
                .appendingPathComponent("formation-\(node)").path
            try FileManager.default.createDirectory(
                atPath: directory, withIntermediateDirectories: true)
            peers.append(
                Peer(
                    listener: listener, server: server, pool: pool, directory: directory,
                    member: .init(
                        node: node, address: "127.0.0.1:\(listener.port)", label: "c\(number)",
                        zone: "")))
        }
        let coordinators = FormationPeers(peers: peers)
        try await coordinators.restart()
        return coordinators
    }

    /// New actors over the same directories, as after a restart of every process.
    func restart() async throws {
        addresses.withLock { $0 = ["nobody.invalid:9000"] + peers.map(\.member.address) }
        let made = try peers.map { peer in
            let formation = try Formation(
                me: peer.member,
                policy: .init(
                    expectedCount: 3, mayForm: true,
                    settings: .init(
                        clusterName: "test", replicationFactor: 3, rangeCount: 4,
                        repairDelayMilliseconds: 1_000)),
                directory: peer.directory, pool: peer.pool, clocks: SystemClocks(),
                logger: logger, discover: { [self] in addresses.withLock { $0 } })
            peer.server.setRoutes(FormationService.routes(to: formation))
            return formation
        }
        formations.withLock { $0 = made }
    }

    func form() async throws -> [ClusterID] {
        let formations = self.formations.withLock { $0 }
        return try await withThrowingTaskGroup(of: (Int, ClusterID).self) { group in
            for (number, formation) in formations.enumerated() {
                group.addTask { (number, try await formation.run().cluster) }
            }
            return try await group.reduce(into: [(Int, ClusterID)]()) { $0.append($1) }
                .sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    func stop() async {
        for peer in peers {
            await peer.pool.shutdown()
            await peer.listener.close()
            await peer.server.shutdown(deadline: .now())
            try? FileManager.default.removeItem(atPath: peer.directory)
        }
    }
}
