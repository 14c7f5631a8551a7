import Coordinator
import StorageNode
import Telemetry

/// The metrics of repair and rebalancing.
enum RepairMetrics {
    private typealias Sample = MetricRegistry.Sample

    static func samples(of budget: RepairBudget) -> [MetricRegistry.Sample] {
        let figures = budget.figures
        return [
            Sample("repair.received.bytes", [], figures.receivedBytes, isCounter: true),
            Sample("repair.received.chunks", [], figures.receivedChunks, isCounter: true),
            Sample(
                "repair.reconstructed.fragments", [], figures.reconstructedFragments,
                isCounter: true),
            Sample("repair.sent.bytes", [], figures.sentBytes, isCounter: true),
            Sample("repair.uncopied.chunks", [], figures.uncopiedChunks, isCounter: true),
            Sample(
                "repair.throttled.seconds", [], Double(figures.throttledMilliseconds) / 1000,
                isCounter: true),
            Sample("repair.allowed.bytes.per.second", [], figures.allowedBytesPerSecond),
            Sample("repair.pending.chunks", [], figures.pullChunks + figures.ownChunks),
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
