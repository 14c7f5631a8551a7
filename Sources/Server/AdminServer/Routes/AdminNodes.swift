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
        var nodes = cluster.nodes(named: name, withLostDisks: membership == .left)
        if membership == .left, request.has(flag: "all-roles") {
            nodes += try otherRoles(of: name, besides: nodes)
        }
        guard !nodes.isEmpty else {
            if membership == .left, wasRemovedWithMachine(name) { return }
            // A similar name is another machine, which must not be suggested for removal.
            let advice = membership == .left ? " See `dstnode node list`." : suggestion(for: name)
            throw Self.refused("No node has the name or id '\(name)'." + advice)
        }
        let catalogue = CatalogueDisks(
            cluster: cluster, leaving: request.has(flag: "chunks-only") ? [] : nodes)
        switch membership {
        case .draining:
            try checkDrain(
                nodes, name: nodes.count == 1 && "\(nodes[0].id)" == name ? nodes[0].name : name)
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

    /// The coordinators and the gateway that are removed together with a machine's disks.
    private func otherRoles(of name: String, besides disks: [ClusterState.Node]) throws
        -> [ClusterState.Node]
    {
        // A node's own name takes precedence over that of a machine.
        guard !disks.contains(where: { $0.name == name }) else { return [] }
        let roles: [ClusterState.Node] = cluster.nodes(ofMachine: name)
            .filter { $0.role != .storage }.sorted { $0.role.rawValue < $1.role.rawValue }
        // The drained disks of DATA_PATHS are removed while their process goes on.
        let isRunning: Bool = roles.contains { cluster.liveness[$0.id]?.state == .up }
        if roles.isEmpty || isRunning && disks.contains(where: { !$0.disk.isEmpty }) { return [] }
        let hasOtherCoordinator: Bool = cluster.nodes(of: .coordinator).contains { other in
            other.isMember && !roles.contains { $0.id == other.id }
        }
        guard hasOtherCoordinator else {
            throw Self.refused("\(name) is the only machine that holds the metadata.")
        }
        return roles
    }

    /// Scripts remove a machine's disks by its name, and then its other roles by theirs.
    private func wasRemovedWithMachine(_ name: String) -> Bool {
        cluster.nodes.values.contains {
            $0.name == name && $0.role != .storage && !$0.machine.isEmpty
        }
    }

    private func suggestion(for name: String) -> String {
        let names: MachineNames = cluster.machineNames
        let machines: Set<String> = Set(
            cluster.nodes.values.filter { $0.membership != .left }
                .map { names.machine(of: $0.member) })
        guard !machines.contains(name) else { return " That machine has no disks." }
        let nearest: String? = Suggestion.nearest(to: name, among: machines.sorted())
        return nearest.map { " Did you mean \($0)?" } ?? " See `dstnode node list`."
    }

    private func checkDrain(_ nodes: [ClusterState.Node], name: String) throws {
        if let node = nodes.first(where: { $0.role != .storage }) {
            throw Self.refused(
                "\(node.name) is a \(node.role.rawValue): it holds no chunks. Stop it, then remove "
                    + "it.")
        }
        if let shortage = cluster.shortage(without: Set(nodes.map(\.id)), afterConversion: true) {
            throw Self.refused("Without \(name) \(shortage).")
        }
    }

    private func checkRemoval(_ node: ClusterState.Node) throws {
        let state = cluster.liveness[node.id]?.state ?? .unknown
        // One disk of several cannot be stopped: its removal stops it.
        let isDisk = node.role == .storage && !node.disk.isEmpty
        // A leader does not track the nodes that were lost before its term.
        let isDown =
            state == .down || state == .stopped || state == .unknown && node.membership == .lost
        guard isDown || isDisk && node.membership == .draining else {
            let hasData = cluster.partitionCount(of: node.id) > 0
            let remedy = isDisk ? "drain" : hasData ? "drain and stop" : "stop"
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
