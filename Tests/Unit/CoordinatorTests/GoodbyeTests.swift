import ClusterView
import Core
import Logging
import Messages
import NIOCore
import NIOPosix
import Synchronization
import Testing
import Wire

private let cluster = ClusterID(high: 0, low: 9)
private let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

private func certificates(_ node: NodeID, _ role: NodeRole) throws -> NodeCertificates {
    try NodeCertificates(
        identity: PeerIdentity(node: node, role: role),
        secrets: [[UInt8](repeating: 7, count: 32)])
}

/// A coordinator that answers heartbeats, and nothing else but who it is.
private struct Listener {
    let node: NodeID
    let port: PortListener
    let server: WireServer

    init(
        _ number: UInt64,
        _ answer: @escaping @Sendable (ProtoHeartbeatRequest) async throws -> ProtoHeartbeatReply
    ) async throws {
        node = NodeID(high: 0, low: number)
        server = WireServer(
            certificates: try certificates(node, .coordinator), logger: logger,
            cluster: { cluster })
        var settings = PortListener.Configuration(
            address: "127.0.0.1:0", group: MultiThreadedEventLoopGroup.singleton, logger: logger)
        settings.wire = server
        port = try await PortListener.bind(settings)
        var routes = WireRoutes()
        routes.on(.formationProbe) { call in call.respond { _ in ProtoProbeReply() } }
        routes.on(.heartbeat) { call in call.respond { try await answer(try $0.decode()) } }
        server.setRoutes(routes)
    }

    func stop() async {
        await port.close()
        await server.shutdown(deadline: .now())
    }
}

@Suite(.timeLimit(.minutes(2))) struct GoodbyeTests {
    /// What the leader is told, and whether the one before it answers the first heartbeat.
    private final class Told: Sendable {
        let isLeaving = Mutex<[Bool]>([])
        let isHeld = Mutex(false)
        let mayAnswer = Mutex(false)
    }

    @Test func `a heartbeat that was begun before the goodbye calls nobody back`() async throws {
        let told = Told()
        let leader = try await Listener(2) { request in
            told.isLeaving.withLock { $0.append(request.isLeaving) }
            return .with { $0.status = .done }
        }
        let former = try await Listener(1) { [node = leader.node] request in
            if !request.isLeaving {
                told.isHeld.withLock { $0 = true }
                while !told.mayAnswer.withLock({ $0 }) {
                    try await Task.sleep(for: .milliseconds(10))
                }
            }
            return .with {
                $0.status = .notLeader
                $0.leader = node.data
            }
        }
        let addresses = AddressBook()
        addresses.set("127.0.0.1:\(leader.port.port)", of: leader.node)
        let me = NodeID(high: 0, low: 3)
        let pool = WirePool(
            WirePool.Configuration(
                certificates: try certificates(me, .storage),
                group: MultiThreadedEventLoopGroup.singleton, logger: logger,
                cluster: { cluster }, addressOf: { addresses.address(of: $0) }))
        let seed = "127.0.0.1:\(former.port.port)"
        let follower = ClusterFollower(
            pool: pool, addresses: addresses, clocks: SystemClocks(), logger: logger,
            seeds: { [seed] })
        let heartbeats = Heartbeats(
            node: .with { $0.id = me.data }, pool: pool, follower: follower, logger: logger,
            report: { Heartbeats.Report() })
        let following = Task { await follower.run() }
        let beating = Task { try await heartbeats.run() }

        while !told.isHeld.withLock({ $0 }) { try await Task.sleep(for: .milliseconds(10)) }
        await heartbeats.leave()
        #expect(told.isLeaving.withLock { $0 } == [true])
        told.mayAnswer.withLock { $0 = true }
        while told.isLeaving.withLock({ $0.count }) < 2 {
            try await Task.sleep(for: .milliseconds(10))
        }
        // Periodic heartbeats follow the held one at any moment, and must say the same.
        let received = told.isLeaving.withLock { $0 }
        #expect(received.starts(with: [true, true]) && !received.contains(false))

        beating.cancel()
        following.cancel()
        await pool.shutdown()
        for listener in [leader, former] { await listener.stop() }
    }
}
