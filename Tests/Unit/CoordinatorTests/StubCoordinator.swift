import ClusterView
import Core
import Logging
import Messages
import NIOCore
import NIOPosix
import SwiftProtobuf
import Wire

/// A coordinator that responds to probes and to one other method.
struct StubCoordinator {
    static let client = NodeID(high: 0, low: 3)
    static let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
    private static let cluster = ClusterID(high: 0, low: 9)

    let node: NodeID
    let port: PortListener
    let server: WireServer

    var address: String { "127.0.0.1:\(port.port)" }

    init<Request: Message & Sendable, Reply: Message & Sendable>(
        _ number: UInt64, at address: String = "127.0.0.1:0", _ method: Method,
        _ response: @escaping @Sendable (Request) async throws -> Reply
    ) async throws {
        node = NodeID(high: 0, low: number)
        server = WireServer(
            certificates: try Self.certificates(node, .coordinator), logger: Self.logger,
            cluster: { Self.cluster })
        var routes = WireRoutes()
        routes.on(.formationProbe) { call in call.respond { _ in ProtoProbeReply() } }
        routes.on(method) { call in call.respond { try await response(try $0.decode()) } }
        server.setRoutes(routes)
        var settings = PortListener.Configuration(
            address: address, group: MultiThreadedEventLoopGroup.singleton, logger: Self.logger)
        settings.wire = server
        port = try await PortListener.bind(settings)
    }

    /// The pool and follower of a storage node whose only seed is this coordinator's address.
    func follower() throws -> (WirePool, ClusterFollower) {
        let addresses = AddressBook()
        let pool = WirePool(
            WirePool.Configuration(
                certificates: try Self.certificates(Self.client, .storage),
                group: MultiThreadedEventLoopGroup.singleton, logger: Self.logger,
                cluster: { Self.cluster }, addressOf: { addresses.address(of: $0) }))
        let follower = ClusterFollower(
            pool: pool, addresses: addresses, clocks: SystemClocks(), logger: Self.logger,
            seeds: { [address] in [address] })
        return (pool, follower)
    }

    func stop() async {
        await port.close()
        await server.shutdown(deadline: .now())
    }

    private static func certificates(_ node: NodeID, _ role: NodeRole) throws -> NodeCertificates {
        try NodeCertificates(
            identity: PeerIdentity(node: node, role: role),
            secrets: [[UInt8](repeating: 7, count: 32)])
    }
}
