import AdminAPI
import ClusterView
import Core
import Foundation
import Logging
import Messages
import NIOCore
import RequestTrace
import Wire

/// Reports the traffic of all gateways by asking each, so that the response does not depend on the
/// gateway that a load balancer chose.
package struct AdminTraffic: AdminHandlers {
    private static let deadline = TimeAmount.seconds(1)

    let context: AdminContext
    let counters: TrafficCounters

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.traffic.show) { _ in await report() }
    }

    private func report() async -> TrafficReport {
        let state = context.follower.state
        let own = counters.current
        let others = state.liveGateways.filter { "\($0.id)" != own.id }
        var report = TrafficReport(gateways: [own], missing: [])
        await withTaskGroup(of: (String, TrafficReport.Gateway?).self) { group in
            for node in others { group.addTask { (node.name, await queryGateway(node)) } }
            for await (nodeName, totals) in group {
                if let totals {
                    report.gateways.append(totals)
                } else {
                    report.missing.append(nodeName)
                }
            }
        }
        report.gateways.sort { ($0.label, $0.id) < ($1.label, $1.id) }
        report.missing.sort()
        return report
    }

    /// - Returns: `nil` if it does not respond.
    private func queryGateway(_ node: ClusterState.Node) async -> TrafficReport.Gateway? {
        do {
            let reply = try await context.pool.call(
                .status, to: node.id, ByteBuffer(), deadline: context.pool.now + Self.deadline)
            return try JSONDecoder().decode(
                TrafficReport.Gateway.self, from: Data(reply.readableBytesView))
        } catch {
            context.logger.debug(
                "a gateway did not report its traffic",
                metadata: ["gateway": "\(node.name)", "error": "\(error)"])
            return nil
        }
    }

    /// A gateway's reply to `cluster.status` is its totals, in the admin API's own JSON.
    package static func routes(reporting counters: TrafficCounters) -> WireRoutes {
        var routes = WireRoutes()
        routes.on(.status) { call in
            call.run { $0.reply(ByteBuffer(bytes: try JSONEncoder().encode(counters.current))) }
        }
        counters.tracer.addRoute(to: &routes)
        return routes
    }
}
