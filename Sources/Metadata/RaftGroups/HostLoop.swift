import Catalogue
import Core
import Logging
import Messages
import NIOCore
import Raft
import RaftLog

/// Runs all Raft groups of one coordinator for ``RaftHost``. Confined to one event loop, it never
/// blocks. A *turn* feeds queued events to the groups and then starts the I/O that they request.
///
/// ```
///  any thread ──▶ inbox ──▶ drain: deliver the events, then one turn per group
///                             │ one batch of log requests ──▶ log thread: append all, sync once
///                             │ one batch of messages per peer ──▶ transport
///                             │ committed entries ──▶ the group's apply thread ──▶ responses
///                             └ queries ──▶ reader threads ──▶ responses
/// ```
final class HostLoop {
    let me: NodeID
    private let eventLoop: any EventLoop
    private let inbox: HostInbox
    private let log: LogLane
    private let diskSpace: HostDiskSpace
    private let readers: ReaderPool
    private let transport: any RaftTransport
    private let clocks: any Clocks
    private let observer: any ConsensusObserver
    private let logger: Logger
    private let snapshots: AsyncStream<SnapshotJob>.Continuation
    /// Makes ``RaftHost/run()`` throw, which stops the process.
    private let fail: @Sendable (RaftHostError) -> Void
    private let counters: HostCounters
    private(set) var groups: [GroupRunner]
    private var groupSlots: [RangeID: Int] = [:]

    private var ticks: NIOScheduledCallback?
    private var tickCount: UInt64 = 0
    private let tickMilliseconds: UInt64
    private let maintenanceTicks: UInt64
    private let isBalancing: Bool
    /// See ``RaftHost/Configuration`` for this and `slowsDownAlone`.
    private let hasSmallReserve: Bool
    private let slowsDownAlone: Bool
    /// The number of ticks that the pending timer covers; more than 1 while idle.
    private var tickStride: UInt64 = 1
    private var freeSpaceDueAt: UInt64 = 0
    private var lastTick: MonotonicTime
    private var isEnded = false
    /// The group whose entries keep the oldest segment of a long or full log from being deleted.
    private var pinningRange: RangeID?
    /// The log's segment count at its last report.
    private var segmentCount = 0
    private var isLowOnSpace = false
    private var fullDiskWait = FullDiskWait()
    private var slowLog = SlowLog()
    private var lag = TimerLag()
    private var balancingResumesAt: UInt64 = 0
    /// When the groups last submitted a request to the log.
    private var writtenAt: MonotonicTime
    private var heldReplies = HeldReplies()

    struct Dependencies {
        var eventLoop: any EventLoop
        var inbox: HostInbox
        var log: LogLane
        var diskSpace: HostDiskSpace
        var readers: ReaderPool
        var transport: any RaftTransport
        var clocks: any Clocks
        var observer: any ConsensusObserver
        var logger: Logger
        var snapshots: AsyncStream<SnapshotJob>.Continuation
        var counters: HostCounters
        var fail: @Sendable (RaftHostError) -> Void
    }

    init(
        me: NodeID, groups: [GroupRunner], tickMilliseconds: UInt64,
        maintenanceMilliseconds: UInt64, isBalancing: Bool, hasSmallReserve: Bool,
        slowsDownAlone: Bool, in dependencies: Dependencies
    ) {
        self.me = me
        self.isBalancing = isBalancing
        self.hasSmallReserve = hasSmallReserve
        self.slowsDownAlone = slowsDownAlone
        self.maintenanceTicks = max(1, maintenanceMilliseconds / tickMilliseconds)
        self.groups = groups
        self.tickMilliseconds = tickMilliseconds
        eventLoop = dependencies.eventLoop
        inbox = dependencies.inbox
        log = dependencies.log
        diskSpace = dependencies.diskSpace
        readers = dependencies.readers
        transport = dependencies.transport
        clocks = dependencies.clocks
        observer = dependencies.observer
        logger = dependencies.logger
        snapshots = dependencies.snapshots
        counters = dependencies.counters
        fail = dependencies.fail
        lastTick = dependencies.clocks.monotonic
        writtenAt = lastTick
        for (slot, group) in groups.enumerated() { groupSlots[group.range] = slot }
    }

    func group(_ range: RangeID) -> GroupRunner? { groupSlots[range].map { groups[$0] } }

    // MARK: Lifecycle

    func start(_ box: NIOLoopBoundBox<HostLoop?>) {
        eventLoop.preconditionInEventLoop()
        schedule(Ticker(box: box))
        drain()
    }

    private struct Ticker: NIOScheduledCallbackHandler, Sendable {
        let box: NIOLoopBoundBox<HostLoop?>

        func handleScheduledCallback(eventLoop: some EventLoop) {
            guard let loop = box.value else { return }
            loop.tick()
            if !loop.isEnded { loop.schedule(self) }
        }
    }

    /// Whether this node leads every group as its only member, so needs no heartbeats or elections.
    private var leadsAlone: Bool {
        groups.allSatisfy { group in
            group.withNode {
                $0.isLeader && $0.membership.voters.count + $0.membership.learners.count == 1
            }
        }
    }

    /// Nothing was written since the last tick, and no heartbeat or election is due at the next.
    private var maySkipTick: Bool {
        let next = MonotonicTime(milliseconds: lastTick.milliseconds + tickMilliseconds * 3 / 2)
        return !fullDiskWait.isWaiting
            && lastTick.milliseconds > writtenAt.milliseconds + tickMilliseconds
            && groups.allSatisfy { group in
                group.withNode {
                    !$0.isTickDue(now: next) && $0.appliedIndex == $0.lastPosition.index
                }
            }
    }

    private func schedule(_ ticker: Ticker) {
        let untilMaintenance = maintenanceTicks - tickCount % maintenanceTicks
        let isSlow = slowsDownAlone && !fullDiskWait.isWaiting && leadsAlone
        tickStride =
            isSlow ? min(RaftHostLimits.soleMemberTicks, untilMaintenance) : maySkipTick ? 2 : 1
        let deadline = eventLoop.now + .milliseconds(Int64(tickMilliseconds * tickStride))
        do {
            ticks = try eventLoop.scheduleCallback(at: deadline, handler: ticker)
        } catch {
            stop(.stopped("the event loop has shut down: \(error)"))
        }
    }

    /// Completes all outstanding requests and stops the loop permanently.
    func end() {
        eventLoop.preconditionInEventLoop()
        guard !isEnded else { return }
        isEnded = true
        ticks?.cancel()
        var effects = HostEffects()
        effects.refuse(inbox.close())
        for group in groups { group.failAll(&effects) }
        for response in effects.responses { response.done(response.outcome) }
        snapshots.finish()
    }

    private func tick() {
        guard !isEnded else { return }
        let now = clocks.monotonic
        var effects = HostEffects()
        tickGroups(now: now)
        for group in groups { group.releaseProposals() }
        tickCount += tickStride
        let deadline = eventLoop.now
        for group in groups { group.expire(now: deadline, &effects) }
        for group in groups { group.applyBacklog() }
        if tickCount % maintenanceTicks < tickStride { maintain(now: now) }
        guard !isEnded else {
            for response in effects.responses { response.done(response.outcome) }
            return
        }
        if fullDiskWait.isWaiting { waitForDiskSpace(now: now) }
        checkLogSpeed(now: now)
        turn(now: now, isTick: true, &effects)
    }

    /// Whether a pending log write shows that `count` syncs would exceed an election timeout.
    ///
    /// An election needs a sync on the candidate and then one on a voter. A transfer leaves the
    /// group without a leader for that long, which stops reads too.
    func isLogTooSlow(forSyncs count: UInt64, now: MonotonicTime) -> Bool {
        groups.contains { group in
            group.withNode { node in
                guard let since = node.oldestPendingWriteAt else { return false }
                let limit = node.configuration.electionTimeoutMilliseconds / count
                return now.milliseconds >= since + limit
            }
        }
    }

    private var oldestPendingWriteAt: UInt64? {
        groups.lazy.compactMap { $0.withNode { $0.oldestPendingWriteAt } }.min()
    }

    /// Pauses balancing while log syncs are slow, and transfers leadership if ``SlowLog`` says so.
    private func checkLogSpeed(now: MonotonicTime) {
        let since: UInt64? = oldestPendingWriteAt
        log.syncTime.withLock { $0.setOldestPendingWrite(at: since) }
        if log.syncTime.withLock({ $0.isSlow }) || isLogTooSlow(forSyncs: 2, now: now) {
            balancingResumesAt = now.milliseconds + SlowLog.balancingPauseMilliseconds
        }
        var isBehind = false
        for group in groups {
            let (isLagging, durable, commit) = group.withNode {
                ($0.isDiskLagging(now: now), $0.durableIndex, $0.commitIndex)
            }
            if isLagging, durable < group.previousTickCommit { isBehind = true }
            group.previousTickCommit = commit
        }
        guard slowLog.tick(isBehind: isBehind),
            groups.count(where: { $0.transferOffSlowDisk(now: now) }) > 0
        else { return }
        log.slowUntil.store(
            now.milliseconds + SlowLog.statusMessageMilliseconds, ordering: .relaxed)
        logger.warning("the disk of the Raft log is slow: transferring leadership")
    }

    private func tickGroups(now: MonotonicTime) {
        lag.record(
            due: lastTick.milliseconds + tickMilliseconds * tickStride, now: now.milliseconds)
        lastTick = now
        // All groups send heartbeats when the first is due, so they share one message per peer.
        let isHeartbeatDue = groups.contains {
            $0.withNode { $0.isLeader && $0.isTickDue(now: now) }
        }
        for group in groups {
            let isDue = group.withNode { $0.isTickDue(now: now) || isHeartbeatDue && $0.isLeader }
            guard isDue else { continue }
            group.node.tick(now: now, lagMilliseconds: lag.milliseconds)
            group.node.announceCommit()
            group.isDirty = true
        }
    }

    private func measureFreeSpace(now: MonotonicTime) {
        freeSpaceDueAt = now.milliseconds + RaftHostLimits.freeSpaceMilliseconds
        _ = readers.offer { [diskSpace, counters] in counters.set(diskSpace.reading) }
    }

    /// Periodic work, about once a second: free space, missing files, checkpoints and balancing.
    func maintain(now: MonotonicTime) {
        measureFreeSpace(now: now)
        _ = readers.offer { [inbox, handles = groups.map(\.handle)] in
            for handle in handles where !handle.lane.health.isSuspended {
                do throws(CatalogueError) { try handle.store.checkFileExists() } catch {
                    inbox.report(error, of: handle.range)
                }
            }
        }
        for group in groups {
            if let damage = group.unrepairedDamage(now: now) {
                return stop(.damaged(group.range, damage))
            }
            group.checkpointIfDue(isPinning: pinningRange == group.range, now: now)
            group.sampleProgress()
            if isBalancing, now.milliseconds >= balancingResumesAt,
                let node = group.balanceIfDue(now: now)
            {
                logger.info(
                    "transferring leadership to balance load",
                    metadata: ["group": "\(group.range)", "to": "\(node)"])
            }
        }
    }

    // MARK: Events

    /// Takes all queued events, then gives each affected group one turn.
    func drain() {
        eventLoop.preconditionInEventLoop()
        let events = inbox.take()
        guard !isEnded else { return }
        let now = clocks.monotonic
        // After a long pause, as of a suspended machine, advance the groups' time first. Otherwise
        // old messages would be evaluated against a stale clock.
        if now.milliseconds >= lastTick.milliseconds + tickMilliseconds * 4 {
            tickGroups(now: now)
        }
        var effects = HostEffects()
        for (number, event) in events.enumerated() {
            receive(event, now: now, &effects)
            guard isEnded else { continue }
            // The host has stopped. The rest of this batch still needs responses.
            effects.refuse(events[(number + 1)...])
            for response in effects.responses { response.done(response.outcome) }
            return
        }
        turn(now: now, &effects)
    }

    private func receive(_ event: HostEvent, now: MonotonicTime, _ effects: inout HostEffects) {
        switch event {
        case .propose(let request):
            guard let group = group(request.range) else {
                return effects.respond(request, .noSuchRange)
            }
            // An expired proposal has not entered the log, so the outcome is a definite refusal.
            guard request.deadline > eventLoop.now else {
                return effects.respond(request, .overloaded)
            }
            group.proposals.append(request)
            group.isDirty = true
        case .query(let request):
            guard let group = group(request.range) else {
                return effects.respond(request, .noSuchRange)
            }
            group.queries.append(request)
            group.isDirty = true
        case .messages(let messages):
            for message in messages {
                guard let group = group(message.range) else { continue }
                // Decline a leadership transfer if the log is too slow to complete an election.
                if case .timeoutNow = message.message.kind, isLogTooSlow(forSyncs: 1, now: now) {
                    continue
                }
                group.node.step(message.message, now: now)
                group.isDirty = true
                if let index = group.node.missingAckedIndex {
                    let last = group.node.lastPosition.index
                    let what = "ends at \(last), and this node has acknowledged \(index)"
                    return stop(.logRolledBack(group.range, what))
                }
                if group.node.diverged != nil { return stop(.aheadOfLeader(group.range)) }
            }
        case .log(let report): receive(report, now: now, &effects)
        case .applied(let range, let report):
            group(range)?.receive(
                report, isPinning: pinningRange == range, isLowOnSpace: lacksSpaceForSnapshots,
                now: now,
                &effects)
        case .snapshotReceived(let snapshot):
            group(snapshot.range)?.receive(snapshot, now: now)
            if group(snapshot.range)?.node.diverged != nil { stop(.aheadOfLeader(snapshot.range)) }
        case .snapshotSent(let range, let node, let mark, let isDelivered):
            group(range)?.snapshotSent(to: node, mark: mark, isDelivered: isDelivered, now: now)
        case .damaged(let range, let error): receive(error, of: range, now: now)
        case .control(_, let body): body(self)
        case .failed(let error): stop(error)
        }
    }

    private func receive(
        _ report: LogLane.Report, now: MonotonicTime, _ effects: inout HostEffects
    ) {
        if report.isFull, !fullDiskWait.isWaiting {
            logger.error("the disk of the Raft log is full")
        }
        fullDiskWait.record(report, now: now)
        // Up to three segments are normal. Only a longer or full log forces compaction.
        let isPinning = report.isFull || report.metrics.segmentCount > 3
        pinningRange = isPinning ? report.pin?.range : nil
        if hasSmallReserve {
            if now.milliseconds >= freeSpaceDueAt { measureFreeSpace(now: now) }
            // Small segments fill faster than maintenance releases them, one group at a time.
            if report.metrics.segmentCount > segmentCount {
                pinningRange.flatMap(group)?.checkpointIfDue(isPinning: true, now: now)
            }
        }
        segmentCount = report.metrics.segmentCount
        isLowOnSpace = report.isLowOnSpace
        counters.add(report)
        let since: UInt64? = oldestPendingWriteAt
        log.syncTime.withLock {
            $0.setOldestPendingWrite(at: since)
            $0.recordSyncs(total: report.metrics.syncCount, now: now.milliseconds)
        }
        for acknowledgement in report.acknowledgements {
            group(acknowledgement.range)?.persisted(acknowledgement, now: now, &effects)
        }
        for range in report.resets { group(range)?.logWasReset(now: now) }
        for supply in report.supplies { group(supply.range)?.supply(supply, now: now) }
    }

    /// Handles a failed read of the local replica. Replicas are compared in the background, and the
    /// next comparison decides whether this one is rebuilt.
    private func receive(_ error: CatalogueError, of range: RangeID, now: MonotonicTime) {
        guard let group = group(range) else { return }
        let membership = group.node.membership
        let isOnlyVoter = membership.voters == [group.node.id]
        // Nothing can be served without the system range, and it has no other replica. A restart
        // tries to restore the file (see `GroupOpener`).
        if error.isDamage, range == .system, isOnlyVoter, membership.learners.isEmpty {
            return stop(.catalogue(range, error))
        }
        // Without page checksums, a sole voter cannot tell which other reads are correct, so its
        // replica is suspended: it neither applies entries nor serves queries.
        group.handle.lane.updateHealth {
            $0.record(error, suspends: isOnlyVoter && !group.handle.store.hasChecksums)
        }
        group.updateSuspension(now: now)
        let isTransferring = group.suspendedAt == nil && group.transferAway(now: now)
        guard isTransferring || !group.isDamageLogged else { return }
        group.isDamageLogged = true
        logger.error(
            "the local catalogue replica is damaged: check the disk",
            metadata: ["group": "\(range)", "error": "\(error)"])
    }

    /// Whether the log lacks the space to keep entries for followers that receive a snapshot.
    private var lacksSpaceForSnapshots: Bool {
        if isLowOnSpace { return true }
        guard segmentCount > RaftHostLimits.segmentsKeptForSnapshots else { return false }
        let bytes = groups.reduce(0) { $0 + $1.snapshotBytes }
        return segmentCount > diskSpace.segmentsKept(forSnapshotsOf: bytes)
    }

    /// While the log's disk is full: checkpoints all groups to free segments, and retries the log.
    private func waitForDiskSpace(now: MonotonicTime) {
        guard !fullDiskWait.hasTimedOut(now: now) else {
            return stop(.stopped("the disk of the Raft log is full"))
        }
        let every = max(1, RaftHostLimits.fullDiskRetryMilliseconds / tickMilliseconds)
        guard tickCount % every == 0 else { return }
        for group in groups { group.checkpointIfDue(isPinning: true, now: now) }
        log.retry()
    }

    func stop(_ error: RaftHostError) {
        logger.critical("stopping all Raft groups", metadata: ["reason": "\(error)"])
        end()
        fail(error)
    }

    /// Changes a group's membership. The request completes when the change is applied.
    func change(_ change: MembershipChange, _ request: HostRequest) {
        guard let group = group(request.range) else { return request.done(.noSuchRange) }
        group.change(change, request, now: clocks.monotonic)
    }

    // MARK: Turns

    private func turn(now: MonotonicTime, isTick: Bool = false, _ effects: inout HostEffects) {
        for group in groups where group.isDirty { group.turn(now: now, &effects) }
        if !effects.log.isEmpty { writtenAt = now }
        let mayHold =
            now.milliseconds >= writtenAt.milliseconds + HeldReplies.idleAfterMilliseconds
            && groups.contains { $0.withNode { $0.isLeader } }
        effects.messages = heldReplies.pass(effects.messages, mayHold: mayHold, isTick: isTick)
        perform(effects)
    }

    /// The groups' turns have already ended their lease reads where needed (``ReadFence``), so
    /// messages that let another node lead can be sent.
    private func perform(_ effects: HostEffects) {
        if !effects.log.isEmpty { log.submit(effects.log) }
        for (node, messages) in effects.messages { transport.sendInBatches(messages, to: node) }
        if !effects.commitMicroseconds.isEmpty {
            counters.add(commitMicroseconds: effects.commitMicroseconds)
        }
        for read in effects.reads {
            readers.execute(
                read.request.bytes, from: read.handle, deadline: read.request.deadline,
                done: read.request.done)
        }
        for response in effects.responses { response.done(response.outcome) }
        for change in effects.leaderships {
            logger.info(
                change.isLeader ? "leading a group" : "no longer leading a group",
                metadata: ["group": "\(change.range)", "term": "\(change.term)"])
            observer.leadershipChanged(
                change.range, isLeader: change.isLeader, term: change.term)
        }
        for job in effects.snapshots {
            if case .enqueued = snapshots.yield(job) { continue }
            // The queue is full. Report a failed transfer, so that the Raft core tries again.
            inbox.post(
                .snapshotSent(job.range, to: job.node, mark: nil, isDelivered: false))
        }
        for path in effects.filesToDelete { SnapshotFile.remove(path) }
    }
}
