import ClusterView
import Core
import NIOCore
import NodeConfiguration
import Synchronization
import Telemetry
import Wire

/// What the roles of `NODE_TYPE=all` share: one address, one health verdict and one set of metrics.
/// A role is added once it can serve.
package final class SharedProcess: Sendable {
    private struct Member {
        let base: NodeBase
        let checks: NodeChecks
    }

    private struct State {
        var roles: [NodeRole] = NodeRole.allCases
        var members: [NodeRole: Member] = [:]
        /// With `DATA_PATHS`, in place of the storage member.
        var disks: (set: DiskSet, checks: NodeChecks)?
        var http: PortListener.Initializer?
        var cluster: @Sendable () -> ClusterState? = { nil }
    }

    private static let joinPauseMax: Duration = .milliseconds(250)

    let directories: [NodeRole: DataDirectory]
    private let advertised: String
    private let roles: [NodeID: NodeRole]
    private let state: Mutex<State> = Mutex(State())

    init(_ configuration: NodeConfiguration, directories: [NodeRole: DataDirectory]) {
        self.directories = directories
        advertised = configuration.advertiseAddress.description
        roles = directories.reduce(into: [:]) { $0[$1.value.identity.node] = $1.key }
    }

    func add(_ base: NodeBase, checks: NodeChecks, http: PortListener.Initializer?) {
        state.withLock { state in
            state.members[base.configuration.role] = Member(base: base, checks: checks)
            if let http { state.http = http }
        }
    }

    func add(_ disks: DiskSet) { state.withLock { $0.disks = (disks, disks.makeChecks()) } }

    var disks: DiskSet? { state.withLock { $0.disks?.set } }

    func remove(_ role: NodeRole) {
        state.withLock { state in
            state.members[role] = nil
            state.roles.removeAll { $0 == role }
        }
    }

    /// - Parameter cluster: The coordinator's view; `nil` while it is out of date.
    func follow(_ cluster: @escaping @Sendable () -> ClusterState?) {
        state.withLock { $0.cluster = cluster }
    }

    private func member(_ role: NodeRole) -> Member? { state.withLock { $0.members[role] } }

    // MARK: Connections

    var localNodes: LocalNodes { LocalNodes(address: advertised) { self.server(for: $0) } }

    /// The catalogue may still have the address of an earlier container.
    func address(of node: NodeID) -> String? {
        roles[node] == nil && disks?.server(for: node) == nil ? nil : advertised
    }

    func server(for node: NodeID?) -> WireServer? {
        if let node, roles[node] == nil, let disks { return disks.server(for: node) }
        return member(node.flatMap { roles[$0] } ?? .coordinator)?.base.server
    }

    func acceptClient(_ channel: any Channel) -> EventLoopFuture<Void> {
        state.withLock { $0.http }?(channel)
            ?? channel.eventLoop.makeFailedFuture(ChannelError.inappropriateOperationForState)
    }

    /// The port stays open: requests in flight still need the other roles.
    func stopAcceptingClients() { state.withLock { $0.http = nil } }

    /// Where the storage node and the gateway look for coordinators. Before they first join, this
    /// waits for the local coordinator to be in a cluster that supports a shared port.
    func seeds(hasJoined: Bool) async -> [String] {
        var pause = Duration.milliseconds(2)
        while !Task.isCancelled {
            if let coordinator = member(.coordinator)?.base {
                if hasJoined {
                    let known = await coordinator.seeds() + coordinator.addresses.coordinators
                    return [advertised] + Set(known).subtracting([advertised]).sorted()
                }
                if supportsSharedPort == true { return [advertised] }
            }
            try? await Task.sleep(for: pause)
            pause = min(pause * 1.1, Self.joinPauseMax)
        }
        return []
    }

    /// Older nodes do not name the node that they dial. `nil` while the version is unknown.
    private var supportsSharedPort: Bool? {
        guard let cluster = state.withLock({ $0.cluster })(), cluster.cluster != nil else {
            return nil
        }
        return cluster.featureVersion >= FeatureVersion.interoperability
    }

    // MARK: Status

    /// The checks of the whole process.
    var checks: NodeChecks {
        NodeChecks(
            isOpen: { await self.firstProblem { await $0.isOpen() ? nil : "is loading" } == nil },
            problem: { await self.firstProblem { await $0.health() } },
            unreadiness: {
                if let problem = self.versionProblem { return problem }
                return await self.firstProblem { await $0.ready() }
            },
            redundancy: { await self.firstProblem { await $0.redundant() } })
    }

    var metricsText: String {
        MetricRegistry.text(
            of: NodeRole.allCases.compactMap { member($0)?.base.metrics } + (disks?.metrics ?? []))
    }

    private var versionProblem: String? {
        guard directories[.gateway]?.identity.cluster == nil, supportsSharedPort == false else {
            return nil
        }
        return "NODE_TYPE=all needs feature version \(FeatureVersion.interoperability): upgrade "
            + "all nodes, then run `dstnode upgrade finalize`"
    }

    private func firstProblem(_ check: (NodeChecks) async -> String?) async -> String? {
        for role in state.withLock({ $0.roles }) {
            let ofDisks = role == .storage ? state.withLock { $0.disks?.checks } : nil
            guard let checks = ofDisks ?? member(role)?.checks else {
                return "\(role.rawValue): is starting"
            }
            if let problem = await check(checks) { return "\(role.rawValue): \(problem)" }
        }
        return nil
    }
}
