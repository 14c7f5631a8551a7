import ClusterClient
import AdminAPI
import ClusterView
import Core
import Foundation
import Logging
import Messages
import S3

/// Drains and removes nodes.
struct AdminNodes: AdminHandlers {
    let context: AdminContext

    func register(in router: inout AdminRouter) {
        let routes: ClusterRoutes = adminAPI.cluster
        for (route, membership) in [
            (routes.drain, ProtoMembership.draining), (routes.undrain, .member),
            (routes.remove, .left),
        ] {
            router.on(route) {
                let cluster: ClusterState = try await context.surveyWithLeader().state
                try await MembershipChange(context: context, cluster: cluster)
                    .change($0.name, to: membership, $0.request)
            }
        }
    }
}

private struct MembershipChange {
    let context: AdminContext
    let cluster: ClusterState

    func change(_ name: String, to membership: ProtoMembership, _ request: AdminRequest)
        async throws
    {
        let nodes = cluster.nodes(named: name, withLostDisks: membership == .left)
        guard !nodes.isEmpty else { throw Self.refused("No node has the name or id '\(name)'.") }
        let catalogue = CatalogueDisks(
            cluster: cluster, leaving: request.has(flag: "chunks-only") ? [] : nodes)
        switch membership {
        case .draining:
            try checkDrain(nodes, name: nodes.count == 1 ? nodes[0].name : name)
            if let refusal = catalogue.refusal { throw Self.refused(refusal) }
        case .member:
            if let lost = nodes.first(where: { $0.membership == .lost }) {
                throw Self.refused("\(lost.name) is not draining.")
            }
        default:
            for node in nodes where !request.isForced { try checkRemoval(node) }
            if let refusal = catalogue.refusal { throw Self.refused(refusal) }
            if let replica = catalogue.replicas.first, !request.isForced {
                throw Self.refused(
                    "\(CatalogueDisks.contents(of: replica)): wait for `dstnode disk drain`.")
            }
        }
        for node in nodes { try await set(node, membership) }
    }

    private func checkDrain(_ nodes: [ClusterState.Node], name: String) throws {
        if let node = nodes.first(where: { $0.role != .storage }) {
            throw Self.refused(
                "\(node.name) is a \(node.role.rawValue): it holds no chunks. Stop it, then remove "
                    + "it.")
        }
        if let shortage = cluster.shortage(
            without: Set(nodes.map(\.id)),
            afterConversion: cluster.featureVersion >= FeatureVersion.integrity)
        {
            throw Self.refused("Without \(name) \(shortage).")
        }
    }

    private func checkRemoval(_ node: ClusterState.Node) throws {
        let state = cluster.liveness[node.id]?.state ?? .unknown
        // One disk of several cannot be stopped: its removal stops it.
        let isDisk = node.role == .storage && !node.disk.isEmpty
        guard state == .down || state == .stopped || isDisk && node.membership == .draining else {
            let remedy = isDisk ? "drain" : "stop"
            throw Self.refused("\(node.name) is running: \(remedy) it first, or use force.")
        }
        let held = cluster.partitionCount(of: node.id)
        guard held == 0 else {
            throw Self.refused(
                "\(node.name) is still a replica node of \(held) partitions: drain it, or wait until "
                    + "their copies are rebuilt elsewhere (REPAIR_DELAY), or use force."
                    + (cluster.shortage(without: [node.id]).map { " Without it \($0)." } ?? ""))
        }
        if node.role == .coordinator {
            let members = cluster.nodes(of: .coordinator).filter { $0.isMember }
            let others = members.filter {
                $0.id != node.id && cluster.liveness[$0.id]?.state == .up
            }
            // Three are enough, however many stopped members an instance refresh has left.
            guard others.count >= min(3, members.count / 2 + 1) else {
                throw Self.refused(
                    "Without \(node.name) there are \(others.count) coordinators up: start another "
                        + "first, or use force.")
            }
        }
    }

    private func set(_ node: ClusterState.Node, _ membership: ProtoMembership) async throws {
        try await context.system.propose(
            .setMembership(
                .with {
                    $0.node = node.id.data
                    $0.membership = membership
                }))
        // Wait, so that the next status request shows the change.
        _ = await context.follower.wait(atMost: ClusterClientLimits.adminWaitTimeout) {
            $0.nodes[node.id]?.membership == membership
        }
        context.logger.notice(
            "node membership changed by an operator",
            metadata: ["node": "\(node.name) \(node.id)", "membership": "\(membership)"])
    }

    private static func refused(_ text: String) -> S3Error { S3Error(.invalidRequest, text) }
}
