import Core
import Logging
import Messages

/// Drives the comparison of catalogue replicas for the ranges that this node leads, one at a time.
///
/// Each round exchanges the status of the last comparison with the Raft group's members. If a new
/// comparison is due, the members check their own replicas, a `ComparisonPass` compares their
/// digests, and the result is sent to all of them.
struct ComparisonLeader: Sendable {
    private static let tick = Duration.milliseconds(250)
    /// The pause between rounds while all members are verified and no comparison is due.
    private static let idleRoundMilliseconds: UInt64 = 5_000
    /// The pause between rounds at other times.
    private static let activeRoundMilliseconds: UInt64 = 1_000
    /// The leader stops waiting for integrity checks that make no progress for this long.
    private static let checkStallMilliseconds: UInt64 = 600_000

    private let peers: ComparisonPeers
    /// The time between scheduled comparisons (`FSCK_INTERVAL`); `nil` if there are none.
    private let intervalMilliseconds: Int64?
    /// When each range's last round ended, in monotonic milliseconds.
    private var lastRounds: [RangeID: UInt64] = [:]

    private var context: CoordinatorContext { peers.context }

    init(_ peers: ComparisonPeers, intervalMilliseconds: Int64?) {
        self.peers = peers
        self.intervalMilliseconds = intervalMilliseconds
    }

    /// Runs until cancelled.
    mutating func run() async throws {
        while true {
            try await context.clocks.tick(every: Self.tick)
            for range in context.consensus.ranges where isRoundDue(range) {
                try await round(range)
                lastRounds[range] = context.clocks.monotonic.milliseconds
            }
        }
    }

    /// `dstnode fsck` requests a comparison by raising `censusRequest`. That number is used only
    /// while `follower`, this node's view of the system range's leader, is current.
    private func schedule(of range: RangeID) -> ComparisonSchedule? {
        peers.records[range].map {
            ComparisonSchedule(
                last: $0,
                request: context.follower.isFresh ? context.follower.state.censusRequest : 0,
                intervalMilliseconds: intervalMilliseconds, now: context.clocks.wall)
        }
    }

    private func isRoundDue(_ range: RangeID) -> Bool {
        guard context.consensus.isLeader(range), let schedule = schedule(of: range) else {
            return false
        }
        guard let last = lastRounds[range] else { return true }
        let isIdle =
            schedule.reason(members: [], replies: [:]) == nil && schedule.last.differing.isEmpty
            && schedule.last.unknown.isEmpty && !peers.witnesses.checks.wantsComparison(of: range)
        let pause = isIdle ? Self.idleRoundMilliseconds : Self.activeRoundMilliseconds
        return context.clocks.monotonic.milliseconds >= last + pause
    }

    private func round(_ range: RangeID) async throws {
        guard let group = await context.consensus.state(of: range) else { return }
        let members = Set(group.voters).union(group.learners.keys)
        var replies = await exchange(range, with: members)
        guard let schedule = schedule(of: range),
            let reason = schedule.reason(members: members, replies: replies)
        else { return }
        func tally(among known: Set<NodeID>) -> ComparisonTally {
            ComparisonTally(
                voters: Set(group.voters), members: members,
                participants: known.intersection(replies.filter { !$0.value.isSuspended }.keys),
                damaged: Set(replies.filter { $0.value.isDamaged && !$0.value.isRebuilding }.keys))
        }
        // A follow-up, which rechecks damaged or unverified members, starts from the beginning.
        let checkpoint = schedule.checkpoint.flatMap {
            reason != .followUp && tally(among: Set(nodes: $0.participants)).canReachMajority
                ? $0 : nil
        }
        // A sole replica has nothing to be compared with, and its integrity check reads every row.
        let isOnlyReplica: Bool =
            members == [context.me] && reason != .followUp
            && replies[context.me]?.hasChecksums_p == true
        var progress = ProtoComparisonProgress()
        if !isOnlyReplica { progress.comparedRows = checkpoint?.rows ?? 0 }
        defer { peers.records.running.withLock { $0 = nil } }
        if checkpoint == nil,
            reason != .followUp || replies.values.contains(where: \.wantsComparison)
        {
            progress.checkedRows = 0
            peers.records.running.withLock { [progress] in $0 = (range, progress) }
            try await check(range, on: Set(replies.keys))
            replies = await exchange(range, with: members)
            progress.clearCheckedRows()
        }
        peers.records.running.withLock { [progress] in $0 = (range, progress) }
        let start = tally(among: checkpoint.map { Set(nodes: $0.participants) } ?? members)
        guard start.canReachMajority else { return }
        var pass = ComparisonPass(
            of: range, by: peers, reason: reason, tally: start,
            from: checkpoint
                ?? .with {
                    $0.censusRequest = schedule.request
                    $0.startedMs = schedule.now.milliseconds
                })
        // Other nodes may have cached the system range from a replica that differed, so have their
        // watches (long polls for its changes) fetch the full state again.
        let last = schedule.last
        let restartsWatches = range == .system && !last.isUndecided && !last.differing.isEmpty
        let verdict = try await pass.run(
            restartsWatches: restartsWatches, skipsTables: isOnlyReplica && start.differing.isEmpty)
        // A majority of the old voters proves nothing if the voters have changed meanwhile.
        guard let verdict,
            await context.consensus.state(of: range)?.voters == group.voters
        else {
            return context.logger.info(
                "catalogue comparison interrupted; it will be continued",
                metadata: ["range": "\(range)"])
        }
        var status = last.next(verdict, request: schedule.request, reason: reason)
        status.startedMs = pass.position.startedMs
        status.finishedMs = context.clocks.wall.milliseconds
        status.rows = pass.position.rows
        status.table = pass.differingTable ?? ""
        report(status, of: range)
        await peers.records.accept(status, of: range)
        _ = await exchange(range, with: members)
    }

    /// Has the members run integrity checks of their replicas, and waits while those make progress.
    private func check(_ range: RangeID, on members: Set<NodeID>) async throws {
        var now: UInt64 { context.clocks.monotonic.milliseconds }
        let begun = now
        var waiting = members
        var progress = UInt64(0)
        var advancedAt = begun
        while context.consensus.isLeader(range), now < advancedAt + Self.checkStallMilliseconds {
            let replies = await peers.call(waiting, about: range, .checkWithinMs(now - begun))
            waiting = Set(replies.filter(\.value.isChecking).keys)
            if waiting.isEmpty { return }
            let sum = replies.values.reduce(0) { $0 &+ $1.checkProgress }
            if sum != progress {
                progress = sum
                advancedAt = now
            }
            peers.records.comparedRows.wrappingAdd(1, ordering: .relaxed)
            try await context.clocks.sleep(for: .milliseconds(min(10 + (now - begun) / 4, 1_000)))
        }
    }

    /// Sends the members the last comparison's status, and adopts a newer one from their replies.
    private func exchange(
        _ range: RangeID, with members: Set<NodeID>
    ) async -> [NodeID: ProtoDigestReply] {
        guard let status = peers.records[range] else { return [:] }
        let replies = await peers.call(members, about: range, .status(status))
        for (_, reply) in replies.sorted(by: { $0.key < $1.key }) {
            await peers.records.accept(reply.status, of: range)
        }
        return replies
    }

    private func report(_ status: ProtoComparisonStatus, of range: RangeID) {
        context.consensus.countComparison(differences: status.differing.count)
        var metadata: Logger.Metadata = [
            "range": "\(range)", "rows": "\(status.rows)",
            "ms": "\(status.finishedMs - status.startedMs)",
            "verified": "\(context.names(of: status.verified))",
        ]
        if !status.unknown.isEmpty { metadata["unknown"] = "\(context.names(of: status.unknown))" }
        guard !status.differing.isEmpty else {
            return context.logger.info("catalogue replicas compared", metadata: metadata)
        }
        metadata["differing"] = "\(context.names(of: status.differing))"
        if !status.table.isEmpty { metadata["table"] = "\(status.table)" }
        context.logger.error(
            status.isUndecided
                ? "catalogue replicas differ, and no majority agrees"
                : "a catalogue replica differs from the majority", metadata: metadata)
    }
}
