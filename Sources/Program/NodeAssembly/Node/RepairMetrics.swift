import Coordinator
import StorageNode
import Telemetry

/// The metrics of repair and rebalancing.
enum RepairMetrics {
    private typealias Sample = MetricRegistry.Sample

    static func samples(of budget: RepairBudget) -> [MetricRegistry.Sample] {
        let statistics = budget.statistics
        return [
            Sample("repair.received.bytes", [], statistics.receivedBytes, isCounter: true),
            Sample("repair.received.chunks", [], statistics.receivedChunks, isCounter: true),
            Sample(
                "repair.reconstructed.fragments", [], statistics.reconstructedFragments,
                isCounter: true),
            Sample("repair.sent.bytes", [], statistics.sentBytes, isCounter: true),
            Sample("repair.uncopied.chunks", [], statistics.uncopiedChunks, isCounter: true),
            Sample(
                "repair.throttled.seconds", [], Double(statistics.throttledMilliseconds) / 1000,
                isCounter: true),
            Sample("repair.allowed.bytes.per.second", [], statistics.allowedBytesPerSecond),
            Sample(
                "repair.pending.chunks", [], statistics.pullChunks + statistics.localBacklogChunks),
        ]
    }

    static func samples(of moves: MoveCounts) -> [MetricRegistry.Sample] {
        [
            Sample("repair.pending.partitions", [], moves.pending),
            Sample("repair.last.copy.partitions", [], moves.lastCopies),
            Sample("repair.incomplete.moves", [], moves.incomplete, isCounter: true),
        ]
    }
}
