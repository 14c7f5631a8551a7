import ClusterView
import Core
import Logging
import Messages
import NIOCore
import NodeSettings
import Synchronization
import Wire

/// Starts a coordinator's background jobs, such as moving partitions, changing voters and
/// collecting garbage. Each job is a loop that acts only on the ranges that this node leads.
struct CoordinatorJobs: Sendable {
    let configuration: Coordinator.Configuration
    let dependencies: Coordinator.Dependencies
    let consensus: any Consensus
    /// This node's in-memory copy of the system range: nodes, buckets, keys and the cluster map.
    let mirror: SystemMirror
    let nodeController: NodeController
    /// The failure detector among coordinators.
    let probes: CoordinatorProbes
    /// The founders and the settings with which the cluster was formed.
    let proposal: FormationProposal
    /// Raised when the mirror or a node's liveness changes. It wakes the other nodes' long polls.
    let changed: ChangeSignal
    /// Reports applied entries and leadership changes of this node's Raft groups.
    let leadership: LeadershipRelay
    /// The unreachable nodes that block partition moves, published for `dstnode status`.
    let blockers: MoveBlockers
    /// The outstanding repairs and moves, published for metrics and `dstnode repair status`.
    let backlog: RepairBacklog
    /// The request handlers. Some have loops of their own, and the jobs that delete data use their
    /// `witnesses` to have a second catalogue replica confirm each deletion.
    let services: CoordinatorServices
    /// The dependencies that the jobs share with those handlers.
    let context: CoordinatorContext
    /// The progress of S3 lifecycle rules, published for metrics.
    let lifecycle: LifecycleProgress
    /// Clocks whose polling intervals adapt to the cluster's activity (see `Pace`).
    let paced: PacedClocks

    static let tickPause = Duration.milliseconds(250)
    /// Must be shorter than the gap between ticks that ``NodeController`` treats as a process
    /// pause.
    private static let idleTickPause = Duration.seconds(1)
    private static let floorPause = Duration.milliseconds(50)

    /// Starts what a cluster needs to reach ``FeatureVersion/floor``, and the other jobs once it is
    /// there.
    func start(in group: inout ThrowingTaskGroup<Void, any Error>) {
        // Refreshes the mirror whenever the system range applies entries.
        let mirrorController = MirrorController(
            mirror: mirror, nodes: nodeController, changed: changed, leadership: leadership,
            clocks: dependencies.clocks, logger: dependencies.logger)
        services.repairStatus.attach(backlog: backlog)
        leadership.onChange.set { [paced] _ in paced.noteChange() }
        group.addTask { try await mirrorController.run() }
        group.addTask { try await tick() }
        group.addTask { try await services.upgrade.run() }
        group.addTask { try await services.rollback.run() }
        group.addTask {
            while mirror.state.featureVersion < FeatureVersion.floor {
                try await paced.tick(every: Self.floorPause)
            }
            try await withThrowingTaskGroup(of: Void.self) { jobs in
                startAtFloor(in: &jobs)
                while try await jobs.next() != nil {}
            }
        }
    }

    private func startAtFloor(in group: inout ThrowingTaskGroup<Void, any Error>) {
        let mover = PartitionMover(
            consensus: consensus, mirror: mirror, nodes: nodeController, blockers: blockers,
            backlog: backlog, pool: dependencies.pool, clocks: paced, logger: dependencies.logger,
            isStandalone: configuration.isAllInOne && proposal.members.count == 1,
            areDisksStarting: dependencies.areDisksStarting)
        let voters = VoterController(
            consensus: consensus, mirror: mirror, probes: probes,
            expectedCount: configuration.policy.expectedCount, clocks: dependencies.clocks,
            paced: paced,
            logger: dependencies.logger)
        let housekeeper = makeHousekeeper()
        group.addTask { try await mover.run() }
        group.addTask { try await voters.run() }
        group.addTask { try await housekeeper.run() }
        services.start(in: &group)
        group.addTask {
            var worker = LifecycleWorker(
                services.witnesses, settings: LifecycleSettings(configuration.settings),
                progress: lifecycle)
            try await worker.run()
        }
    }

    private func makeHousekeeper() -> Housekeeper {
        let coordinators = { @Sendable [mirror] in
            mirror.state.nodes(of: .coordinator).map(\.id)
        }
        return Housekeeper(
            consensus: consensus, allowsDeletion: { [mirror] in mirror.allowsDeletion },
            garbage: GarbageWorker(
                consensus: consensus, witnesses: services.witnesses, mirror: mirror,
                pool: dependencies.pool, clocks: dependencies.clocks,
                logger: dependencies.logger,
                graceMilliseconds: configuration.settings.milliseconds(.data.garbageGrace)),
            history: HistoryWorker(
                context, report: services.history,
                graceMilliseconds: configuration.settings.milliseconds(.data.garbageGrace)),
            repairs: RepairWorker(
                consensus: consensus, mirror: mirror, backlog: backlog, pool: dependencies.pool,
                clocks: dependencies.clocks, logger: dependencies.logger,
                down: { [status = services.repairStatus] in status.downNodes }),
            fences: BucketFenceWorker(
                consensus: consensus,
                client: LeaderClient(
                    pool: dependencies.pool, clocks: dependencies.clocks, coordinators: coordinators
                ),
                clocks: dependencies.clocks, logger: dependencies.logger),
            uploads: StaleUploadWorker(
                consensus: consensus, witnesses: services.witnesses, clocks: dependencies.clocks,
                logger: dependencies.logger,
                expiryMilliseconds: configuration.settings.milliseconds(.data.staleUploadsExpiry),
                sweepAgeMilliseconds: configuration.settings.milliseconds(.data.sweepAge)),
            usage: UsageWorker(
                consensus: consensus, clocks: dependencies.clocks, logger: dependencies.logger),
            clocks: paced, logger: dependencies.logger)
    }

    /// The loop that detects failed nodes, initializes a new cluster and sets the polling pace.
    private func tick() async throws {
        var pace = Pace(now: dependencies.clocks.monotonic)
        while !Task.isCancelled {
            if paced.mode == .idle {
                try await dependencies.clocks.tick(every: Self.idleTickPause)
            } else {
                try await paced.tick(every: Self.tickPause)
            }
            await nodeController.tick()
            await initialize()
            await adjust(&pace)
        }
    }

    private func adjust(_ pace: inout Pace) async {
        let isQuiescent = await isQuiescent
        let state = mirror.state
        let isSoleFounder = proposal.members.map(\.node) == [configuration.me.node]
        let mode = pace.mode(
            isAlone: configuration.isAllInOne
                && (state.cluster == nil ? isSoleFounder : state.isOneProcess),
            hasMap: state.partitions.first?.nodes.isEmpty == false,
            isQuiescent: isQuiescent, changeCount: leadership.changeCount &+ changed.generation,
            now: dependencies.clocks.monotonic)
        if mode == .idle, paced.mode != .idle { dependencies.onIdle() }
        paced.update(mode)
    }

    /// Whether the cluster is healthy and no partition is moving, so that polling may slow down.
    /// `context.follower` has the state received from the system range's leader, and a default
    /// `.healthy` means that a local replica has no known problem.
    private var isQuiescent: Bool {
        get async {
            guard context.follower.isFresh, context.follower.state.areAllMembersUp,
                consensus.ranges.allSatisfy({ context.consensus.health(of: $0) == .healthy })
            else { return false }
            guard consensus.isLeader(.system) else { return true }
            // A heartbeat counts as late well before its node becomes suspect, so that the idle
            // pace does not delay failure detection.
            return await !nodeController.hasLateHeartbeat
                && !backlog.isMoving.load(ordering: .relaxed)
        }
    }

    /// On the first leader of a new cluster, writes the formation proposal's settings, ranges and
    /// founders to the catalogue. The catalogue rejects a second initialization.
    private func initialize() async {
        guard consensus.isLeader(.system), mirror.state.cluster == nil else { return }
        let count = UInt64(proposal.settings.rangeCount)
        let width = UInt64.max / count
        let result = await SystemProposal.propose(
            consensus, dependencies.clocks, dependencies.logger
        ) { command in
            command.initialize.cluster = proposal.cluster.data
            command.initialize.name = proposal.settings.clusterName
            command.initialize.settings = proposal.message.settings
            command.initialize.ranges = (0..<count).map { number in
                .with {
                    $0.range = UInt32(number + 1)
                    $0.startBucket = number * width
                }
            }
            command.initialize.coordinators = proposal.members.map { member in
                .with {
                    $0.id = member.node.data
                    $0.name = member.label
                    $0.role = .coordinator
                    $0.address = member.address
                    $0.zone = member.zone
                    $0.membership = .member
                    $0.joinedMs = command.timeMs
                }
            }
        }
        if result?.failure == ProtoCatalogueFailure.none {
            dependencies.logger.notice(
                "cluster initialized", metadata: ["cluster": "\(proposal.cluster)"])
        }
    }
}

/// Passes apply and leadership events from the Raft host to `MirrorController`, which refreshes
/// this node's in-memory copy of the system range. Events are coalesced: one wake-up covers
/// everything that has happened since the last.
final class LeadershipRelay: ConsensusObserver {
    private struct Pending {
        /// Initially `true`, so that the system range is read once at startup.
        var isApplied = true
        var ledTerm: UInt64?
        var takeCount: UInt64 = 0
    }

    /// One element stands for any number of events.
    let wakeUps: AsyncStream<Void>
    private let continuation: AsyncStream<Void>.Continuation
    private let pending = Mutex(Pending())
    private let changeCounter = Atomic<UInt64>(0)
    /// Called when ``changeCount`` has risen.
    let onChange = Hook<Void>()

    init() {
        (wakeUps, continuation) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
        continuation.yield()
    }

    /// For stall detection: changes whenever events are taken, and is `nil` while none are pending.
    var progress: UInt64? {
        pending.withLock { $0.isApplied || $0.ledTerm != nil ? $0.takeCount : nil }
    }

    /// Returns and clears the pending events: whether the system range has applied entries, and the
    /// term in which this node has become its leader, if it has.
    func take() -> (isApplied: Bool, ledTerm: UInt64?) {
        pending.withLock { pending in
            defer {
                pending = Pending(isApplied: false, ledTerm: nil, takeCount: pending.takeCount + 1)
            }
            return (pending.isApplied, pending.ledTerm)
        }
    }

    /// Rises whenever any range applies entries, or this node gains or loses a leadership.
    var changeCount: UInt64 { changeCounter.load(ordering: .relaxed) }

    private func noteChange() {
        changeCounter.wrappingAdd(1, ordering: .relaxed)
        onChange.callback?(())
    }

    func applied(_ range: RangeID, index: UInt64) {
        noteChange()
        if range == .system { requestRefresh() }
    }

    /// Requests another read of the system range, as if it had applied more entries.
    func requestRefresh() {
        pending.withLock { $0.isApplied = true }
        continuation.yield()
    }

    func leadershipChanged(_ range: RangeID, isLeader: Bool, term: UInt64) {
        noteChange()
        guard range == .system else { return }
        pending.withLock { $0.ledTerm = isLeader ? term : nil }
        continuation.yield()
    }
}
