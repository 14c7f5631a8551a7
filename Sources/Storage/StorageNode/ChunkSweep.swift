import ChunkStore
import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Synchronization

/// The sweep: deletes this node's copies of chunks that the catalogue does not reference. They are
/// left by gateways that crashed between writing and committing, by commits with an unknown
/// outcome, and by discard requests that were lost. It runs slowly and in bounded memory.
///
/// A chunk is deleted only if the leader of every range (a Raft group with a part of the catalogue)
/// has confirmed that the range does not reference it and never will (decision 7). A leader can
/// guarantee that for chunks created before its *sweep fence*, a time before which it accepts no
/// chunk in a commit. Each replica node sweeps independently; meanwhile, tombstones keep repair
/// from recreating a deleted copy.
///
/// The catalogue may be damaged, so the chunks stay readable until every range has then passed an
/// integrity check and has been asked again (decision 61).
///
/// The catalogue may also be an older copy, so a round counts before it deletes (``SweepBrake``),
/// and deletes only while this node knows that the cluster is not on *hold*, the cluster-wide pause
/// of background deletion.
struct ChunkSweep: Sendable {
    /// Why a round was abandoned.
    enum Interruption: String, Error, CustomStringConvertible {
        case stale = "no contact with the cluster leader"
        case hold = "the cluster was put on hold"
        case timeline = "the catalogue was restored or rolled back"
        case unconfirmed = "a range's leader counts other ranges"
        case unchecked = "the integrity check of a range has not ended"

        var description: String { rawValue }
    }

    let me: NodeID
    let store: ChunkStore
    let sweepClient: any SweepQuerying
    /// Asks other replica nodes which chunks they have deleted. Those do not count towards the
    /// brake.
    let probe: any TombstoneProbing
    let map: @Sendable () -> ClusterState
    /// Whether the leader has confirmed ``map`` within the last seconds.
    let isFresh: @Sendable () -> Bool
    /// The pause between rounds.
    let pause: Duration
    let swept: ChunkCount
    let lastCount: LastSweepCount
    let clocks: any Clocks
    let logger: Logger
    var examined = ChunkCount()
    /// The most unreferenced chunks that a round keeps in memory.
    var rememberedMax = StorageNodeLimits.sweepRememberedMax

    /// - Parameter age: `SWEEP_AGE`, the age from which an unreferenced chunk may be deleted.
    static func pause(age: Duration) -> Duration {
        min(max(age / 4, StorageNodeLimits.sweepPauseMin), StorageNodeLimits.sweepPauseMax)
    }

    /// Runs rounds until cancelled.
    func run() async throws {
        while !Task.isCancelled {
            try await clocks.sleep(for: pause * StorageNode.CheckSchedule.jitter())
            do {
                try await round()
            } catch let error as CancellationError {
                throw error
            } catch {
                logger.info(
                    "sweep of unreferenced chunks interrupted; retrying later",
                    metadata: ["reason": "\(error)"])
            }
        }
    }

    /// Counts the unreferenced chunks here, then deletes them unless the brake engages. Only a
    /// round that finds more than it can remember walks the chunks a second time.
    func round() async throws {
        guard isFresh() else { return }
        let start = map()
        guard !start.ranges.isEmpty, !start.hold.isSet else { return }
        var fence = UInt32.max
        for bounds in start.ranges {
            fence = min(fence, try await sweepClient.findUnreferenced([], in: bounds.range).fence)
        }
        let (brake, found) = try await count(createdBefore: fence, since: start)
        lastCount.record(brake)
        guard !brake.isEngaged else {
            return logger.error(
                "sweep brake engaged: too many chunks are unreferenced, so none is deleted",
                metadata: [
                    "unreferenced": "\(brake.unexplainedCount)", "stored": "\(brake.storedCount)",
                ])
        }
        if found?.isEmpty == true { return }
        try await awaitChecks(since: start)
        guard let found else {
            return try await walk(createdBefore: fence, since: start) {
                try await delete($0, since: start)
            }
        }
        for first in stride(from: 0, to: found.count, by: StorageNodeLimits.sweepBatch) {
            if first > 0 { try await clocks.sleep(for: StorageNodeLimits.sweepBatchPause) }
            let batch = Array(found[first...].prefix(StorageNodeLimits.sweepBatch))
            // Ask again, because the first responses came before the integrity checks.
            try await delete(unreferenced(batch, since: start), since: start)
        }
    }

    /// Waits until every range has passed an integrity check that begins from now on.
    private func awaitChecks(since start: ClusterState) async throws {
        let begun = clocks.monotonic.milliseconds
        var pending = start.ranges.map(\.range)
        while true {
            try checkCatalogue(since: start)
            let elapsed = clocks.monotonic.milliseconds - begun
            for range in pending
            where try await sweepClient.isChecked(
                range, within: elapsed, of: start.ranges.map(\.range))
            {
                pending.removeAll { $0 == range }
            }
            if pending.isEmpty { return }
            guard elapsed < StorageNodeLimits.sweepCheckWaitMilliseconds else {
                throw Interruption.unchecked
            }
            try await clocks.sleep(for: .milliseconds(min(100 + elapsed / 4, 10_000)))
        }
    }

    /// - Returns: The count, and the unreferenced chunks unless they are too many to remember.
    private func count(
        createdBefore fence: UInt32, since start: ClusterState
    ) async throws -> (SweepBrake, [ChunkID]?) {
        var brake = SweepBrake(storedCount: store.usage.chunkCount, cluster: start)
        var tombstones = ReplicaTombstones(me: me, probe: probe)
        var found: [ChunkID]? = []
        var unprobed: [ChunkID] = []
        try await walk(createdBefore: fence, since: start) { chunks in
            found?.append(contentsOf: chunks)
            if found?.count ?? 0 > rememberedMax { found = nil }
            for chunk in chunks where brake.counts(chunk) {
                brake.unexplainedCount += 1
                unprobed.append(chunk)
                guard unprobed.count == StorageNodeLimits.chunksPerProbe else { continue }
                brake.unexplainedCount -= await tombstones.count(among: unprobed, in: map())
                unprobed = []
            }
        }
        // Probe the last chunks for tombstones only if that could release the brake. The usual
        // round finds few, and asks no other node.
        if brake.isEngaged {
            brake.unexplainedCount -= await tombstones.count(among: unprobed, in: map())
        }
        return (brake, found)
    }

    /// Checks all local chunks from before `fence` once, starting at a random partition.
    ///
    /// - Parameter body: Receives the unreferenced chunks of each batch.
    private func walk(
        createdBefore fence: UInt32, since start: ClusterState,
        _ body: ([ChunkID]) async throws -> Void
    ) async throws {
        var batch: [ChunkID] = []
        let partitions = store.partitions
        // With a fixed start, interrupted rounds would miss the same partitions every time.
        var random = Randomness.system
        let first = partitions.indices.randomElement(using: &random) ?? 0
        let inTurn = partitions[first...] + partitions[..<first]
        for (number, partition) in inTurn.enumerated() {
            var after: ChunkID?
            repeat {
                let page = try await page(partition, after: after, createdBefore: fence)
                after = page.next
                batch += page.chunks
                if batch.count >= StorageNodeLimits.sweepBatch {
                    let due = Array(batch.prefix(StorageNodeLimits.sweepBatch))
                    batch.removeFirst(due.count)
                    try await body(unreferenced(due, since: start))
                    try await clocks.sleep(for: StorageNodeLimits.sweepBatchPause)
                }
            } while after != nil
            if number % StorageNodeLimits.sweepPartitions == 0 {
                try await clocks.sleep(for: StorageNodeLimits.sweepPartitionsPause)
            }
        }
        try await body(unreferenced(batch, since: start))
    }

    /// Lists the next chunks from before `fence`. Within a partition, ids are ordered by creation
    /// time, so the first newer chunk ends the listing.
    private func page(
        _ partition: PartitionID, after: ChunkID?, createdBefore fence: UInt32
    ) async throws -> (chunks: [ChunkID], next: ChunkID?) {
        let store = self.store
        let listed = try await store.onReadThread { () throws(ChunkStoreError) in
            try store.list(partition, after: after, limit: StorageNodeLimits.sweepBatch)
        }.get()
        let old = listed.chunks.prefix { $0.createdSeconds < fence }
        let isMore = listed.isTruncated && old.count == listed.chunks.count
        return (Array(old), isMore ? old.last : nil)
    }

    /// Returns those of `chunks` that every range reports as unreferenced.
    private func unreferenced(
        _ chunks: [ChunkID], since start: ClusterState
    ) async throws -> [ChunkID] {
        try checkCatalogue(since: start)
        let ranges = start.ranges.map(\.range)
        var candidates = chunks
        let queried = Mutation.isOnForTest(.sweepAsksOneRange) ? ranges.prefix(1) : ranges[...]
        for range in queried where !candidates.isEmpty {
            let response = try await sweepClient.findUnreferenced(candidates, in: range).chunks
            // Intersect, so that a faulty response cannot add chunks that were not asked about.
            candidates = candidates.filter(Set(response).contains)
        }
        examined.add(chunks.count)
        return candidates
    }

    private func delete(_ chunks: [ChunkID], since start: ClusterState) async throws {
        guard let first = chunks.first else { return }
        guard isFresh() else { throw Interruption.stale }
        try checkCatalogue(since: start)
        try await store.delete(chunks)
        swept.add(chunks.count)
        logger.notice(
            "sweep removed unreferenced chunks",
            metadata: ["count": "\(chunks.count)", "first": "\(first)"])
    }

    /// Abandons the round if the cluster was put on hold since it began, or has continued from an
    /// older catalogue, which changes its `timeline`.
    private func checkCatalogue(since start: ClusterState) throws(Interruption) {
        let now = map()
        guard now.timeline == start.timeline else { throw .timeline }
        guard !now.hold.isSet else { throw .hold }
    }
}

/// The count of the last complete round, for heartbeats and metrics.
final class LastSweepCount: Sendable {
    private let brake = Mutex<SweepBrake?>(nil)

    func record(_ count: SweepBrake) { brake.withLock { $0 = count } }

    func problem(in cluster: ClusterState) -> String? {
        brake.withLock { $0 }?.problem(in: cluster)
    }
}

/// The sweep's requests to the leader of a range. Tests replace the implementation.
protocol SweepQuerying: Sendable {
    /// - Parameter chunks: At most ``StorageNodeLimits/sweepBatch``; empty to read only the fence.
    /// - Returns: Those that were created before the range's sweep fence and that the range does
    ///   not and will not reference, and the fence in seconds since 1970.
    /// - Throws: If there is no response. Nothing may be deleted then.
    func findUnreferenced(
        _ chunks: [ChunkID], in range: RangeID
    ) async throws -> (chunks: [ChunkID], fence: UInt32)

    /// Whether the range has passed an integrity check that began at most `age` milliseconds ago.
    /// If not, the request starts one.
    ///
    /// - Throws: Also if `all` is not the complete list of the cluster's ranges.
    func isChecked(_ range: RangeID, within age: UInt64, of all: [RangeID]) async throws -> Bool
}

struct SweepClient: SweepQuerying {
    let client: LeaderClient
    let clocks: any Clocks

    func findUnreferenced(
        _ chunks: [ChunkID], in range: RangeID
    ) async throws -> (chunks: [ChunkID], fence: UInt32) {
        let reply = try await send(range, .with { $0.chunks = chunks.map(\.data) })
        return (reply.unreferenced.compactMap { ChunkID(bytes: $0) }, reply.fenceS)
    }

    func isChecked(_ range: RangeID, within age: UInt64, of all: [RangeID]) async throws -> Bool {
        let reply = try await send(range, .with { $0.checkWithinMs = age })
        guard all.map(\.rawValue).sorted().elementsEqual((0..<reply.rangeCount).lazy.map { $0 + 1 })
        else {
            throw ChunkSweep.Interruption.unconfirmed
        }
        return reply.isChecked
    }

    private func send(_ range: RangeID, _ request: ProtoSweepRequest) async throws
        -> ProtoSweepReply
    {
        var request = request
        request.range = range.rawValue
        request.timeMs = clocks.wall.milliseconds
        return try await client.sweep(
            request, deadline: client.now + StorageNodeLimits.sweepDeadline)
    }
}
