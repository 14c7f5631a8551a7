import Catalogue
import ClusterView
import Core
import Logging
import Messages
import NIOCore
import NodeSettings
import ServiceLifecycle
import Synchronization
import Wire

/// The top-level service of a coordinator node. It forms or joins the cluster, runs the catalogue's
/// Raft groups (one per range), serves requests (`CoordinatorServices`) and runs the background
/// jobs of the ranges that it leads (`CoordinatorJobs`). It runs until its service group stops.
package final class Coordinator: Service {
    package struct Configuration: Sendable {
        package var me: FormationProposal.Member
        package var version: String
        package var directory: String
        package var policy: FormationCore.Policy
        package var settings: NodeSettings
        /// The `ERASURE_CODING` setting, if any: the erasure code for a new cluster.
        /// `dstnode status` notes when it differs from the one that the cluster uses.
        package var erasureCoding: ErasureSetting?
        /// The keys that encrypt the secrets of access keys. Gateways that join with a token
        /// receive them.
        package var secretEncryptionKeys: [[UInt8]] = []
        /// The feature versions that this binary supports. The ranges' stores must be opened with
        /// the same value.
        package var supportedVersions = SupportedFeatureVersions.current
        /// The event loops that serve this node. `nil` turns stall detection off: a simulation runs
        /// all nodes on one thread.
        package var eventLoops: (any EventLoopGroup)?
        /// Whether a storage node and a gateway run in the same process.
        package var isAllInOne = false
        /// The machine name and disk path in this node's catalogue record. Both are empty without
        /// `DATA_PATHS`, the setting by which one process runs on several disks.
        package var machine = ""
        package var disk = ""

        package init(
            me: FormationProposal.Member, version: String, directory: String,
            policy: FormationCore.Policy, settings: NodeSettings
        ) {
            self.me = me
            self.version = version
            self.directory = directory
            self.policy = policy
            self.settings = settings
        }
    }

    /// The networking, clocks and callbacks that the hosting process or the simulation provides.
    package struct Dependencies: Sendable {
        package var pool: WirePool
        package var server: WireServer
        /// The server from which nodes without `CLUSTER_SECRET` request certificates.
        package var enrolment: EnrolmentServer
        package var certificates: NodeCertificates
        package var addresses: AddressBook
        package var clocks: any Clocks
        package var logger: Logger
        /// Returns the coordinator addresses that discovery currently finds.
        package var seeds: @Sendable () async -> [String]
        /// Returns the current problems with discovery or the certificate. Every heartbeat reports
        /// them.
        package var problems: @Sendable () -> [String] = { [] }
        /// The process's disks that are out of service, while no disk can report them.
        package var diskOutages: @Sendable () -> [ProtoNodeProblem] = { [] }
        /// Whether storage nodes in this process (one per disk) are still starting. The first
        /// assignment of partitions waits for them.
        package var areDisksStarting: @Sendable () -> Bool = { false }
        /// Called when the cluster has become idle.
        package var onIdle: @Sendable () -> Void = {}
        /// Called once the cluster id is known, before any request is served. The id is stored in
        /// `node.json` and sent in all later handshakes.
        package var onClusterKnown: @Sendable (ClusterID) throws -> Void
        /// Opens this node's Raft log and replicas, once it belongs to a cluster.
        package var openConsensus:
            @Sendable (FormationProposal, any ConsensusObserver) async throws ->
                any RunningConsensus

        package init(
            pool: WirePool, server: WireServer, enrolment: EnrolmentServer,
            certificates: NodeCertificates, addresses: AddressBook, clocks: any Clocks,
            logger: Logger, seeds: @escaping @Sendable () async -> [String],
            onClusterKnown: @escaping @Sendable (ClusterID) throws -> Void,
            openConsensus:
                @escaping @Sendable (FormationProposal, any ConsensusObserver)
                async throws -> any RunningConsensus
        ) {
            self.pool = pool
            self.server = server
            self.enrolment = enrolment
            self.certificates = certificates
            self.addresses = addresses
            self.clocks = clocks
            self.logger = logger
            self.seeds = seeds
            self.onClusterKnown = onClusterKnown
            self.openConsensus = openConsensus
        }
    }

    let configuration: Configuration
    let dependencies: Dependencies
    private let formation: Formation
    /// Long-polls the system range's leader for the cluster state and each node's liveness. It is
    /// unrelated to the Raft follower role.
    let follower: ClusterFollower
    let probes: CoordinatorProbes
    /// When a pending promotion to voter first became the only reason for not being ready.
    private let promotionAwaitedSince = Mutex<MonotonicTime?>(nil)
    /// The host of the Raft groups; `nil` until this node is in a cluster and has opened them.
    let running = Mutex<(any RunningConsensus)?>(nil)
    private let heartbeats = Mutex<Heartbeats?>(nil)
    private let census = Mutex<CensusService?>(nil)
    private let stalls: Mutex<StallMonitor?> = Mutex(nil)
    private let backlog = RepairBacklog()
    private let blockers = MoveBlockers()
    package let lifecycle = LifecycleProgress()
    /// Set once this node's machine is about to be terminated.
    private let isDeparting = Atomic(false)

    /// - Throws: ``FormationError`` if the formation record cannot be read.
    package init(_ configuration: Configuration, on dependencies: Dependencies) throws {
        CoordinatorLimits.check()
        self.configuration = configuration
        self.dependencies = dependencies
        formation = try Formation(
            me: configuration.me, policy: configuration.policy,
            directory: configuration.directory, pool: dependencies.pool,
            clocks: dependencies.clocks,
            logger: dependencies.logger, discover: dependencies.seeds)
        // Add this node's own address: it may be the leader itself, and discovery may not return it
        // when it is the only coordinator.
        let seeds = dependencies.seeds
        let own = configuration.me.address
        follower = ClusterFollower(
            pool: dependencies.pool, addresses: dependencies.addresses, clocks: dependencies.clocks,
            logger: dependencies.logger,
            seeds: {
                let found = await seeds()
                return found.contains(own) ? found : found + [own]
            }, featureVersion: configuration.supportedVersions.newest)
        probes = CoordinatorProbes(
            me: configuration.me.node, pool: dependencies.pool, follower: follower)
        adoptIncarnation(of: formation.formedAtStart)
        dependencies.server.setRoutes(formationRoutes)
    }

    /// The readiness check. A coordinator is ready when it belongs to a cluster, is in contact with
    /// the system range's leader, and has caught up in each Raft group (``GroupReadiness``).
    ///
    /// - Returns: The reason why it is not ready, for operators, or `nil` if it is ready.
    package func unreadiness() async -> String? {
        guard let consensus = running.withLock({ $0 }) else {
            guard await formation.formed == nil else { return "it is still loading its data" }
            return "not part of a cluster yet: \(await formation.waitReason)"
        }
        if let stall = stalls.withLock({ $0 })?.unreadiness { return stall }
        guard follower.isFresh else {
            return "no contact with the cluster leader: "
                + (follower.problem ?? "contacting the coordinators")
        }
        guard heartbeats.withLock({ $0 })?.isAccepted == true else {
            return "the cluster has not accepted this process yet"
        }
        let readiness = GroupReadiness(
            me: configuration.me.node, coordinators: probes.coordinators(of: follower.state),
            expectedCount: configuration.policy.expectedCount)
        var pending: RangeID?
        // Skip a range whose replica is damaged or has stopped applying entries, if this node is
        // its only voter: the other ranges can still serve, and no other node could serve this one.
        for range in consensus.ranges
        where consensus.health(of: range).isTrusted || !consensus.isOnlyVoter(of: range) {
            let group = await consensus.state(of: range)
            if let problem = readiness.problem(of: range, group) { return problem }
            if let group, readiness.awaitsPromotion(in: group) { pending = pending ?? range }
        }
        guard let pending, keepsWaitingForPromotion() else { return nil }
        return "this coordinator is waiting to become a voter of \(pending)"
    }

    private func keepsWaitingForPromotion() -> Bool {
        let now = dependencies.clocks.monotonic
        let since = promotionAwaitedSince.withLock { since in
            since = since ?? now
            return since ?? now
        }
        return now.milliseconds < since.milliseconds + GroupReadiness.promotionWaitMilliseconds
    }

    /// Prepares for the termination of this machine. From here on, every heartbeat announces the
    /// departure, and this node hands over its leaderships.
    ///
    /// Call it again while ``departureBlocker()`` reports that this node leads: it may have won an
    /// election since.
    package func depart() async {
        isDeparting.store(true, ordering: .relaxed)
        let departure = Departure(
            me: configuration.me.node, liveness: follower.state.liveness)
        await running.withLock { $0 }?.handOver(.departure(staying: departure.staying))
    }

    /// Returns why terminating this node now would stall the cluster or lose data, or `nil` if it
    /// is safe.
    package func departureBlocker() async -> String? {
        guard let consensus = running.withLock({ $0 }) else {
            return await formation.formed == nil ? nil : "it is still loading its data"
        }
        guard follower.isFresh else { return "no contact with the cluster leader" }
        return await Departure(me: configuration.me.node, liveness: follower.state.liveness)
            .blocker(consensus)
    }

    /// Sends the shutdown notice just before termination, so that other departing coordinators stop
    /// counting this one towards a quorum.
    package func sendShutdownNotice() async {
        await heartbeats.withLock { $0 }?.sendShutdownNotice()
    }

    /// The number of nodes by role and state, for metrics. Empty unless this node leads the system
    /// range, so that each node is counted once.
    package var nodeCounts: [NodeCount] {
        guard let consensus = running.withLock({ $0 }), consensus.isLeader(.system) else {
            return []
        }
        return NodeCount.all(in: follower.state)
    }

    /// `nil` unless this node leads the system range.
    package var partitionCounts: PartitionCounts? {
        guard running.withLock({ $0 })?.isLeader(.system) == true else { return nil }
        return PartitionCounts(follower.state)
    }

    /// The cluster state as last received from the system range's leader, or `nil` while it is
    /// stale.
    package var clusterState: ClusterState? { follower.isFresh ? follower.state : nil }

    /// The totals of each data range's census (the check that every referenced chunk is on its
    /// replica nodes), from this node's replicas. Empty while they are unknown.
    package var censusTotals: [ProtoCensusStatus] { census.withLock { $0 }?.totals ?? [] }

    package var moveCounts: MoveCounts { backlog.moveCounts }

    /// The number of missing chunk copies that await repair in the ranges that this node leads. The
    /// sum over all coordinators is the cluster's total.
    package var missingCopies: UInt64 {
        guard let consensus = running.withLock({ $0 }) else { return 0 }
        return backlog.copies(where: consensus.isLeader)
    }

    /// Whether this node has finished loading its data from disk, which needs no other node. A node
    /// that is still waiting to form or join a cluster has nothing to load.
    package func isOpen() async -> Bool {
        if running.withLock({ $0 != nil }) { return true }
        return await formation.formed == nil
    }

    package func run() async throws {
        let proposal = try await cancelWhenGracefulShutdown { [formation] in
            try await formation.run()
        }
        adoptIncarnation(of: proposal)
        try dependencies.onClusterKnown(proposal.cluster)
        try FormationStore(directory: configuration.directory).protect()
        for member in proposal.members {
            dependencies.addresses.set(member.address, of: member.node)
        }
        let leadership = LeadershipRelay()
        let consensus = try await dependencies.openConsensus(proposal, leadership)
        running.withLock { $0 = consensus }
        try await serve(proposal, consensus, leadership)
    }

    /// Runs the Raft groups, heartbeats and background jobs until shutdown. They share the mirror,
    /// an in-memory copy of the system range, and `changed`, which wakes the other nodes' long
    /// polls when the mirror or a node's liveness changes.
    private func serve(
        _ proposal: FormationProposal, _ consensus: any RunningConsensus,
        _ leadership: LeadershipRelay
    ) async throws {
        let mirror = SystemMirror(
            consensus: consensus, addresses: dependencies.addresses, clocks: dependencies.clocks,
            leaderState: { [follower] in follower.state })
        let changed = ChangeSignal()
        let nodeController = NodeController(
            consensus: consensus, mirror: mirror, changed: changed, clocks: dependencies.clocks,
            logger: dependencies.logger)
        let paced = PacedClocks(
            dependencies.clocks, mode: configuration.isAllInOne ? .forming : .normal)
        let context = CoordinatorContext(
            me: configuration.me.node, directory: configuration.directory, consensus: consensus,
            mirror: mirror, follower: follower, pool: dependencies.pool, clocks: paced,
            logger: dependencies.logger)
        let services = serveRequests(context, proposal, nodeController, changed)
        let heartbeats = Heartbeats(
            node: .of(configuration), pool: dependencies.pool, follower: follower,
            logger: dependencies.logger,
            report: { [self] in report(of: services) })
        self.heartbeats.withLock { $0 = heartbeats }
        defer { self.heartbeats.withLock { $0 = nil } }
        census.withLock { $0 = services.census }
        stalls.withLock { $0 = services.stalls }
        let supersession = SupersessionCheck(
            proposal: proposal, follower: follower, pool: dependencies.pool,
            seeds: dependencies.seeds,
            clocks: dependencies.clocks)
        let issuer = CertificateIssuer(
            consensus: consensus, mirror: mirror, certificates: dependencies.certificates,
            secretEncryptionKeys: configuration.secretEncryptionKeys, cluster: proposal.cluster,
            clocks: dependencies.clocks,
            logger: dependencies.logger)
        dependencies.enrolment.serve { await issuer.handle($0) }
        follower.observe { [server = dependencies.server] in server.setExpelled($0.removedNodes) }
        follower.observe { state in
            consensus.setLowSpaceNodes(
                state.liveness.filter(\.value.isBelowReserve).mapValues(\.freeBytes))
        }
        let jobs = CoordinatorJobs(
            configuration: configuration, dependencies: dependencies, consensus: consensus,
            mirror: mirror,
            nodeController: nodeController, probes: probes, proposal: proposal, changed: changed,
            leadership: leadership, blockers: blockers, backlog: backlog, services: services,
            context: context, lifecycle: lifecycle, paced: paced)
        let stallChecks = configuration.eventLoops.flatMap {
            services.stalls?.start(jobs.stallProbes(eventLoops: $0))
        }
        defer { stallChecks?.cancel() }
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await consensus.run() }
            group.addTask { await self.follower.run() }
            group.addTask { try await heartbeats.run() }
            group.addTask { try await supersession.run() }
            jobs.start(in: &group)
            group.addTask {
                // A graceful shutdown ends the task group from here. Hand over leadership first, so
                // that the shutdown notice reaches the next leader.
                try? await gracefulShutdown()
                await consensus.handOver(.stop)
                await heartbeats.sendShutdownNotice()
                throw CancellationError()
            }
            do {
                while try await group.next() != nil {}
            } catch is CancellationError {
                group.cancelAll()
            }
        }
    }

    /// The status for this node's next heartbeat. `dstnode status` shows its problems, and its
    /// notes as mere information.
    private func report(of services: CoordinatorServices) -> Heartbeats.Report {
        var report = Heartbeats.Report(
            problems: dependencies.problems() + services.comparison.problems)
        report.typedProblems = dependencies.diskOutages()
        report.repairDelayMilliseconds = configuration.policy.settings.repairDelayMilliseconds
        report.undoWindowMilliseconds = configuration.settings.milliseconds(.data.undoWindow)
        (report.pressure, report.canEvictChunks) = services.history.state.withLock { $0 }
        if let note = InitialErasurePlan.note(on: configuration.erasureCoding, follower.state) {
            report.notes.append(note)
        }
        if let problem = services.stalls?.problem { report.problems.append(problem) }
        report.notes += services.comparison.checksums.notes
        // For a coordinator, this flag announces its departure.
        report.refusesWrites = isDeparting.load(ordering: .relaxed)
        let consensus = running.withLock { $0 }
        report.isBehind = consensus?.isBehind ?? true
        if consensus?.isLogSlow == true {
            report.notes.append("its disk is slow, so other coordinators lead: check the disk")
        }
        if let note = services.slowDiskNote { report.notes.append(note) }
        guard let diskSpace = consensus?.diskSpace else { return report }
        services.disk.record(freeBytes: diskSpace.freeBytes)
        report.freeBytes = UInt64(diskSpace.freeBytes)
        report.isBelowReserve = diskSpace.isBelowReserve
        if diskSpace.isBelowReserve { report.problems.append(diskSpace.problem) }
        return report
    }

    private var formationRoutes: WireRoutes {
        FormationService.routes(to: formation) { [weak self] reply in
            reply.isInService = self?.follower.hasStorageInService ?? false
            reply.hasQuorum_p = self?.hasQuorum ?? false
        }
    }

    /// Adopts the cluster's incarnation, a number that each restore raises to shut out the old
    /// coordinators. Must run before any handshake in which this node claims to belong to the
    /// cluster.
    private func adoptIncarnation(of proposal: FormationProposal?) {
        dependencies.pool.incarnation.raise(to: proposal?.incarnation ?? 0)
        dependencies.server.incarnation.raise(to: proposal?.incarnation ?? 0)
    }

    private func serveRequests(
        _ context: CoordinatorContext, _ proposal: FormationProposal,
        _ nodeController: NodeController,
        _ changed: ChangeSignal
    ) -> CoordinatorServices {
        let services = CoordinatorServices(
            context, configuration: configuration, proposal: proposal,
            nodeController: nodeController,
            changed: changed, blockers: blockers)
        var routes = formationRoutes
        context.consensus.addRoutes(to: &routes)
        services.addRoutes(to: &routes)
        dependencies.server.setRoutes(routes)
        return services
    }
}

extension ProtoNode {
    static func of(_ configuration: Coordinator.Configuration) -> Self {
        .with {
            $0.id = configuration.me.node.data
            $0.name = configuration.me.label
            $0.role = .coordinator
            $0.address = configuration.me.address
            $0.zone = configuration.me.zone
            $0.machine = configuration.machine
            $0.disk = configuration.disk
            $0.membership = .member
            $0.version = configuration.version
            $0.featureVersionMax = UInt32(configuration.supportedVersions.newest)
        }
    }
}
