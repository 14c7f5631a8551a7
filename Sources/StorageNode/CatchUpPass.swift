import ChunkStore
import ClusterView
import Core
import Messages

/// Fetches the chunks that other replica nodes have and this node lacks, for ``CatchUp``.
///
/// Unlike ``MissingChunks``, it does not pause, and waits neither for moves nor for nodes that are
/// down. Each partition is listed once, so new writes do not prolong it.
struct CatchUpPass: Sendable {
    struct Outcome: Sendable {
        /// Partitions to compare again.
        var incomplete: [PartitionID] = []
        var unresponsive: Set<NodeID> = []
        var copiedCount = 0
        /// Chunks that have no readable copy, or do not fit here. A retry would not help.
        var skippedCount = 0
    }

    let me: NodeID
    let puller: ChunkPuller

    /// - Parameter progress: Receives the number of partitions that are left.
    func run(over partitions: [PartitionID], progress: (Int) -> Void) async -> Outcome {
        await withTaskGroup(of: Outcome.self) { group in
            var (rest, total) = (partitions[...], Outcome())
            var left = partitions.count
            func addNext() {
                guard !Task.isCancelled, let partition = rest.popFirst() else { return }
                group.addTask { [skipped = total.unresponsive] in
                    await compare(partition, skipping: skipped)
                }
            }
            for _ in 0..<StorageNodeLimits.repairPartitionsAtOnce { addNext() }
            for await outcome in group {
                total.incomplete += outcome.incomplete
                total.unresponsive.formUnion(outcome.unresponsive)
                total.copiedCount += outcome.copiedCount
                total.skippedCount += outcome.skippedCount
                if outcome.incomplete.isEmpty { left -= 1 }
                progress(left)
                addNext()
            }
            total.incomplete += rest
            return total
        }
    }

    private func compare(_ partition: PartitionID, skipping: Set<NodeID>) async -> Outcome {
        var sources: [ChunkID: [NodeID]] = [:]
        for node in puller.gate.map.catchUpSources(of: partition, for: me) {
            // Each further attempt at such a node could cost a timeout.
            guard !skipping.contains(node),
                case .chunks(let chunks) = await puller.list(partition, on: node, epoch: 0)
            else { return Outcome(incomplete: [partition], unresponsive: [node]) }
            for chunk in chunks { sources[chunk, default: []].append(node) }
        }
        guard let missing = await absent(of: sources.keys.sorted()) else {
            return Outcome(incomplete: [partition])
        }
        let results = await puller.repair(sources.filter { missing.contains($0.key) }).values
        let copied = results.count { $0 == .settled || $0 == .present }
        let isFull = results.contains { if case .refused(.full, _) = $0 { true } else { false } }
        guard isFull || copied + results.count(where: { $0 == .failed }) == missing.count else {
            return Outcome(incomplete: [partition], copiedCount: copied)
        }
        return Outcome(copiedCount: copied, skippedCount: missing.count - copied)
    }

    /// - Returns: `nil` if the store is overloaded, closed or has failed.
    private func absent(of chunks: [ChunkID]) async -> Set<ChunkID>? {
        let store = puller.store
        var missing: Set<ChunkID> = []
        for start in stride(from: 0, to: chunks.count, by: StorageNodeLimits.chunksPerProbe) {
            let batch = Array(chunks[start...].prefix(StorageNodeLimits.chunksPerProbe))
            let lookup = await store.onRepairThread { () throws(ChunkStoreError) in
                try store.presence(of: batch)
            }
            guard case .success(let presence) = lookup else { return nil }
            missing.formUnion(zip(batch, presence).filter { $1 == .absent }.map(\.0))
        }
        return missing
    }
}
