import Catalogue
import ClusterView
import Core
import Foundation
import Messages
import Placement

/// One census of one range, run by its leader: a check that every referenced chunk is on its
/// replica nodes. It walks all objects, probes the storage nodes for their chunks, and commits
/// *findings*, which queue repairs or record an object as damaged.
///
/// Writes, deletions and moves continue meanwhile, so a first probe only makes a chunk a suspect. A
/// copy counts as missing if, checked in this order, no recent write has queued it for repair, a
/// replica node in the current map lacks it, that map is unchanged afterwards, and the object still
/// references the chunk when the finding is applied.
struct CensusRun {
    struct Interrupted: Error, CustomStringConvertible {
        let description = "the range has a new leader, or is overloaded"
    }

    private struct Item {
        let chunk: ChunkID
        /// The index in `entries` of the entry that references the chunk.
        let entry: Int
        /// Whether the chunk was readable from its replica nodes at the last probe. If so, the next
        /// probe skips the other storage nodes.
        var wasReadable = false
    }

    private let context: CoordinatorContext
    private let range: RangeID
    private var prober: ChunkProber
    /// The cluster map in use. It starts from the mirror, this node's in-memory copy of the system
    /// range, which may lag.
    private var map: ClusterState
    /// The totals so far.
    private var record = ProtoCensusRecord()
    /// The counts of missing and unknown copies on each node.
    private var nodes: [NodeID: ProtoNodeFindings] = [:]
    /// The entries of the current page of the walk.
    private var entries: [ProtoWalkEntry] = []
    /// The current page's findings, which are counted once they have been committed. `verdict` is
    /// `nil` for one that clears a record of damage.
    private var findings: [(finding: ProtoFinding, verdict: ChunkVerdict?)] = []
    /// Findings that clear an earlier record of damage. They wait until the walk has passed the
    /// whole object, because a later chunk of it may be damaged too.
    private var clearances: [ProtoFinding] = []

    private var cursor = ProtoWalkCursor()

    /// - Parameters:
    ///   - request: The number of the newest request for a census, as by `dstnode fsck`.
    ///   - status: The census resumes at its checkpoint, unless a newer request requires every
    ///     object to be checked again.
    init(_ context: CoordinatorContext, range: RangeID, request: UInt64, status: ProtoCensusStatus)
    {
        self.context = context
        self.range = range
        prober = ChunkProber(context)
        map = context.mirror.state
        record.request = request
        guard status.hasCheckpoint, status.checkpoint.totals.request == request else { return }
        record = status.checkpoint.totals
        cursor = status.checkpoint.next
        for findings in record.nodes {
            if let node = NodeID(bytes: findings.node) { nodes[node] = findings }
        }
    }

    /// Walks the range, saving checkpoints on the way and the totals at the end.
    ///
    /// - Parameter progress: Receives the number of objects checked so far.
    mutating func run(progress: (UInt64) -> Void) async throws {
        var savedAt = context.clocks.monotonic
        func updateTotals() {
            let now = context.clocks.monotonic
            record.nodes = nodes.sorted { $0.key < $1.key }.map(\.value)
            record.durationMs &+= now.milliseconds - exchange(&savedAt, with: now).milliseconds
        }
        progress(record.objects)
        var next = try await Self.page(from: cursor, of: range, context)
        while let page = next {
            async let following = Self.page(
                from: page.hasNext ? page.next : nil, of: range, context)
            try await check(page)
            record.objects += UInt64(page.objectCount)
            progress(record.objects)
            next = try await following
            // A checkpoint does not store pending clearances, so none is saved while there are any.
            guard next != nil, clearances.isEmpty,
                context.clocks.monotonic.milliseconds >= savedAt.milliseconds
                    + CensusLimits.checkpointMilliseconds
            else { continue }
            updateTotals()
            _ = try await propose(
                .saveCensus(
                    .with {
                        $0.totals = record
                        $0.next = page.next
                    }))
        }
        updateTotals()
        _ = try await propose(.finishCensus(record))
    }

    private static func page(
        from cursor: ProtoWalkCursor?, of range: RangeID, _ context: CoordinatorContext
    ) async throws -> ProtoWalkPage? {
        guard let cursor else { return nil }
        var walk = ProtoWalkObjects()
        walk.from = cursor
        walk.limit = UInt32(CensusLimits.chunksPerPage)
        (walk.skipsInline, walk.withRemoved) = (true, true)
        return try await queryWithRetries(.walk(walk), of: range, context).page
    }

    private mutating func check(_ page: ProtoWalkPage) async throws {
        entries = page.entries
        var items: [Item] = []
        for (position, entry) in entries.enumerated() {
            let ids = [UInt8](entry.chunks)
            for start in stride(from: 0, to: ids.count, by: ChunkID.byteCount) {
                guard let chunk = ChunkID(bytes: ids[start...].prefix(ChunkID.byteCount)) else {
                    continue
                }
                items.append(Item(chunk: chunk, entry: position))
            }
        }
        record.chunks += UInt64(items.count)
        if context.mirror.state.revision > map.revision { map = context.mirror.state }
        var suspects: [Item] = []
        for (var item, verdict) in zip(items, try await verdicts(of: items, probesAllNodes: false))
        {
            item.wasReadable = verdict.isReadableFromAnyNodes
            if verdict.isReadableFromAnyNodes, verdict.missing.isEmpty {
                accept(verdict, of: item)
            } else {
                suspects.append(item)
            }
        }
        for _ in 0..<CensusLimits.confirmationsMax where !suspects.isEmpty {
            suspects = try await confirm(suspects)
        }
        record.unverified += UInt64(suspects.count)
        try await commit(before: page.hasNext ? page.next.address : nil)
    }

    /// - Parameter probesAllNodes: Whether chunks that were unreadable from their replica nodes are
    ///   searched for on all storage nodes.
    private mutating func verdicts(of items: [Item], probesAllNodes: Bool) async throws
        -> [ChunkVerdict]
    {
        let map = map
        let chunks = items.map(\.chunk)
        let storage = map.nodes.filter { $1.role == .storage }.mapValues(\.membership)
        let reachable = storage.filter { $1 != .left }
        let replicas = chunks.map { map.place(of: $0).nodes }
        // Probe the replica nodes last. Another node drops its copy once they have theirs, so the
        // opposite order could miss a chunk that is moving.
        let others = await prober.probe(probesAllNodes ? chunks : []) { position in
            items[position].wasReadable
                ? [] : reachable.keys.filter { !replicas[position].contains($0) }
        }
        var responses = await prober.probe(chunks) { replicas[$0].filter { reachable[$0] != nil } }
        try Task.checkCancellation()
        for (position, more) in others.enumerated() { responses[position].merge(more) }
        return zip(responses, replicas).map { ChunkVerdict($0, replicas: $1, storage: storage) }
    }

    /// Probes suspects again, between two reads of the current map.
    ///
    /// - Returns: The items that must be checked again, because their partition changed or they
    ///   became unreadable since the last probe.
    private mutating func confirm(_ items: [Item]) async throws -> [Item] {
        let query = ProtoFindQueued.with { $0.chunks = items.map(\.chunk.data) }
        let queued = Set(
            try await Self.queryWithRetries(.findQueued(query), of: range, context).queued.chunks)
        let leaderState = LeaderStateReader(
            consensus: context.consensus, mirror: context.mirror, pool: context.pool,
            clocks: context.clocks)
        map = try await leaderState.state(since: map)
        let verdicts = try await verdicts(of: items, probesAllNodes: true)
        let before = map
        map = try await leaderState.state(since: before)
        let recent = context.clocks.wall.milliseconds - CensusLimits.recentWriteMilliseconds
        var again: [Item] = []
        for (var item, var verdict) in zip(items, verdicts) {
            let chunk = item.chunk
            guard before.epoch(ofChunk: chunk) == map.epoch(ofChunk: chunk),
                before.place(of: chunk) == map.place(of: chunk),
                verdict.isReadableFromAnyNodes || !item.wasReadable
            else {
                item.wasReadable = verdict.isReadableFromReplicas
                again.append(item)
                continue
            }
            let written = max(
                entries[item.entry].modifiedMs, Int64(item.chunk.createdSeconds) * 1000)
            // A recent write has already queued these copies for repair, so they are not reported.
            if verdict.isReadableFromReplicas, verdict.damage == .none, written > recent,
                queued.contains(item.chunk.data)
            {
                record.inFlight += UInt64(verdict.missing.count)
                verdict.missing = []
                verdict.repairable = []
            }
            accept(verdict, of: item)
        }
        return again
    }

    /// Turns a final verdict into a finding, or counts it at once if the chunk is healthy. A
    /// finding's `witness` is the chunk: it takes effect only if the object still references that.
    private mutating func accept(_ verdict: ChunkVerdict, of item: Item) {
        let entry = entries[item.entry]
        func finding() -> ProtoFinding {
            .with {
                $0.address = entry.address
                $0.witness = item.chunk.data
            }
        }
        if entry.hasDamage, entry.damage.witness == item.chunk.data,
            verdict.clears(entry.damage.damage)
        {
            var clearance = finding()
            clearance.clears = entry.damage.damage
            clearances.append(clearance)
        }
        if verdict.isReadableFromAnyNodes, verdict.missing.isEmpty { return count(verdict) }
        var found = finding()
        found.damage = verdict.damage
        found.lacking = verdict.repairable.map(\.data)
        findings.append((found, verdict))
    }

    private mutating func count(_ verdict: ChunkVerdict) {
        record.present += UInt64(verdict.present)
        if !verdict.isReadableFromAnyNodes, verdict.damage == .none { record.unverified += 1 }
        for node in verdict.missing {
            nodes[node, default: .with { $0.node = node.data }].missing += 1
        }
        for node in verdict.unknown {
            nodes[node, default: .with { $0.node = node.data }].unknown += 1
        }
    }

    /// Proposes the page's findings, and counts those that were still valid when applied.
    ///
    /// - Parameter next: Where the walk continues; `nil` at its end.
    private mutating func commit(before next: ProtoBodyAddress?) async throws {
        func isUnfinished(_ finding: ProtoFinding) -> Bool {
            finding.address.bucket == next?.bucket && finding.address.key == next?.key
                && finding.address.version == next?.version && finding.address.upload.isEmpty
        }
        let all = findings + clearances.filter { !isUnfinished($0) }.map { ($0, nil) }
        findings = []
        clearances = clearances.filter(isUnfinished)
        let size = CatalogueLimits.findingsPerCommandMax
        for start in stride(from: 0, to: all.count, by: size) {
            let batch = all[start...].prefix(size)
            let command = ProtoRecordFindings.with { $0.findings = batch.map(\.finding) }
            let result = try await propose(.recordFindings(command)).findings
            record.unqueued += UInt64(result.unqueued)
            record.unrecorded += UInt64(result.unrecorded)
            let outdated = Set(result.outdated)
            for (position, one) in batch.enumerated() where !outdated.contains(UInt32(position)) {
                if let verdict = one.verdict { count(verdict) } else { record.cleared += 1 }
            }
        }
    }

    static func queryWithRetries(
        _ kind: ProtoRangeQuery.OneOf_Kind, of range: RangeID, _ context: CoordinatorContext
    ) async throws -> ProtoRangeResponse {
        for _ in 0..<CensusLimits.confirmationsMax where context.consensus.isLeader(range) {
            if let response = try await context.consensus.queryAsLeader(
                range, .with { $0.kind = kind }),
                response.failure == .none
            {
                return response
            }
            try await context.clocks.sleep(for: CensusLimits.probePause)
        }
        throw Interrupted()
    }

    /// Retries on failure, which is safe because repeating any census command is harmless.
    private func propose(_ kind: ProtoRangeCommand.OneOf_Kind) async throws -> ProtoRangeResult {
        for _ in 0..<CensusLimits.confirmationsMax where context.consensus.isLeader(range) {
            let result = await SystemProposal.propose(
                range, context.consensus, context.clocks, context.logger
            ) { $0.kind = kind }
            if let result, result.failure == .none { return result }
            try await context.clocks.sleep(for: CensusLimits.probePause)
        }
        throw Interrupted()
    }
}
