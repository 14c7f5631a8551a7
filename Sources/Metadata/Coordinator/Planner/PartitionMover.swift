import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Placement
import Wire

/// Moves partitions between storage nodes, for repair and rebalancing. It runs on the system
/// range's leader, proposes the map changes that ``PartitionPlanner`` chooses, and tells each
/// destination node to *pull* (copy) its partition from the current replica nodes.
///
/// Each round commits the moves whose pulls have succeeded and begins others in their place. Pulls
/// run concurrently with the rounds (``PullQueue``), so that the repair of a lost node does not
/// wait for moves already in progress. All essential state is in the cluster map: after a crash at
/// any point the next leader continues the moves, and repeating a pull is harmless.
struct PartitionMover: Sendable {
    let consensus: any Consensus
    /// This node's in-memory copy of the system range, which holds the cluster map.
    let mirror: SystemMirror
    let nodes: NodeController
    /// Where the unreachable nodes and the outstanding moves are published, for the status.
    let blockers: MoveBlockers
    let backlog: RepairBacklog
    let pool: WirePool
    let clocks: any Clocks
    let logger: Logger
    /// The cluster was formed by one process with all roles, which expects no other storage node.
    let isStandalone: Bool
    /// Whether storage nodes in this process (one per disk) are still starting. The first
    /// assignment of partitions waits for them.
    let areDisksStarting: @Sendable () -> Bool

    /// How long the set of storage nodes must stay the same before the first assignment. Machines
    /// with many disks start further apart, and a late one would cause many moves.
    static func settleMilliseconds(nodeCount: Int) -> UInt64 {
        UInt64(min(max(1_000, 100 * nodeCount), 10_000))
    }
    static let pause = Duration.milliseconds(250)
    /// The pause after a round that ended with more steps to take.
    static let busyPause = Duration.milliseconds(10)
    /// The most steps in one round: one commits moves, one begins others, and one queues their
    /// pulls.
    private static let stepsMax = 3

    private enum Event: Sendable {
        /// It is time for the next round.
        case due
        case ended(PartitionPlanner.Pull, PullQueue.Outcome)
    }

    /// The state that is carried from one round to the next.
    private struct RoundState {
        /// The storage nodes that are up, and when that set last changed.
        var storage: Set<NodeID> = []
        var changedAt: MonotonicTime
        /// The last sample of disk usage. It is refreshed only periodically, since usage changes
        /// with every heartbeat and computing a layout is costly.
        var disks: [NodeID: DiskUse] = [:]
        var disksSampledAt: UInt64?
        /// When the last warning about failing moves was logged.
        var warnedAt: UInt64?
        /// The last inputs for which the map needed no change.
        var planned: PlanInputs?
        /// The target nodes of each partition, from the last layout.
        var target: [[NodeID]] = []
        /// The last inputs for which, in addition, no partition was moving.
        var idle: PlanInputs?
    }

    /// The inputs of planning. Equal inputs give the same plan, so they are compared to skip work.
    private struct PlanInputs: Equatable {
        let revision: UInt64
        let up: Set<NodeID>
        /// Storage nodes without a recent heartbeat. A new leader counts a node as neither up nor
        /// down at first.
        let down: Set<NodeID>
        /// The nodes that get no partitions for now, because they were full or unreachable.
        let full: Set<NodeID>
        let disks: [NodeID: DiskUse]
        let failures: MoveFailures
        /// Whether the storage nodes have finished starting, so that the first assignment may be
        /// made.
        let isSettled: Bool
    }

    /// Runs until cancelled.
    func run() async throws {
        try await withThrowingTaskGroup(of: Event.self) { group in
            var roundState = RoundState(changedAt: clocks.monotonic)
            var queue = PullQueue()
            group.addTask { .due }
            for try await event in group {
                switch event {
                case .due:
                    let isBusy = await advance(&roundState, &queue)
                    group.addTask {
                        try await clocks.tick(every: isBusy ? Self.busyPause : Self.pause)
                        return .due
                    }
                case .ended(let pull, let outcome):
                    ended(pull, outcome, &queue)
                    // Do not wait for the next tick: small partitions are copied in far less time.
                    if outcome == .done, queue.isDrained { _ = await advance(&roundState, &queue) }
                }
                while let pull = queue.next(now: clocks.monotonic.milliseconds) {
                    group.addTask { .ended(pull, await perform(pull)) }
                }
            }
        }
    }

    /// Runs one round, and returns whether another step is due at once.
    private func advance(_ roundState: inout RoundState, _ queue: inout PullQueue) async -> Bool {
        let start: UInt64 = clocks.monotonic.milliseconds
        if consensus.isLeader(.system), queue.defersPlanning(now: start) { return false }
        for _ in 0..<Self.stepsMax {
            guard await plan(&roundState, &queue, since: start) else { return false }
        }
        return true
    }

    private func ended(
        _ pull: PartitionPlanner.Pull, _ outcome: PullQueue.Outcome, _ queue: inout PullQueue
    ) {
        let now = clocks.monotonic.milliseconds
        if outcome == .full, !queue.excludedNodes(now: now).contains(pull.destination) {
            logger.warning(
                """
                storage node accepts no more partitions: its disk is full or has failed. They go \
                to other nodes; if those have no free space either, add nodes
                """, metadata: ["node": "\(pull.destination)"])
        }
        if outcome != .done, outcome != .incomplete {
            logger.debug(
                "a partition could not be copied yet",
                metadata: [
                    "partition": "\(pull.partition)", "to": "\(pull.destination)",
                    "outcome": "\(outcome)",
                ])
        }
        queue.ended(pull, outcome, now: now)
    }

    /// Publishes the unreachable nodes that block moves, and logs each one once.
    private func report(_ unreachable: Set<NodeID>, _ state: ClusterState) {
        for node in blockers.update(unreachable).sorted() {
            logger.warning(
                "cannot move partitions to or from a node: \(MoveBlockers.text)",
                metadata: ["node": "\(state.nodes[node]?.name ?? "") \(node)"])
        }
    }

    /// Proposes the next change of the map or, if there is none, queues the pulls that are needed.
    ///
    /// - Parameter start: When the first step of this round began.
    /// - Returns: Whether a change was committed, so that the next step is due.
    private func plan(
        _ roundState: inout RoundState, _ queue: inout PullQueue, since start: UInt64
    ) async -> Bool {
        let now = clocks.monotonic.milliseconds
        guard consensus.isLeader(.system) else {
            roundState.planned = nil
            roundState.idle = nil
            roundState.disksSampledAt = nil
            roundState.target = []
            backlog.moves = nil
            queue.stop()
            return false
        }
        guard let entries = await nodes.currentEntries else { return false }
        let state = mirror.localState
        let storage = state.nodes(of: .storage)
        report(queue.unreachable(now: now), state)
        queue.setLostNodes(
            Set(storage.filter { $0.membership == .lost || $0.membership == .left }.map(\.id)))
        let inputs = planInputs(from: entries, state, storage, &roundState, queue, now: now)
        if inputs.isSettled, haveAllReported(storage, entries),
            let command = InitialErasurePlan.command(state, up: inputs.up, now: clocks.wall)
        {
            return await propose(command)
        }
        // The plan depends only on these inputs, so there is nothing to do until they change.
        if inputs == roundState.idle { return false }
        let planner = PartitionPlanner(
            state: state, up: inputs.up, full: inputs.full, disks: inputs.disks,
            failures: inputs.failures)
        if let commit = planner.commit(done: queue.done, incomplete: queue.incomplete) {
            guard await propose(commit) else { return false }
            let incomplete = Set(queue.incomplete.map { UInt32($0.partition.rawValue) })
            if commit.isIncomplete {
                backlog.noteIncompleteMoves(incomplete.intersection(commit.commit).count)
            }
            return true
        }
        // Computing the layout is costly, so do it only if the inputs have changed. A new leader
        // first waits for every storage node's heartbeat: with the usage of only some disks, it
        // would undo the previous leader's rebalancing.
        if inputs != roundState.planned, haveAllReported(storage, entries) {
            let (change, target) = planner.plan(isSettled: inputs.isSettled)
            roundState.target = target
            if let change {
                guard await propose(change.command) else { return false }
                deferMoves(change.deferred, &roundState, &queue, now: now)
                return true
            }
            roundState.planned = inputs
        }
        let pulls = planner.pulls
        backlog.isMoving.store(planner.movingCount > 0, ordering: .relaxed)
        queue.plan(pulls, for: planner.pullIDs, up: inputs.up, now: now)
        queue.notePlanning(from: start, to: clocks.monotonic.milliseconds)
        if roundState.planned == inputs {
            publish(state, inputs, roundState.target, queue, now: now)
        }
        if pulls.isEmpty, planner.movingCount == 0, roundState.planned == inputs {
            roundState.idle = inputs
        }
        return false
    }

    private func publish(
        _ state: ClusterState, _ inputs: PlanInputs, _ target: [[NodeID]], _ queue: PullQueue,
        now: UInt64
    ) {
        var moves = ProtoMoveStatus(
            state, target: target, down: inputs.down, full: inputs.full, done: queue.done)
        moves.unreachable = queue.unreachable(now: now).sorted().map(\.data)
        moves.failure = inputs.failures.failing.min().flatMap(queue.reason) ?? ""
        backlog.moves = moves
    }

    private func deferMoves(
        _ partitions: [PartitionID], _ roundState: inout RoundState, _ queue: inout PullQueue,
        now: UInt64
    ) {
        guard let example = partitions.first else { return }
        if roundState.warnedAt.map({ now - $0 >= CoordinatorLimits.failingMilliseconds }) ?? true {
            roundState.warnedAt = now
            logger.warning(
                """
                partition moves keep failing: they are deferred behind other moves and retried \
                later
                """,
                metadata: [
                    "count": "\(partitions.count)", "example": "\(example)",
                    "reason": "\(queue.reason(of: example) ?? "")",
                ])
        }
        queue.deferMoves(partitions, now: now)
    }

    private func planInputs(
        from entries: [NodeID: Liveness.Entry], _ state: ClusterState,
        _ storage: [ClusterState.Node], _ roundState: inout RoundState, _ queue: PullQueue,
        now: UInt64
    ) -> PlanInputs {
        let up = Set(entries.filter { $0.value.state == .up && $0.value.isReported }.keys)
        let present = up.intersection(storage.map(\.id))
        if present != roundState.storage {
            roundState.storage = present
            roundState.changedAt = MonotonicTime(milliseconds: now)
            roundState.disksSampledAt = nil
        }
        if roundState.disksSampledAt.map({ now - $0 >= CoordinatorLimits.diskSampleMilliseconds })
            ?? true
        {
            roundState.disksSampledAt = now
            roundState.disks = Dictionary(
                uniqueKeysWithValues: storage.compactMap { node in
                    guard let entry = entries[node.id], entry.isReported else { return nil }
                    return (node.id, DiskUse(entry.report))
                })
        }
        // A standalone node need not wait for more storage nodes, but it skips that wait only once
        // the key ring (the cluster's encryption keys) exists: the gateway reports ready as soon as
        // there is a map. The ring in turn is created only after the feature version is raised.
        let isComplete = isStandalone && state.keyRing.hasCurrent
        return PlanInputs(
            revision: state.revision, up: up,
            down: Set(storage.map(\.id).filter { entries[$0]?.state != .up }),
            full: queue.excludedNodes(now: now), disks: roundState.disks,
            failures: queue.failures(now: now),
            isSettled: !areDisksStarting()
                && (isComplete
                    || now - roundState.changedAt.milliseconds
                        >= Self.settleMilliseconds(nodeCount: storage.count))
        )
    }

    /// Whether every storage node has sent this leader a heartbeat or has timed out.
    private func haveAllReported(
        _ storage: [ClusterState.Node], _ entries: [NodeID: Liveness.Entry]
    ) -> Bool {
        storage.filter(\.isMember).allSatisfy { node in
            entries[node.id].map { $0.isReported || $0.state != .up } ?? false
        }
    }

    private func perform(_ pull: PartitionPlanner.Pull) async -> PullQueue.Outcome {
        let request = ProtoPullPartitionRequest.with {
            $0.partition = UInt32(pull.partition.rawValue)
            $0.epoch = pull.epoch.rawValue
            $0.sources = pull.sources.map(\.data)
        }
        do {
            let reply = try await pool.call(
                .partitionPull, to: pull.destination, request,
                deadline: pool.now + CoordinatorLimits.pullDeadline,
                as: ProtoPullPartitionReply.self)
            if reply.status == .full || reply.status == .diskFailed { return .full }
            guard reply.status == .done, reply.unreachable.isEmpty else {
                let unresponsive = reply.unreachable.compactMap { NodeID(bytes: $0) }
                let text =
                    unresponsive.isEmpty
                    ? "\(pull.destination) returned an error (\(reply.status.summary(reply.detail)))"
                    : "\(pull.destination) cannot reach \(unresponsive.map { "\($0)" }.joined(separator: ", "))"
                return .failed(PullFailures.Reason(unresponsive: unresponsive, text: text))
            }
            if reply.failed.isEmpty { return .done }
            // No living replica node has a good copy, so waiting would not help. The old replica
            // nodes keep their copies of these chunks: they delete one only after all new replica
            // nodes have read the chunk.
            logger.error(
                """
                chunks of a partition have no readable copy left: its move is committed without \
                them. Run `dstnode fsck` to list the damaged objects
                """,
                metadata: [
                    "partition": "\(pull.partition)",
                    "count": "\(reply.failedCount)",
                    "chunks": "\(reply.failed.compactMap { ChunkID(bytes: $0) })",
                ])
            return .incomplete
        } catch {
            return .failed(
                PullFailures.Reason(
                    unresponsive: Self.isUnreachable(error) ? [pull.destination] : [],
                    text: "\(pull.destination): \(error)"))
        }
    }

    /// Whether the error counts as a failure to reach the node.
    private static func isUnreachable(_ error: any Error) -> Bool {
        switch error as? WireError {
        case .unreachable, .connectionLost, .deadlinePassed, .refused, .superseded: true
        case .remote, .cancelled, .overloaded, .malformedReply, nil: false
        }
    }

    private func propose(_ command: ProtoSetErasureCoding) async -> Bool {
        let result = await SystemProposal.propose(consensus, clocks, logger) {
            $0.setErasureCoding = command
        }
        guard let result, result.failure == .none else { return false }
        await mirror.waitFor(revision: result.revision)
        logger.notice(
            "ERASURE_CODING applied",
            metadata: [
                "profile": "\(mirror.localState.erasureProfile?.description ?? "off")",
                "final": "\(mirror.localState.isErasureFixed)",
            ])
        return true
    }

    /// Proposes a change of the map and waits until the mirror has it, so that the next plan builds
    /// on it.
    ///
    /// - Returns: Whether the map was changed.
    private func propose(_ change: ProtoChangePartitions) async -> Bool {
        let result = await SystemProposal.propose(consensus, clocks, logger) {
            $0.changePartitions = change
        }
        guard let result else { return false }
        guard result.failure == .none else {
            logger.debug(
                "the map changed meanwhile",
                metadata: ["failure": "\(result.failure)", "detail": "\(result.detail)"])
            return false
        }
        logger.info(
            "cluster map changed",
            metadata: [
                "epoch": "\(result.epoch)", "assigned": "\(change.assign.count)",
                "begun": "\(change.begin.count)", "committed": "\(change.commit.count)",
                "cancelled": "\(change.cancel.count)",
            ])
        await mirror.waitFor(revision: result.revision)
        return true
    }
}
