import Core
import Logging
import NIOCore
import NIOPosix
import Synchronization
import Testing
import Wire

@testable import Coordinator
@testable import RaftGroups

@Suite(.timeLimit(.minutes(2))) struct RaftTransportTests {
    private static let cluster = ClusterID(high: 0, low: 9)
    private static let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

    private func certificates(_ number: UInt64) throws -> NodeCertificates {
        try NodeCertificates(
            identity: PeerIdentity(node: NodeID(high: 0, low: number), role: .coordinator),
            secrets: [[UInt8](repeating: 7, count: 32)])
    }

    /// Otherwise a coordinator whose disk has failed could not exit while it sends snapshots.
    @Test func `a cancelled snapshot transfer ends at once, even if the receiver reads nothing`()
        async throws
    {
        let group = MultiThreadedEventLoopGroup.singleton
        let held = Mutex<[ServerCall]>([])
        let server = WireServer(
            certificates: try certificates(1), logger: Self.logger, cluster: { Self.cluster })
        var listening = PortListener.Configuration(
            address: "127.0.0.1:0", group: group, logger: Self.logger)
        listening.wire = server
        let port = try await PortListener.bind(listening)
        var routes = WireRoutes()
        routes.on(.raftSnapshot) { call in held.withLock { $0.append(call) } }
        server.setRoutes(routes)
        let address = "127.0.0.1:\(port.port)"
        let pool = WirePool(
            WirePool.Configuration(
                certificates: try certificates(2), group: group, logger: Self.logger,
                cluster: { Self.cluster }, addressOf: { _ in address }))
        let sending = Task {
            try await WireRaftTransport(pool).sendSnapshot(
                ByteBuffer(string: "head"), to: NodeID(high: 0, low: 1)
            ) { ByteBuffer(repeating: 7, count: 256 << 10) }
        }
        while held.withLock({ $0.isEmpty }) { try await Task.sleep(for: .milliseconds(5)) }
        sending.cancel()
        await #expect(throws: (any Error).self) { try await sending.value }
        await pool.shutdown()
        await port.close()
        await server.shutdown(deadline: .now())
    }
}
