import ClusterView
import Coordinator
import Core
import MigrationJobs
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

    /// The state that the ``ReplicaSupervisor`` publishes.
    struct Supervision: Equatable {
        var problems: [String] = []
        var notes: [String] = []
        /// Whether the process goes on although none of its replicas runs.
        var lacksReplica = false
        var lowRedundancy: String?
    }

    private struct State {
        var roles: [NodeRole] = NodeRole.allCases
        var members: [NodeRole: Member] = [:]
        /// With `DATA_PATHS`, in place of the storage member.
        var disks: (set: DiskSet, checks: NodeChecks)?
        var http: PortListener.Initializer?
        /// The catalogue replicas that serve, in the order of their starts.
        var replicas: [(node: NodeID, member: Member)] = []
        var coordinators: [NodeID: Coordinator] = [:]
        /// Why replicas wait for a quorum to rejoin, by their names.
        var repairs: [String: String] = [:]
        var supervision = Supervision()
        var follower: ClusterFollower?
    }

    private static let joinPauseMax: Duration = .milliseconds(250)

    let directories: [NodeRole: DataDirectory]
    /// For the gateway to take over.
    let volume: TakeoverVolume?
    private let discovery: NodeHost
    private let advertised: String
    private let roles: [NodeID: NodeRole]
    private let state: Mutex<State> = Mutex(State())

    init(
        _ configuration: NodeConfiguration, directories: [NodeRole: DataDirectory],
        discovery: NodeHost, volume: TakeoverVolume?
    ) {
        self.volume = volume
        self.discovery = discovery
        self.directories = directories
        advertised = configuration.advertiseAddress.description
        roles = directories.filter { $0.key != .coordinator }.reduce(into: [:]) {
            $0[$1.value.identity.node] = $1.key
        }
    }

    func add(_ base: NodeBase, checks: NodeChecks, http: PortListener.Initializer?) {
        state.withLock { state in
            let member = Member(base: base, checks: checks)
            guard base.configuration.role != .coordinator else {
                return state.replicas.append((base.directory.identity.node, member))
            }
            state.members[base.configuration.role] = member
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

    func follow(_ follower: ClusterFollower) { state.withLock { $0.follower = follower } }

    /// The gateway's, which outlives any replica.
    var follower: ClusterFollower? { state.withLock { $0.follower } }

    private func member(_ role: NodeRole) -> Member? { state.withLock { $0.members[role] } }

    // MARK: Catalogue replicas

    func add(_ coordinator: Coordinator, as node: NodeID) {
        state.withLock { $0.coordinators[node] = coordinator }
    }

    /// - Returns: Its base, if it was serving.
    @discardableResult
    func removeCoordinator(_ node: NodeID) -> NodeBase? {
        state.withLock { state in
            state.coordinators[node] = nil
            defer { state.replicas.removeAll { $0.node == node } }
            return state.replicas.first { $0.node == node }?.member.base
        }
    }

    func coordinator(_ node: NodeID) -> Coordinator? { state.withLock { $0.coordinators[node] } }

    func update(_ supervision: Supervision) { state.withLock { $0.supervision = supervision } }

    /// The other roles serve meanwhile. Closes the connections of `base`.
    func whileRepairing(
        _ base: NodeBase, after damage: String, _ repair: () async throws -> Void
    ) async throws {
        state.withLock { $0.repairs[base.configuration.nodeName] = damage }
        defer { state.withLock { $0.repairs[base.configuration.nodeName] = nil } }
        do { try await repair() } catch {
            await base.pool.shutdown()
            throw error
        }
        await base.pool.shutdown()
    }

    /// For the gateway's heartbeats.
    var replicaProblems: [String] {
        state.withLock { state in
            state.supervision.problems
                + state.repairs.map { "\($0) waits to rejoin as a new member: \($1)" }.sorted()
        }
    }

    var replicaNotes: [String] { state.withLock { $0.supervision.notes } }

    /// The addresses of coordinators in other processes.
    func peers() async -> [String] {
        let known = await discovery.findCandidates() + currentPeers + rememberedPeers
        return Set(known).subtracting([advertised]).sorted()
    }

    /// The coordinators' addresses as saved by the last run. Empty once a catalogue replica has
    /// current ones.
    var rememberedPeers: [String] {
        guard currentPeers.isEmpty else { return [] }
        let bases = [member(.storage)?.base] + (disks?.runs.map(\.parts?.base) ?? [])
        let known = Set(bases.flatMap { $0?.addresses.known?.adding(to: []) ?? [] })
        // A single saved coordinator was this process, perhaps at another address.
        return known.count > 1 ? known.subtracting([advertised]).sorted() : []
    }

    private var currentPeers: [String] { replicas.flatMap(\.member.base.addresses.coordinators) }

    private var replicas: [(node: NodeID, member: Member)] { state.withLock { $0.replicas } }

    /// The replica that serves calls which name no node.
    private var defaultReplica: Member? {
        let all = replicas
        return (all.first { coordinator($0.node)?.clusterState != nil } ?? all.first)?.member
    }

    private var runsWithoutReplica: Bool {
        state.withLock { $0.supervision.lacksReplica || !$0.repairs.isEmpty }
    }

    // MARK: Connections

    var localNodes: LocalNodes {
        var nodes = LocalNodes(address: advertised) { self.server(for: $0) }
        nodes.coordinators = { self.replicas.map(\.node) }
        return nodes
    }

    var enrolment: EnrolmentServer? { defaultReplica?.base.enrolment }

    /// The catalogue may still have the address of an earlier container.
    func address(of node: NodeID) -> String? {
        roles[node] == nil && coordinator(node) == nil && disks?.server(for: node) == nil
            ? nil : advertised
    }

    func server(for node: NodeID?) -> WireServer? {
        guard let node else { return defaultReplica?.base.server }
        if let role = roles[node] { return member(role)?.base.server }
        if let replica = replicas.first(where: { $0.node == node }) {
            return replica.member.base.server
        }
        return disks.map { $0.server(for: node) } ?? defaultReplica?.base.server
    }

    /// Passes client connections to the gateway while it runs.
    var clients: PortListener.Initializer {
        PortListener.Initializer(
            closeUnused: { [self] port in state.withLock { $0.http }?.closeUnused(port) ?? false },
            initialize: { [self] channel in
                state.withLock { $0.http }?(channel)
                    ?? channel.eventLoop.makeFailedFuture(
                        ChannelError.inappropriateOperationForState)
            })
    }

    /// The port stays open: requests in flight still need the other roles.
    func stopAcceptingClients() { state.withLock { $0.http = nil } }

    /// Where the storage node and the gateway look for coordinators. Before they first join, this
    /// waits for the local coordinator to be in a cluster.
    func seeds(hasJoined: Bool) async -> [String] {
        // Every disk waits here.
        let first = Duration.milliseconds(2 * max(1, disks?.all.count ?? 1))
        var backoff = Backoff(
            from: min(first, Self.joinPauseMax), to: Self.joinPauseMax, factor: 1.1)
        while !Task.isCancelled {
            if !replicas.isEmpty || runsWithoutReplica, hasJoined || isInCluster {
                return await [advertised] + peers()
            }
            try? await Task.sleep(for: backoff.next())
        }
        return []
    }

    private var isInCluster: Bool {
        state.withLock { Array($0.coordinators.values) }.contains { $0.clusterState != nil }
            || disks?.runs.contains { $0.parts?.node.hasMap == true } == true
    }

    // MARK: Status

    /// The checks of the whole process.
    var checks: NodeChecks {
        NodeChecks(
            isOpen: { await self.firstProblem { await $0.isOpen() ? nil : "is loading" } == nil },
            problem: {
                await self.firstProblem(checksReplicas: self.disks == nil) { await $0.health() }
            },
            unreadiness: { await self.firstProblem { await $0.ready() } },
            redundancy: {
                if self.replicas.isEmpty { return "coordinator: it is not running" }
                if let problem = self.state.withLock({ $0.supervision.lowRedundancy }) {
                    return problem
                }
                return await self.firstProblem { await $0.redundant() }
            })
    }

    var metricsText: String {
        MetricRegistry.text(
            of: replicas.map(\.member.base.metrics)
                + NodeRole.allCases.compactMap { member($0)?.base.metrics } + (disks?.metrics ?? [])
        )
    }

    /// One replica that passes is enough.
    private func replicaProblem(_ check: (NodeChecks) async -> String?) async -> String? {
        var first: String?
        for replica in replicas {
            guard let problem = await check(replica.member.checks) else { return nil }
            first = first ?? problem
        }
        // The gateway knows whether the cluster serves without them.
        return first ?? (runsWithoutReplica ? nil : "is starting")
    }

    /// - Parameter checksReplicas: Whether to check the catalogue replicas too. With `DATA_PATHS`,
    ///   their supervisor decides whether a failed disk ends the process.
    private func firstProblem(
        checksReplicas: Bool = true, _ check: (NodeChecks) async -> String?
    ) async -> String? {
        if checksReplicas, let problem = await replicaProblem(check) {
            return "coordinator: \(problem)"
        }
        for role in state.withLock({ $0.roles }) where role != .coordinator {
            let ofDisks = role == .storage ? state.withLock { $0.disks?.checks } : nil
            guard let checks = ofDisks ?? member(role)?.checks else {
                return "\(role.rawValue): is starting"
            }
            if let problem = await check(checks) { return "\(role.rawValue): \(problem)" }
        }
        return nil
    }
}
