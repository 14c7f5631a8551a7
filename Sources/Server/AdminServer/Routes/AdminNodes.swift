import ClusterClient
import Access
import AdminAPI
import ClusterView
import Core
import Foundation
import Logging
import Messages
import S3

/// What an operator decides about nodes: `POST /-/admin/v1/nodes/{name}/{drain, undrain,
/// remove}`.
struct AdminNodes: Sendable {
    let door: AdminCatalogue
    let cluster: ClusterState
    let waitUntil: AccessStore.Wait
    let logger: Logger

    func change(_ path: String, _ query: String) async throws {
        let parts = path.dropFirst(AdminPaths.nodes.count + 1).split(
            separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2, let bytes = PercentCoding.decode(parts[0].utf8) else {
            throw S3Error(.methodNotAllowed, "The admin API has no \(path).")
        }
        let name = String(decoding: bytes, as: UTF8.self)
        let nodes = cluster.nodes(named: name, withLostDisks: parts[1] == "remove")
        guard !nodes.isEmpty else { throw Self.refused("No node has the name or id '\(name)'.") }
        let options = query.split(separator: "&")
        let catalogue = CatalogueDisks(
            cluster: cluster, leaving: options.contains("chunks-only") ? [] : nodes)
        let membership: ProtoMembership
        switch parts[1] {
        case "drain":
            try checkDrain(nodes, name: nodes.count == 1 ? nodes[0].label : name)
            if let refusal = catalogue.refusal { throw Self.refused(refusal) }
            membership = .draining
        case "undrain":
            if let lost = nodes.first(where: { $0.membership == .lost }) {
                throw Self.refused("\(lost.label) is not draining.")
            }
            membership = .member
        case "remove":
            for node in nodes where !options.contains("force") { try checkRemoval(node) }
            if let refusal = catalogue.refusal { throw Self.refused(refusal) }
            if let replica = catalogue.replicas.first, !options.contains("force") {
                throw Self.refused(
                    "\(CatalogueDisks.contents(of: replica)): wait for `dstnode disk drain`.")
            }
            membership = .left
        default: throw S3Error(.methodNotAllowed, "The admin API has no \(path).")
        }
        for node in nodes { try await set(node, membership) }
    }

    private func checkDrain(_ nodes: [ClusterState.Node], name: String) throws {
        if let node = nodes.first(where: { $0.role != .storage }) {
            throw Self.refused(
                "\(node.label) is a \(node.role.rawValue): it holds no chunks. Stop it, then remove "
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
            throw Self.refused("\(node.label) is running: \(remedy) it first, or use force.")
        }
        let held = cluster.partitionCount(of: node.id)
        guard held == 0 else {
            throw Self.refused(
                "\(node.label) is still a replica node of \(held) partitions: drain it, or wait until "
                    + "their copies are rebuilt elsewhere (REPAIR_DELAY), or use force."
                    + (cluster.shortage(without: [node.id]).map { " Without it \($0)." } ?? ""))
        }
        if node.role == .coordinator {
            let members = cluster.nodes(of: .coordinator).filter { $0.isMember }
            let others = members.filter {
                $0.id != node.id && cluster.liveness[$0.id]?.state == .up
            }
            // Three are a group of their own, however many a refresh has left stopped.
            guard others.count >= min(3, members.count / 2 + 1) else {
                throw Self.refused(
                    "Without \(node.label) there are \(others.count) coordinators up: start another "
                        + "first, or use force.")
            }
        }
    }

    private func set(_ node: ClusterState.Node, _ membership: ProtoMembership) async throws {
        try await door.propose(
            .setMembership(
                .with {
                    $0.node = node.id.data
                    $0.membership = membership
                }))
        // So that the status that is asked for next shows it.
        _ = await waitUntil { $0.nodes[node.id]?.membership == membership }
        logger.notice(
            "node membership changed by an operator",
            metadata: ["node": "\(node.label) \(node.id)", "membership": "\(membership)"])
    }

    private static func refused(_ text: String) -> S3Error { S3Error(.invalidRequest, text) }
}
