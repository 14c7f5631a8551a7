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

/// One coordinator: forms or joins the cluster, runs its Raft groups, and, where it leads, keeps
/// the cluster in order. Runs until the surrounding service group stops.
package final class Coordinator: Service {
    package struct Configuration: Sendable {
        package var me: FormationProposal.Member
        package var version: String
        package var directory: String
        package var policy: FormationCore.Policy
        package var settings: NodeSettings
        /// ERASURE_CODING, if it is set: `status` notes a difference from the cluster's.
        package var erasureCoding: ErasureSetting?
        /// What secrets of access keys are sealed with; given to gateways that join by a token.
        package var sealKeys: [[UInt8]] = []
        /// What the program knows of the catalogue's rules; the groups' stores are opened with the
        /// same.
        package var rules = CatalogueRules.current
        /// The event loops that serve this node. `nil` turns stall detection off: a simulation runs
        /// all nodes on one thread.
        package var eventLoops: (any EventLoopGroup)?
        /// Whether a storage node and a gateway run in the same process.
        package var isAllInOne = false
        /// Of its record in the catalogue; empty without DATA_PATHS.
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

    /// What the coordinator stands on.
    package struct Foundation: Sendable {
        package var pool: WirePool
        package var server: WireServer
        /// Where nodes without CLUSTER_SECRET ask for certificates.
        package var enrolment: EnrolmentServer
        package var certificates: NodeCertificates
        package var addresses: AddressBook
        package var clocks: any Clocks
        package var logger: Logger
        /// Addresses of coordinators, by discovery.
        package var seeds: @Sendable () async -> [String]
        /// What is wrong now with discovery or the certificate: told with every heartbeat.
        package var problems: @Sendable () -> [String] = { [] }
        /// Whether disks of this process are still starting. The first map waits for them.
        package var awaitsDisks: @Sendable () -> Bool = { false }
        /// Called when the cluster has become idle.
        package var becameIdle: @Sendable () -> Void = {}
        /// Told once the cluster is known, before anything is served: it goes into `node.json`, and
        /// handshakes name it from then on.
        package var clusterIsKnown: @Sendable (ClusterID) throws -> Void
        package var openConsensus:
            @Sendable (FormationProposal, any ConsensusObserver) async throws ->
                any RunningConsensus

        package init(
            pool: WirePool, server: WireServer, enrolment: EnrolmentServer,
            certificates: NodeCertificates, addresses: AddressBook, clocks: any Clocks,
            logger: Logger, seeds: @escaping @Sendable () async -> [String],
            clusterIsKnown: @escaping @Sendable (ClusterID) throws -> Void,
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
            self.clusterIsKnown = clusterIsKnown
            self.openConsensus = openConsensus
        }
    }

    let configuration: Configuration
    let base: Foundation
    private let formation: Formation
    let follower: ClusterFollower
    let probes: CoordinatorProbes
    /// When nothing but a pending promotion first kept this node from being ready.
    private let promotionAwaitedSince = Mutex<MonotonicTime?>(nil)
    let running = Mutex<(any RunningConsensus)?>(nil)
    private let heartbeats = Mutex<Heartbeats?>(nil)
    private let census = Mutex<CensusService?>(nil)
    private let stalls: Mutex<StallMonitor?> = Mutex(nil)
    private let backlog = RepairBacklog()
    private let obstacles = MoveObstacles()
    package let lifecycle = LifecycleProgress()
    /// Its machine is about to go.
    private let isDeparting = Atomic(false)

    /// - Throws: ``FormationError`` where the formation record can't be read.
    package init(_ configuration: Configuration, on base: Foundation) throws {
        CoordinatorLimits.check()
        self.configuration = configuration
        self.base = base
        formation = try Formation(
            me: configuration.me, policy: configuration.policy,
            directory: configuration.directory, pool: base.pool, clocks: base.clocks,
            logger: base.logger, discover: base.seeds)
        // It may lead itself, and where it is alone nobody else names it.
        let seeds = base.seeds
        let own = configuration.me.address
        follower = ClusterFollower(
            pool: base.pool, addresses: base.addresses, clocks: base.clocks, logger: base.logger,
            seeds: {
                let found = await seeds()
                return found.contains(own) ? found : found + [own]
            }, featureVersion: configuration.rules.newest)
        probes = CoordinatorProbes(me: configuration.me.node, pool: base.pool, follower: follower)
        adoptIncarnation(of: formation.formedAtStart)
        base.server.setRoutes(formationRoutes)
    }

    /// Whether this coordinator can serve: it belongs to a cluster, hears the system range's
    /// leader, and does its part in each group (``GroupReadiness``).
    ///
    /// - Returns: Why not, for operators; `nil` where it is ready.
    package func unreadiness() async -> String? {
        guard let consensus = running.withLock({ $0 }) else {
            guard await formation.formed == nil else { return "it is still loading its data" }
            return "not part of a cluster yet: \(await formation.waitsFor)"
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
        // The other ranges serve, and no other node could serve these.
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
        let now = base.clocks.monotonic
        let since = promotionAwaitedSince.withLock { since in
            since = since ?? now
            return since ?? now
        }
        return now.milliseconds < since.milliseconds + GroupReadiness.promotionWaitMilliseconds
    }

    /// Its machine is about to go: tells the cluster, for good, and hands its leaderships over.
    /// Called again while ``keepsIt`` says that it leads: an election may have given some back.
    package func depart() async {
        isDeparting.store(true, ordering: .relaxed)
        let departure = Departure(
            me: configuration.me.node, liveness: follower.state.liveness)
        await running.withLock { $0 }?.handOver(.departure(staying: departure.staying))
    }

    /// What others would wait for, or lose, if this node went now; `nil` where it may go.
    package func keepsIt() async -> String? {
        guard let consensus = running.withLock({ $0 }) else {
            return await formation.formed == nil ? nil : "it is still loading its data"
        }
        guard follower.isFresh else { return "no contact with the cluster leader" }
        return await Departure(me: configuration.me.node, liveness: follower.state.liveness)
            .obstacle(consensus)
    }

    /// It is about to be let go: from now on no other coordinator that leaves counts on it.
    package func sayGoodbye() async { await heartbeats.withLock { $0 }?.leave() }

    /// Nodes by role and state; told by the coordinator that leads the system range alone, so that
    /// each node is counted once.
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

    /// The cluster's state as the system leader last sent it; `nil` while that is out of date.
    package var clusterState: ClusterState? { follower.isFresh ? follower.state : nil }

    /// Of every data range, by this node's replicas; empty while that is not known.
    package var censusTotals: [ProtoCensusStatus] { census.withLock { $0 }?.totals ?? [] }

    package var moveCounts: MoveCounts { backlog.moveCounts }

    /// Copies of chunks that are missing and wait for repair, of the ranges that this node leads:
    /// the sum over all coordinators is the cluster's.
    package var missingCopies: UInt64 {
        guard let consensus = running.withLock({ $0 }) else { return 0 }
        return backlog.copies(where: consensus.isLeader)
    }

    /// Whether the disk is read: all that needs no other node. Waiting for peers to form a cluster
    /// with is not reading the disk.
    package func isOpen() async -> Bool {
        if running.withLock({ $0 != nil }) { return true }
        return await formation.formed == nil
    }

    package func run() async throws {
        let proposal = try await cancelWhenGracefulShutdown { [formation] in
            try await formation.run()
        }
        adoptIncarnation(of: proposal)
        try base.clusterIsKnown(proposal.cluster)
        try FormationStore(directory: configuration.directory).protect()
        for member in proposal.members { base.addresses.set(member.address, of: member.node) }
        let leadership = LeadershipRelay()
        let consensus = try await base.openConsensus(proposal, leadership)
        running.withLock { $0 = consensus }
        try await serve(proposal, consensus, leadership)
    }

    private func serve(
        _ proposal: FormationProposal, _ consensus: any RunningConsensus,
        _ leadership: LeadershipRelay
    ) async throws {
        let mirror = SystemMirror(
            consensus: consensus, addresses: base.addresses, clocks: base.clocks,
            told: { [follower] in follower.state })
        let changed = ChangeSignal()
        let keeper = NodeKeeper(
            consensus: consensus, mirror: mirror, changed: changed, clocks: base.clocks,
            logger: base.logger)
        let paced = PacedClocks(base.clocks, mode: configuration.isAllInOne ? .forming : .normal)
        let context = CoordinatorContext(
            me: configuration.me.node, directory: configuration.directory, consensus: consensus,
            mirror: mirror, follower: follower, pool: base.pool, clocks: paced, logger: base.logger)
        let services = serveRequests(context, proposal, keeper, changed)
        let heartbeats = Heartbeats(
            node: .of(configuration), pool: base.pool, follower: follower, logger: base.logger,
            report: { [self] in report(of: services) })
        self.heartbeats.withLock { $0 = heartbeats }
        defer { self.heartbeats.withLock { $0 = nil } }
        census.withLock { $0 = services.census }
        stalls.withLock { $0 = services.stalls }
        let supersession = SupersessionCheck(
            proposal: proposal, follower: follower, pool: base.pool, seeds: base.seeds,
            clocks: base.clocks)
        let issuer = CertificateIssuer(
            consensus: consensus, mirror: mirror, certificates: base.certificates,
            sealKeys: configuration.sealKeys, cluster: proposal.cluster, clocks: base.clocks,
            logger: base.logger)
        base.enrolment.serve { await issuer.answer($0) }
        follower.observe { [server = base.server] in server.setExpelled($0.expelled) }
        follower.observe { state in
            consensus.setCramped(
                state.liveness.filter(\.value.isShortOfRoom).mapValues(\.freeBytes))
        }
        let duties = Duties(
            configuration: configuration, base: base, consensus: consensus, mirror: mirror,
            keeper: keeper, probes: probes, proposal: proposal, changed: changed,
            leadership: leadership, obstacles: obstacles, backlog: backlog, services: services,
            context: context, lifecycle: lifecycle, paced: paced)
        let stallChecks = configuration.eventLoops.flatMap {
            services.stalls?.start(duties.stallProbes(eventLoops: $0))
        }
        defer { stallChecks?.cancel() }
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await consensus.run() }
            group.addTask { await self.follower.run() }
            group.addTask { try await heartbeats.run() }
            group.addTask { try await supersession.run() }
            duties.start(in: &group)
            group.addTask {
                // Ends the group from here on a graceful stop: what leads is handed over first, so
                // that it is the next leader who hears the goodbye.
                try? await gracefulShutdown()
                await consensus.handOver(.stop)
                await heartbeats.leave()
                throw CancellationError()
            }
            do {
                while try await group.next() != nil {}
            } catch is CancellationError {
                group.cancelAll()
            }
        }
    }

    private func report(of services: CoordinatorServices) -> Heartbeats.Report {
        var report = Heartbeats.Report(problems: base.problems() + services.comparison.problems)
        report.repairDelayMilliseconds = configuration.policy.settings.repairDelayMilliseconds
        if let note = InitialErasurePlan.note(on: configuration.erasureCoding, follower.state) {
            report.notes.append(note)
        }
        if let problem = services.stalls?.problem { report.problems.append(problem) }
        report.notes += services.comparison.checksums.notes
        report.refusesWrites = isDeparting.load(ordering: .relaxed)
        let consensus = running.withLock { $0 }
        report.omitsMachine =
            max(consensus?.rules(of: .system) ?? 0, follower.state.featureVersion)
            < FeatureVersion.interoperability
        report.isBehind = consensus?.isBehind ?? true
        if consensus?.isLogSlow == true {
            report.notes.append("its disk is slow, so other coordinators lead: check the disk")
        }
        if let note = services.slowDiskNote { report.notes.append(note) }
        guard let room = consensus?.room else { return report }
        services.disk.record(freeBytes: room.freeBytes)
        report.freeBytes = UInt64(room.freeBytes)
        report.isShortOfRoom = room.isShort
        if room.isShort { report.problems.append(room.problem) }
        return report
    }

    private var formationRoutes: WireRoutes {
        FormationService.routes(to: formation) { [weak self] reply in
            reply.isInService = self?.follower.hasStorageInService ?? false
            reply.hasQuorum_p = self?.hasQuorum ?? false
        }
    }

    /// Before the node says in any handshake that it belongs to the cluster.
    private func adoptIncarnation(of proposal: FormationProposal?) {
        base.pool.incarnation.raise(to: proposal?.incarnation ?? 0)
        base.server.incarnation.raise(to: proposal?.incarnation ?? 0)
    }

    private func serveRequests(
        _ context: CoordinatorContext, _ proposal: FormationProposal, _ keeper: NodeKeeper,
        _ changed: ChangeSignal
    ) -> CoordinatorServices {
        let services = CoordinatorServices(
            context, configuration: configuration, proposal: proposal, keeper: keeper,
            changed: changed, obstacles: obstacles)
        var routes = formationRoutes
        context.consensus.addRoutes(to: &routes)
        services.addRoutes(to: &routes)
        base.server.setRoutes(routes)
        return services
    }
}

/// A runner of Raft groups with its life.
package protocol RunningConsensus: Consensus, LogHistory, ReplicaControl {
    /// Runs the groups until cancelled.
    ///
    /// - Throws: Where it can't go on, an fsync error above all: the process stops.
    func run() async throws
    /// Serves proposals, questions and the groups' own messages.
    func addRoutes(to routes: inout WireRoutes)
    /// Hands all leaderships to others; best effort, bounded in time.
    func handOver(_ reason: HandOverReason) async
    /// The applied index while this node holds the range's read lease, else `nil`.
    func leasedIndex(of range: RangeID) -> UInt64?
    /// This node's replica of a range, for snapshots; `nil` if it has none.
    func store(of range: RangeID) -> (any CatalogueStore)?
    /// What its disk has left; `nil` where that is not known.
    var room: HostRoom.Left? { get }
    /// The bytes of its largest replica, and of the temporary files of snapshots.
    func fileSizes() async throws -> (largestRange: Int, snapshots: Int)
    /// Says which coordinators have too little room for more objects, and the bytes left there.
    func setCramped(_ freeBytes: [NodeID: UInt64])
    /// The leader and the voters of each group, without asking the event loop.
    var memberships: [(leader: NodeID?, voters: [NodeID])] { get }

    /// Where the groups run.
    var eventLoop: any EventLoop { get }
    /// The threads that read and apply, each with its group if it serves only one.
    var threads: [(thread: DiskThread, range: RangeID?)] { get }
    /// ``DiskThread/progress`` of the Raft log.
    var logProgress: UInt64? { get }
    /// The same for the thread that applies a group's entries.
    func applyProgress(of range: RangeID) -> UInt64?
    var syncTime: SyncTime { get }
    /// Whether leadership was transferred recently because of the log's disk.
    var isLogSlow: Bool { get }
    /// Leaves these groups to other voters, and no others. To be repeated every second.
    func avoidLeading(_ ranges: Set<RangeID>)
}

extension ProtoNode {
    static func of(_ configuration: Coordinator.Configuration) -> Self {
        .with {
            $0.id = configuration.me.node.data
            $0.label = configuration.me.label
            $0.role = .coordinator
            $0.address = configuration.me.address
            $0.zone = configuration.me.zone
            $0.machine = configuration.machine
            $0.disk = configuration.disk
            $0.membership = .member
            $0.version = configuration.version
            $0.rules = UInt32(configuration.rules.newest)
        }
    }
}
