import ClusterView
import Core
import Messages

/// Fetches the chunks that other replica nodes have and this node lacks, for a node that catches up
/// after a restart (``CatchUp``).
///
/// Unlike the scheduled comparison (``MissingChunks``), it does not pause, and waits neither for
/// partition moves nor for nodes that are down. Each partition is listed once, so new writes do not
/// prolong it.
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
            var rest = partitions[...]
            var total = Outcome()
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

    /// Lists a partition on its other replica nodes, and pulls the chunks that are missing here.
    private func compare(_ partition: PartitionID, skipping: Set<NodeID>) async -> Outcome {
        var sources: [ChunkID: [NodeID]] = [:]
        for node in puller.gate.map.catchUpSources(of: partition, for: me) {
            // Each further attempt at such a node could cost a timeout.
            guard !skipping.contains(node),
                case .chunks(let chunks) = await puller.list(partition, on: node, epoch: 0)
            else { return Outcome(incomplete: [partition], unresponsive: [node]) }
            for chunk in chunks { sources[chunk, default: []].append(node) }
        }
        guard let missing = await puller.missing(among: sources.keys.sorted()).map(Set.init) else {
            return Outcome(incomplete: [partition])
        }
        let results = await puller.repair(sources.filter { missing.contains($0.key) }).values
        let awaited = puller.gate.map.catchUpSources(of: partition, for: me) + [me]
        var copied = 0
        var partial = 0
        var unreadable = 0
        var isFull = false
        for result in results {
            switch result {
            case .settled, .present: copied += 1
            case .partial: partial += 1
            case .failed: unreadable += 1
            case .unreachable(let node):
                // The catch-up does not wait for nodes that are down, so a fragment that depends on
                // one is skipped instead of retried.
                if partition.profile != nil, !awaited.contains(node) { unreadable += 1 }
            case .refused(let status, _): isFull = isFull || status == .full
            }
        }
        // A full disk ends the partition too, because a retry would not help. `partial` chunks (too
        // few fragments, but no sign of a loss) count as neither copied nor skipped.
        guard isFull || copied + partial + unreadable == missing.count else {
            return Outcome(incomplete: [partition], copiedCount: copied)
        }
        return Outcome(copiedCount: copied, skippedCount: missing.count - copied - partial)
    }
}
