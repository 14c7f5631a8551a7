import ClusterView
import Core
import Messages
import NodeSettings
import Wire

/// Creates the request handlers of a running coordinator and routes RPCs to them. Formation and the
/// Raft groups add their own routes.
struct CoordinatorServices: Sendable {
    let upgrade: UpgradeController
    /// Detects a catalogue that has lost committed entries, as after a restore from an old disk.
    let rollback: RollbackDetector
    let backups: BackupService
    /// Checks that every referenced chunk is on its replica nodes.
    let census: CensusService
    /// Compares the coordinators' replicas of each range, to find silent corruption.
    let comparison: CatalogueComparison
    let disk: CatalogueDiskReport
    /// Has a second catalogue replica confirm the leader's response before data is deleted.
    let witnesses: Witnesses
    let repairStatus: RepairStatusService
    /// Detects hung threads and moves leadership away from them. `nil` in simulations.
    let stalls: StallMonitor?
    private let context: CoordinatorContext
    let heartbeats: HeartbeatService
    /// Serves the long polls by which all nodes follow the system range.
    let watch: WatchService
    private let status: StatusService
    let history = HistoryWorker.Report()
    /// Tells storage nodes which of their chunks are unreferenced and may be deleted.
    private let sweep: SweepService

    /// - Parameters:
    ///   - changed: Raised when the system range or a node's liveness changes.
    ///   - blockers: The unreachable nodes that block partition moves, for the status.
    init(
        _ context: CoordinatorContext, configuration: Coordinator.Configuration,
        proposal: FormationProposal, nodeController: NodeController, changed: ChangeSignal,
        blockers: MoveBlockers
    ) {
        let consensus = context.consensus
        let mirror = context.mirror
        let clocks = context.clocks
        let logger = context.logger
        self.context = context
        stalls =
            configuration.eventLoops == nil
            ? nil : StallMonitor(consensus: consensus, logger: logger)
        heartbeats = HeartbeatService(context, nodes: nodeController)
        upgrade = UpgradeController(
            consensus: consensus, mirror: mirror, nodes: nodeController, client: context.client,
            newest: configuration.supportedVersions.newest,
            waitMilliseconds: configuration.settings.milliseconds(.data.upgradeFinalizeAfter),
            newClusterUndoMilliseconds: configuration.settings.newClusterUndoMilliseconds,
            clocks: clocks,
            logger: logger)
        rollback = RollbackDetector(
            me: context.me, consensus: consensus, history: consensus, mirror: mirror,
            nodes: nodeController, pool: context.pool, clocks: clocks, logger: logger)
        backups = BackupService(context, nodes: nodeController)
        let interval = configuration.settings.milliseconds(.data.fsckInterval)
        census = CensusService(context, intervalMilliseconds: interval)
        witnesses = Witnesses(context: context, checks: ReplicaChecks(context))
        comparison = CatalogueComparison(witnesses, intervalMilliseconds: interval)
        disk = CatalogueDiskReport(context)
        repairStatus = RepairStatusService(context, nodes: nodeController)
        watch = WatchService(
            consensus: consensus, mirror: mirror, nodes: nodeController, changed: changed,
            clocks: clocks,
            review: { [rollback] in try await rollback.review($0, against: $1) })
        status = StatusService(
            me: context.me, proposal: proposal, consensus: consensus, mirror: mirror,
            nodes: nodeController, blockers: blockers, clocks: clocks)
        sweep = SweepService(
            consensus: consensus, witnesses: witnesses, clocks: clocks, logger: logger,
            ageMilliseconds: configuration.settings.milliseconds(.data.sweepAge))
    }

    func addRoutes(to routes: inout WireRoutes) {
        let consensus = context.consensus
        let mirror = context.mirror
        let compare = MarkCompareService(consensus: consensus, history: consensus, mirror: mirror)
        let control = ControlService(
            consensus: consensus, mirror: mirror, upgrade: upgrade, rollback: rollback)
        routes.on(.watch) { call in
            stalls?.track(call)
            call.run { $0.reply(try await watch.handle($0)) }
        }
        routes.on(.heartbeat) { call in
            stalls?.track(call)
            call.respond { try await heartbeats.handle(try $0.decode(), from: $0.peer) }
        }
        routes.on(.sweep) { call in call.respond { try await handleSweep($0) } }
        routes.on(.status) { call in call.respond { try await handleStatus(try $0.decode()) } }
        routes.on(.compare) { call in
            call.respond { try await compare.handle(try $0.decode(), deadline: $0.deadline) }
        }
        routes.on(.control) { call in call.respond { try await control.handle(try $0.decode()) } }
        backups.addRoutes(to: &routes)
        comparison.addRoutes(to: &routes)
        witnesses.addRoutes(to: &routes)
        repairStatus.addRoutes(to: &routes)
        UnreferencedService(context).addRoutes(to: &routes)
    }

    /// Starts the services' background loops, except those that also run below the floor.
    func start(in group: inout ThrowingTaskGroup<Void, any Error>) {
        group.addTask { try await heartbeats.run() }
        group.addTask { try await backups.run() }
        group.addTask { try await census.run() }
        group.addTask { try await ReplicationController(context: context).run() }
        group.addTask { try await PoolController(context: context).run() }
        group.addTask { try await comparison.run() }
    }

    private func handleSweep(_ call: ServerCall) async throws -> ProtoSweepReply {
        let request: ProtoSweepRequest = try call.decode()
        let range = RangeID(rawValue: request.range)
        if let refusal = context.consensus.refusal(of: range, seenIndex: request.seenIndex) {
            return .with { ($0.status, $0.leader) = refusal.statusAndLeader }
        }
        // A hold is a cluster-wide pause of all background deletion.
        guard context.mirror.allowsDeletion else {
            throw WireFailure(.unavailable, "the cluster is on hold")
        }
        return try await sweep.handle(request, deadline: call.deadline)
    }

    var slowDiskNote: String? {
        context.consensus.syncTime.statusMessage(now: context.clocks.monotonic.milliseconds)
    }

    private func handleStatus(_ request: ProtoStatusRequest) async throws -> ProtoStatusReply {
        let mayRead: Bool = stalls?.blocksReads != true
        var reply = try await status.handle(request, mayRead: mayRead)
        if mayRead {
            await census.describe(in: &reply)
            await comparison.describe(in: &reply)
            await disk.describe(in: &reply)
        }
        guard reply.isSystemLeader else {
            // The leader normally reports these problems, from this node's heartbeats. Add them
            // here too, since there may be no leader.
            reply.problems += [slowDiskNote, stalls?.problem].compactMap { $0 }.map { text in
                .with { ($0.node, $0.text) = (context.me.data, text) }
            }
            return reply
        }
        if let upgrade = await upgrade.status() { reply.upgrade = upgrade }
        reply.unresolvedRollback = await rollback.refusalReason ?? ""
        return reply
    }
}

/// Serves `cluster.control`: operator commands that only the system range's leader can carry out.
struct ControlService: Sendable {
    let consensus: any Consensus
    let mirror: SystemMirror
    let upgrade: UpgradeController
    let rollback: RollbackDetector

    func handle(_ request: ProtoControlRequest) async throws -> ProtoControlReply {
        // Only the system range's leader has an upgrade status.
        guard await upgrade.status() != nil else {
            let leader = await consensus.state(of: .system)?.leader
            return .with {
                ($0.status, $0.leader) = ConsensusOutcome.notLeader(leader).statusAndLeader
            }
        }
        let refusal =
            switch request.action {
            case .finalizeUpgrade: await upgrade.finalize()
            case .acceptRollback: await rollback.accept()
            case .unknown, .UNRECOGNIZED: throw WireFailure(.badRequest, "the action is unknown")
            }
        return .with {
            $0.status = .done
            $0.refusal = refusal ?? ""
            $0.revision = mirror.state.revision
        }
    }
}
