import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Placement
import Wire

/// Carries out what ``PartitionPlanner`` decides, on the system range's leader: proposes the
/// changes of the map and has the new holders pull.
///
/// It looks at the cluster again and again: commits the moves whose pulls have succeeded, begins
/// others in their place, and has the pulls that are needed done meanwhile (``PullQueue``), so that
/// the copies of a lost node do not wait for what moves already. Nothing that matters is remembered
/// outside the map: a crash at any point leaves moves that the next leader goes on with, and
/// pulling twice is harmless.
struct PartitionMover: Sendable {
    let consensus: any Consensus
    let mirror: SystemMirror
    let nodes: NodeKeeper
    let obstacles: MoveObstacles
    let backlog: RepairBacklog
    let pool: WirePool
    let clocks: any Clocks
    let logger: Logger
    /// The cluster was formed by one process with all roles, which expects no other storage node.
    let isStandalone: Bool
    /// Whether disks of this process are still starting.
    let awaitsDisks: @Sendable () -> Bool

    /// How long the set of storage nodes must stay the same before the first assignment.
    static let settleMilliseconds: UInt64 = 1_000
    static let pause = Duration.milliseconds(250)
    /// After a step that succeeded: the next one is due.
    static let busyPause = Duration.milliseconds(10)
    /// Steps without a pause: one commits moves, one begins others, one queues their pulls.
    private static let stepsMax = 3

    private enum Event: Sendable {
        /// It is time to look at the cluster again.
        case due
        case ended(PartitionPlanner.Pull, PullQueue.Outcome)
    }

    /// What there was to see when it was looked at last.
    private struct Memory {
        var storage: Set<NodeID> = []
        var changedAt: MonotonicTime
        /// How full the nodes were when that was looked at: now and then, since it changes with
        /// every heartbeat and laying out is costly.
        var disks: [NodeID: DiskUse] = [:]
        var disksSeenAt: UInt64?
        /// When operators were told last that moves fail.
        var warnedAt: UInt64?
        /// Where the map needed no change.
        var planned: Situation?
        /// Where each partition should be, by the last layout.
        var target: [[NodeID]] = []
        /// Where nothing moved either.
        var idle: Situation?
    }

    private struct Situation: Equatable {
        let revision: UInt64
        let up: Set<NodeID>
        /// Without a recent heartbeat. A new leader counts a node as neither up nor down at first.
        let down: Set<NodeID>
        let full: Set<NodeID>
        let disks: [NodeID: DiskUse]
        let trials: MoveTrials
        let isSettled: Bool
    }

    /// Goes on until cancelled.
    func run() async throws {
        try await withThrowingTaskGroup(of: Event.self) { group in
            var memory = Memory(changedAt: clocks.monotonic)
            var queue = PullQueue()
            group.addTask { .due }
            for try await event in group {
                switch event {
                case .due:
                    let isBusy = await advance(&memory, &queue)
                    group.addTask {
                        try await clocks.tick(every: isBusy ? Self.busyPause : Self.pause)
                        return .due
                    }
                case .ended(let pull, let outcome):
                    ended(pull, outcome, &queue)
                    // Small partitions are copied in much less than a pause.
                    if outcome == .done, queue.isDrained { _ = await advance(&memory, &queue) }
                }
                while let pull = queue.next(now: clocks.monotonic.milliseconds) {
                    group.addTask { .ended(pull, await perform(pull)) }
                }
            }
        }
    }

    /// - Returns: Whether the next step is due.
    private func advance(_ memory: inout Memory, _ queue: inout PullQueue) async -> Bool {
        let start: UInt64 = clocks.monotonic.milliseconds
        if consensus.isLeader(.system), queue.defersPlanning(now: start) { return false }
        for _ in 0..<Self.stepsMax {
            guard await plan(&memory, &queue, since: start) else { return false }
        }
        return true
    }

    private func ended(
        _ pull: PartitionPlanner.Pull, _ outcome: PullQueue.Outcome, _ queue: inout PullQueue
    ) {
        let now = clocks.monotonic.milliseconds
        if outcome == .full, !queue.unable(now: now).contains(pull.taker) {
            logger.warning(
                """
                storage node accepts no more partitions: its disk is full or has failed. They go \
                to other nodes; if those have no free space either, add nodes
                """, metadata: ["node": "\(pull.taker)"])
        }
        if outcome != .done, outcome != .incomplete {
            logger.debug(
                "a partition could not be copied yet",
                metadata: [
                    "partition": "\(pull.partition)", "to": "\(pull.taker)",
                    "outcome": "\(outcome)",
                ])
        }
        queue.ended(pull, outcome, now: now)
    }

    /// Says once of each node that moves wait for it in vain.
    private func report(_ unreachable: Set<NodeID>, _ state: ClusterState) {
        for node in obstacles.update(unreachable).sorted() {
            logger.warning(
                "cannot move partitions to or from a node: \(MoveObstacles.text)",
                metadata: ["node": "\(state.nodes[node]?.label ?? "") \(node)"])
        }
    }

    /// Proposes the next change of the map; where there is none, says which pulls are needed.
    ///
    /// - Parameter start: When the first step of this round began.
    /// - Returns: Whether the map was changed: the next step is due.
    private func plan(
        _ memory: inout Memory, _ queue: inout PullQueue, since start: UInt64
    ) async -> Bool {
        let now = clocks.monotonic.milliseconds
        guard consensus.isLeader(.system) else {
            memory.planned = nil
            memory.idle = nil
            memory.disksSeenAt = nil
            memory.target = []
            backlog.moves = nil
            queue.stop()
            return false
        }
        guard let entries = await nodes.currentEntries else { return false }
        let state = mirror.own
        let storage = state.nodes(of: .storage)
        report(queue.unreachable(now: now), state)
        queue.gaveUp(
            Set(storage.filter { $0.membership == .lost || $0.membership == .left }.map(\.id)))
        let situation = look(at: entries, state, storage, &memory, queue, now: now)
        if situation.isSettled, isHeardOut(storage, entries),
            let command = InitialErasurePlan.command(state, up: situation.up, now: clocks.wall)
        {
            return await propose(command)
        }
        // What is to be done follows from the situation alone: nothing, while it lasts.
        if situation == memory.idle { return false }
        let planner = PartitionPlanner(
            state: state, up: situation.up, full: situation.full, disks: situation.disks,
            trials: situation.trials)
        if let commit = planner.commit(done: queue.done, incomplete: queue.incomplete) {
            guard await propose(commit) else { return false }
            let incomplete = Set(queue.incomplete.map { UInt32($0.partition.rawValue) })
            if commit.isIncomplete {
                backlog.noteIncompleteMoves(incomplete.intersection(commit.commit).count)
            }
            return true
        }
        // Laying out is the costly part: only where something has changed since there was nothing
        // to do. Who leads since a moment ago hears everybody out first: by half of the disks it
        // would undo what the leader before it did.
        if situation != memory.planned, isHeardOut(storage, entries) {
            let (change, target) = planner.plan(isSettled: situation.isSettled)
            memory.target = target
            if let change {
                guard await propose(change.command) else { return false }
                putOff(change.putOff, &memory, &queue, now: now)
                return true
            }
            memory.planned = situation
        }
        let pulls = planner.pulls
        backlog.isMoving.store(planner.movingCount > 0, ordering: .relaxed)
        queue.plan(pulls, for: planner.arrivals, up: situation.up, now: now)
        queue.notePlanning(from: start, to: clocks.monotonic.milliseconds)
        if memory.planned == situation { publish(state, situation, memory.target, queue, now: now) }
        if pulls.isEmpty, planner.movingCount == 0, memory.planned == situation {
            memory.idle = situation
        }
        return false
    }

    private func publish(
        _ state: ClusterState, _ situation: Situation, _ target: [[NodeID]], _ queue: PullQueue,
        now: UInt64
    ) {
        var moves = ProtoMoveStatus(
            state, target: target, down: situation.down, full: situation.full, done: queue.done)
        moves.unreachable = queue.unreachable(now: now).sorted().map(\.data)
        moves.failure = situation.trials.failing.min().flatMap(queue.reason) ?? ""
        backlog.moves = moves
    }

    private func putOff(
        _ partitions: [PartitionID], _ memory: inout Memory, _ queue: inout PullQueue, now: UInt64
    ) {
        guard let example = partitions.first else { return }
        if memory.warnedAt.map({ now - $0 >= CoordinatorLimits.failingMilliseconds }) ?? true {
            memory.warnedAt = now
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
        queue.putOff(partitions, now: now)
    }

    private func look(
        at entries: [NodeID: Liveness.Entry], _ state: ClusterState,
        _ storage: [ClusterState.Node], _ memory: inout Memory, _ queue: PullQueue, now: UInt64
    ) -> Situation {
        let up = Set(entries.filter { $0.value.state == .up && $0.value.isHeard }.keys)
        let present = up.intersection(storage.map(\.id))
        if present != memory.storage {
            memory.storage = present
            memory.changedAt = MonotonicTime(milliseconds: now)
            memory.disksSeenAt = nil
        }
        if memory.disksSeenAt.map({ now - $0 >= CoordinatorLimits.diskLookMilliseconds }) ?? true {
            memory.disksSeenAt = now
            memory.disks = Dictionary(
                uniqueKeysWithValues: storage.compactMap { node in
                    guard let entry = entries[node.id], entry.isHeard else { return nil }
                    return (node.id, DiskUse(entry.report))
                })
        }
        // The first map makes the gateway ready, so it follows the key ring and with that the
        // feature version.
        let isComplete = isStandalone && state.keyRing.hasCurrent
        return Situation(
            revision: state.revision, up: up,
            down: Set(storage.map(\.id).filter { entries[$0]?.state != .up }),
            full: queue.unable(now: now), disks: memory.disks,
            trials: queue.trials(now: now),
            isSettled: !awaitsDisks()
                && (isComplete || now - memory.changedAt.milliseconds >= Self.settleMilliseconds))
    }

    /// Whether every storage node has told this leader how it does, or had the time to.
    private func isHeardOut(
        _ storage: [ClusterState.Node], _ entries: [NodeID: Liveness.Entry]
    ) -> Bool {
        storage.filter(\.isMember).allSatisfy { node in
            entries[node.id].map { $0.isHeard || $0.state != .up } ?? false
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
                .partitionPull, to: pull.taker, request,
                deadline: pool.now + CoordinatorLimits.pullDeadline,
                as: ProtoPullPartitionReply.self)
            if reply.status == .full || reply.status == .diskFailed { return .full }
            guard reply.status == .done, reply.unreachable.isEmpty else {
                let silent = reply.unreachable.compactMap { NodeID(bytes: $0) }
                let text =
                    silent.isEmpty
                    ? "\(pull.taker) returned an error (\(reply.status.summary(reply.detail)))"
                    : "\(pull.taker) cannot reach \(silent.map { "\($0)" }.joined(separator: ", "))"
                return .failed(PullFailures.Reason(silent: silent, text: text))
            }
            if reply.failed.isEmpty { return .done }
            // No living holder has a good copy: waiting would not bring one back. The old holders
            // keep theirs, because a stray goes only when all new holders have read the chunk.
            logger.error(
                """
                chunks of a partition have no readable copy left: its move is committed without \
                them. Run `dstnode fsck` to list the damaged objects
                """,
                metadata: [
                    "partition": "\(pull.partition)",
                    "count": "\(max(UInt64(reply.failed.count), reply.failedCount))",
                    "chunks": "\(reply.failed.compactMap { ChunkID(bytes: $0) })",
                ])
            return .incomplete
        } catch {
            return .failed(
                PullFailures.Reason(
                    silent: Self.isSilence(error) ? [pull.taker] : [],
                    text: "\(pull.taker): \(error)"))
        }
    }

    /// Whether the node itself has not answered.
    private static func isSilence(_ error: any Error) -> Bool {
        switch error as? WireError {
        case .unreachable, .connectionLost, .deadlinePassed, .refused: true
        case .remote, .cancelled, .overloaded, .malformedReply, nil: false
        }
    }

    private func propose(_ command: ProtoSetErasureCoding) async -> Bool {
        let result = await SystemProposal.propose(consensus, clocks, logger) {
            $0.setErasureCoding = command
        }
        guard let result, result.failure == .none else { return false }
        await mirror.reached(revision: result.revision)
        logger.notice(
            "ERASURE_CODING applied",
            metadata: [
                "profile": "\(mirror.own.erasureProfile?.description ?? "off")",
                "final": "\(mirror.own.isErasureFixed)",
            ])
        return true
    }

    /// Waits until the change is seen here, so that the next plan builds on it.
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
        await mirror.reached(revision: result.revision)
        return true
    }
}
