import Core
import Logging
import Messages

/// One comparison of a range's replicas, run by its leader. It walks all tables in *spans* of rows.
/// For each span it commits a command that makes every replica compute a digest at the same log
/// index, and then collects the digests.
///
/// The list of tables and the start of the next span come from the majority's digest. So every row
/// of a verified replica is covered, even if the leader's own replica is damaged.
struct ComparisonPass: Sendable {
    /// A member that has no digest after this long counts as unknown for the rest of the pass.
    private static let digestWaitMilliseconds: UInt64 = 10_000
    private static let pollBackoff = Backoff(
        from: .milliseconds(1), to: .milliseconds(128), factor: 1.3)
    private static let proposalAttemptsMax = 5
    private static let pauseMillisecondsMax: UInt64 = 1_000

    private let peers: ComparisonPeers
    private let range: RangeID
    private let reason: ComparisonSchedule.Reason
    private(set) var tally: ComparisonTally
    /// Where the pass resumes after an interruption, and the number of rows compared so far.
    private(set) var position: ProtoComparisonCheckpoint
    private var savedAt: UInt64
    /// Whether this node applied any entry besides the digest command during the last span.
    private var isBusy: Bool = true
    /// The table in which a digest first differed; empty for the schema and the store's counters,
    /// and `nil` if none differed.
    private(set) var differingTable: String?

    private var context: CoordinatorContext { peers.context }

    init(
        of range: RangeID, by peers: ComparisonPeers, reason: ComparisonSchedule.Reason,
        tally: ComparisonTally, from position: ProtoComparisonCheckpoint
    ) {
        self.position = position
        savedAt = peers.context.clocks.monotonic.milliseconds
        self.range = range
        self.peers = peers
        self.reason = reason
        self.tally = tally
    }

    /// - Parameters:
    ///   - restartsWatches: Whether nodes that follow the system range must fetch its full state
    ///     again, because they may have read it from a replica that differed.
    ///   - skipsTables: Whether to compare only the schema and the store's counters.
    /// - Returns: `nil` if leadership or the majority was lost.
    mutating func run(restartsWatches: Bool, skipsTables: Bool) async throws -> ComparisonTally
        .Verdict?
    {
        let first = ProtoDigestSpan.with { $0.restartsWatches = restartsWatches }
        guard let schema = try await compare(first), !skipsTables else { return tally.verdict }
        let resumed: ProtoDigestSpan = position.next
        for table in schema.tables[(schema.tables.firstIndex(of: resumed.table) ?? 0)...] {
            var span = table == resumed.table ? resumed : .with { $0.table = table }
            repeat {
                await save(before: span)
                // A long span delays the range's writes more, so only an idle node uses them.
                span.isLong = !isBusy && reason != .scheduled
                guard let digest = try await compare(span) else { return tally.verdict }
                position.rows += UInt64(digest.rows)
                peers.records.comparedRows.wrappingAdd(UInt64(digest.rows), ordering: .relaxed)
                span.before = digest.next
            } while !span.before.isEmpty
        }
        return tally.verdict
    }

    /// Periodically sends the members a checkpoint, from which the next leader can resume the pass.
    private mutating func save(before span: ProtoDigestSpan) async {
        peers.records.running.withLock { [position] in $0?.progress.comparedRows = position.rows }
        let now: UInt64 = context.clocks.monotonic.milliseconds
        guard now >= savedAt + CensusLimits.checkpointMilliseconds, reason != .followUp,
            tally.differing.isEmpty,
            context.consensus.store(of: range)?.hasChecksums == true,
            var status = peers.records[range]
        else { return }
        savedAt = now
        position.savedMs = context.clocks.wall.milliseconds
        position.next = span
        position.participants = tally.participants.sorted().map(\.data)
        status.checkpoint = position
        _ = await peers.call(tally.participants.union([context.me]), about: range, .status(status))
    }

    /// - Returns: The majority's digest of the span; `nil` if no majority agrees.
    private mutating func compare(_ span: ProtoDigestSpan) async throws -> ProtoSpanDigest? {
        let begun = context.clocks.monotonic.milliseconds
        let applied: UInt64 = context.appliedTotal
        var digests: [NodeID: ProtoSpanDigest] = [:]
        if let token = try await propose(span) { digests = try await collect(token) }
        isBusy = context.appliedTotal != applied &+ 1
        let before = tally.differing
        let agreed = tally.add(digests)
        for node in tally.differing.subtracting(before).sorted() {
            differingTable = differingTable ?? span.table
            guard let error = digests[node]?.error, !error.isEmpty else { continue }
            context.logger.error(
                "a catalogue replica cannot be read",
                metadata: [
                    "range": "\(range)", "node": "\(context.name(of: node))", "error": "\(error)",
                ])
        }
        // Throttle only after full spans, and not once a replica differs: that replica may serve
        // clients until the pass ends.
        guard tally.differing.isEmpty, agreed?.next.isEmpty == false, isBusy || reason == .scheduled
        else { return agreed }
        let elapsed = max(1, context.clocks.monotonic.milliseconds - begun)
        let pause = min(elapsed * (reason == .scheduled ? 9 : 1), Self.pauseMillisecondsMax)
        try await context.clocks.sleep(for: .milliseconds(pause))
        return agreed
    }

    /// - Returns: The token by which the replicas identify the span's digest; `nil` if the command
    ///   was not applied.
    private func propose(_ span: ProtoDigestSpan) async throws -> UInt64? {
        let consensus = context.consensus
        let clocks = context.clocks
        let logger = context.logger
        for _ in 0..<Self.proposalAttemptsMax where consensus.isLeader(range) {
            var next = span
            var random = Randomness.system
            next.token = UInt64.random(in: 1...UInt64.max, using: &random)
            let command = next
            let failure =
                if range == .system {
                    await SystemProposal.propose(consensus, clocks, logger) {
                        $0.digestSpan = command
                    }?.failure
                } else {
                    await SystemProposal.propose(range, consensus, clocks, logger) {
                        $0.digestSpan = command
                    }?.failure
                }
            if failure == ProtoCatalogueFailure.none { return command.token }
            try await clocks.sleep(for: .milliseconds(Self.pauseMillisecondsMax))
        }
        return nil
    }

    private func collect(_ token: UInt64) async throws -> [NodeID: ProtoSpanDigest] {
        let deadline = context.clocks.monotonic.milliseconds + Self.digestWaitMilliseconds
        var digests: [NodeID: ProtoSpanDigest] = [:]
        var waiting = tally.participants
        var backoff = Self.pollBackoff
        while !waiting.isEmpty, context.clocks.monotonic.milliseconds < deadline {
            await context.consensus.announceCommit(of: range)
            try await context.clocks.sleep(for: backoff.next())
            let replies = await peers.call(waiting, about: range, .token(token))
            for (node, reply) in replies where reply.hasDigest { digests[node] = reply.digest }
            waiting = Set(replies.filter { !$0.value.hasDigest && !$0.value.isSuspended }.keys)
        }
        return digests
    }
}
