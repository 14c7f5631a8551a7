import ChunkStore
import ClusterView
import Core
import Logging
import Messages
import Placement

/// The replica comparison: finds chunks that another replica node of a partition has and this node
/// lacks, and copies them here. It runs soon after startup, then on a schedule, and at once on
/// *damage*: the store's record that it may have lost copies, which this job clears.
///
/// It compares with the other nodes' listings, not with the catalogue (decision 21). A chunk that
/// was deleted here has a tombstone and is not copied back. Without a tombstone, an unreferenced
/// chunk may be copied, and the sweep deletes it later. A chunk that no node has is left to the
/// census, the coordinators' check of all referenced chunks.
struct MissingChunks: Sendable {
    /// One comparison of all partitions.
    private struct Round {
        /// The damage that the round repairs; `nil` for a scheduled round.
        let damage: StoreDamage?
        /// Only chunks created before this time are compared, because writes of newer ones may be
        /// in flight. Milliseconds since 1970.
        let createdBefore: Int64
        /// The pause after each partition.
        let pause: Duration
    }

    /// The result of comparing one partition.
    private struct PartitionResult {
        let partition: PartitionID
        var isComplete = true
        var unresponsive: [NodeID] = []
    }

    let me: NodeID
    let store: ChunkStore
    let gate: WriteGate
    let puller: ChunkPuller
    let schedule: StorageNode.CheckSchedule
    let census: CensusRequests
    /// Whether the leader has accepted this process and confirmed its map within the last seconds.
    let isAcceptedAndFresh: @Sendable () -> Bool
    /// Counts the copies that were fetched.
    let recovered: ChunkCount
    let clocks: any Clocks
    let logger: Logger

    /// Runs rounds until cancelled.
    func run() async throws {
        defer { puller.budget.setLocalBacklog(chunks: 0, bytes: 0) }
        // The check for a disk restored from a snapshot (``DiskMark``) can miss a rollback of the
        // last seconds before a stop, so the first round covers everything written before startup.
        // The extra second allows for chunk ids, which give their time in whole seconds.
        var started: Int64? = clocks.wall.milliseconds + 1_000
        var pause = schedule.firstComparisonDelay
        if store.usage.segmentCount == 0 { pause = max(pause, schedule.chunkAgeMin) }
        while true {
            if store.damage == nil {
                try await sleep(pause * StorageNode.CheckSchedule.jitter(), nil)
            }
            let begun = clocks.monotonic.milliseconds
            if let damage = store.damage {
                try await repair(damage)
            } else {
                let old = clocks.wall.milliseconds - Int64(schedule.chunkAgeMin.wholeMilliseconds)
                let step =
                    started == nil
                    ? StorageNodeLimits.comparisonPause : StorageNodeLimits.firstComparisonPause
                try await complete(
                    Round(damage: nil, createdBefore: max(old, started ?? old), pause: step))
            }
            let took = Duration.milliseconds(Int64(clocks.monotonic.milliseconds - begun))
            started = nil
            pause = max(schedule.comparisonInterval - took, schedule.comparisonInterval / 8)
        }
    }

    /// Compares all chunks, whatever their age, then clears `damage` unless more was found
    /// meanwhile.
    private func repair(_ damage: StoreDamage) async throws {
        let before = recovered.chunks
        try await complete(Round(damage: damage, createdBefore: .max, pause: .zero))
        puller.budget.setLocalBacklog(chunks: 0, bytes: 0)
        // Keep reporting the damage until the census can report chunks that no node had.
        while store.damage == damage, !census.isSettled {
            try await clocks.sleep(for: StorageNodeLimits.maintenancePause)
        }
        await store.clearDamage(damage)
        guard store.damage == nil else {
            return try await clocks.sleep(for: StorageNodeLimits.maintenancePause)
        }
        logger.notice(
            "disk damage repaired: this node has every copy that the other replica nodes have",
            metadata: ["copied": "\(recovered.chunks - before)"])
    }

    /// Returns early once the store's damage differs from `damage`.
    private func sleep(_ duration: Duration, _ damage: StoreDamage?) async throws {
        let end = clocks.monotonic.milliseconds + duration.wholeMilliseconds
        while store.damage == damage, clocks.monotonic.milliseconds < end {
            try await clocks.tick(every: min(duration, StorageNodeLimits.maintenancePause))
        }
    }

    /// Compares every partition, and retries those that could not be completed, until none is left
    /// or new damage requires a new round. A scheduled round is abandoned after one interval.
    private func complete(_ round: Round) async throws {
        // Wait for a current map, which determines the partitions to compare.
        while !isAcceptedAndFresh(), store.damage == round.damage {
            try await sleep(StorageNodeLimits.comparisonRetryMin, round.damage)
        }
        var pending = gate.map.allPartitions
        var backoff = Backoff(
            from: StorageNodeLimits.comparisonRetryMin,
            to: round.damage == nil
                ? schedule.comparisonInterval / 8 : StorageNodeLimits.repairRetryMax)
        let end = clocks.monotonic.milliseconds + schedule.comparisonInterval.wholeMilliseconds
        let before = recovered.chunks
        while !pending.isEmpty, store.damage == round.damage {
            guard isAcceptedAndFresh() else {
                try await sleep(StorageNodeLimits.comparisonRetryMin, round.damage)
                continue
            }
            pending = try await pass(over: pending, round, foundBefore: before)
            if pending.isEmpty { return }
            try await sleep(backoff.next(), round.damage)
            if round.damage == nil, clocks.monotonic.milliseconds >= end { return }
        }
    }

    /// - Parameter foundBefore: The count in ``recovered`` when the round began.
    /// - Returns: The partitions that are not complete.
    private func pass(
        over partitions: [PartitionID], _ round: Round, foundBefore: UInt64
    ) async throws -> [PartitionID] {
        // Skip nodes that are not up, because each attempt could cost a timeout.
        var unresponsive = Set(gate.map.liveness.filter { $0.value.state != .up }.keys)
        var rest = partitions[...]
        var left: [PartitionID] = []
        let width = round.damage == nil ? 1 : StorageNodeLimits.repairPartitionsAtOnce
        try await withThrowingTaskGroup(of: PartitionResult.self) { group in
            func addNext() {
                // Stop on new damage, or if the store has failed or lacks space for the missing
                // copies.
                guard store.damage == round.damage, store.failure == nil,
                    store.usage.freeBytes > StorageNodeLimits.freeBytesMin,
                    let partition = rest.popFirst()
                else { return }
                group.addTask { [unresponsive] in
                    try await compare(partition, round, skipping: unresponsive)
                }
            }
            for _ in 0..<width { addNext() }
            while let compared = try await group.next() {
                if !compared.isComplete { left.append(compared.partition) }
                unresponsive.formUnion(compared.unresponsive)
                if round.damage != nil {
                    let backlog =
                        Int(store.counters.lostChunks) - Int(recovered.chunks - foundBefore)
                    puller.budget.setLocalBacklog(chunks: max(0, backlog), bytes: 0)
                }
                addNext()
            }
        }
        return left + rest
    }

    private func compare(
        _ partition: PartitionID, _ round: Round, skipping unresponsive: Set<NodeID>
    ) async throws -> PartitionResult {
        try Task.checkCancellation()
        var result = PartitionResult(partition: partition)
        let place = gate.map[partition]
        guard place.nodes.contains(me) || place.next.contains(me) else { return result }
        // A move in progress copies the partition, but may have done so before the damage. Leave
        // the partition incomplete, so that it is compared after the move.
        result.isComplete = place.next.isEmpty
        guard result.isComplete else { return result }
        var replicaNodes: [ChunkID: [NodeID]] = [:]
        for other in place.nodes where other != me {
            // A lost or removed node stays in an erasure-coded partition until another one replaces
            // it, so waiting for its listing could take forever.
            if place.profile != nil, gate.map.isGone(other) { continue }
            guard !unresponsive.contains(other),
                case .chunks(let chunks) = await puller.list(partition, on: other, epoch: 0)
            else {
                result.isComplete = false
                result.unresponsive.append(other)
                continue
            }
            for chunk in chunks where Int64(chunk.createdSeconds) * 1000 < round.createdBefore {
                replicaNodes[chunk, default: []].append(other)
            }
        }
        let chunks = replicaNodes.keys.sorted()
        for start in stride(from: 0, to: chunks.count, by: StorageNodeLimits.chunksPerProbe) {
            let batch = Array(chunks[start...].prefix(StorageNodeLimits.chunksPerProbe))
            if await !copyMissing(of: batch, from: replicaNodes) { result.isComplete = false }
            try Task.checkCancellation()
        }
        if round.pause > .zero { try await clocks.sleep(for: round.pause) }
        return result
    }

    /// - Returns: Whether every chunk that can be fetched is now here.
    private func copyMissing(of chunks: [ChunkID], from replicaNodes: [ChunkID: [NodeID]]) async
        -> Bool
    {
        guard let missing = await puller.missing(among: chunks) else { return false }
        guard let first = missing.first else { return true }
        let outcomes = await puller.repair(
            Dictionary(uniqueKeysWithValues: missing.map { ($0, replicaNodes[$0] ?? []) }))
        let wanted = missing.count - outcomes.values.count { $0 == .partial }
        let copied = outcomes.values.count { $0 == .settled || $0 == .present }
        // `failed` (no source has a good copy) counts as done, because a retry would not help, and
        // a node whose copy is corrupt reports that itself. `partial` (too few fragments, but no
        // sign of a loss) was already left out of `wanted`.
        let isDone = copied + outcomes.values.count { $0 == .failed } == wanted
        recovered.add(copied)
        logger.log(
            level: copied == wanted ? .debug : .warning,
            copied == wanted
                ? "repaired copies that were missing on this node"
                : "copies missing on this node could not be repaired yet",
            metadata: ["count": "\(wanted)", "copied": "\(copied)", "first": "\(first)"])
        return isDone
    }
}
