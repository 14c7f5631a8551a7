import Core
import Logging
import Messages
import NIOCore
import NIOPosix
import Synchronization
import Testing
import Wire

@testable import ClusterView

@Suite(.timeLimit(.minutes(2))) struct LeaderMonitorTests {
    private let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
    private let cluster: @Sendable () -> ClusterID? = { ClusterID(high: 1, low: 2) }
    private let old = NodeID(high: 0, low: 1)
    private let new = NodeID(high: 0, low: 2)

    private func certificates(_ node: NodeID, _ role: NodeRole) throws -> NodeCertificates {
        try NodeCertificates(
            identity: PeerIdentity(node: node, role: role),
            secrets: [Array(repeating: 7, count: 32)], clocks: SystemClocks())
    }

    private func server(_ node: NodeID, _ handler: @escaping WireRoutes.CallHandler) throws
        -> WireServer
    {
        var routes = WireRoutes()
        routes.on(.query, handler)
        return WireServer(
            certificates: try certificates(node, .coordinator), routes: routes, logger: logger,
            cluster: cluster)
    }

    @Test func `a call is released once another coordinator leads, and no sooner`() async throws {
        let probes = Atomic(0)
        let stopped = try server(old) { _ in }
        let elected = try server(new) { call in
            let count = probes.add(1, ordering: .relaxed).newValue
            call.reply(ProtoQueryReply.with { $0.status = count < 3 ? .notLeader : .done })
        }
        var configuration = WirePool.Configuration(
            certificates: try certificates(NodeID(high: 0, low: 3), .gateway),
            group: MultiThreadedEventLoopGroup.singleton, logger: logger, cluster: cluster,
            addressOf: { _ in "local" })
        configuration.localNodes = LocalNodes(address: "local") { $0 == old ? stopped : elected }
        let (pool, hints) = (WirePool(configuration), LeaderHints())
        let monitor = LeaderMonitor(pool: pool, hints: hints) { [old, new] }
        let target = LeaderMonitor.Target(range: RangeID(rawValue: 1), node: old)
        monitor.requestBegan(to: target)
        await #expect(throws: WireError.cancelled(mayHaveRun: true)) {
            try await pool.call(
                .query, to: old, ProtoQueryRequest(), deadline: pool.now + .seconds(100), tag: 1,
                as: ProtoQueryReply.self)
        }
        monitor.requestEnded(to: target)
        let count = probes.load(ordering: .relaxed)
        #expect(count >= 3 && hints[target.range] == new)
        await pool.shutdown()
    }
}
