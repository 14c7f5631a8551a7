import Core
import Messages
import Telemetry

/// The census of the whole cluster, as one coordinator's replicas have it.
enum CensusMetrics {
    static func samples(of ranges: [ProtoCensusStatus], now: WallTime) -> [MetricRegistry.Sample] {
        guard let oldest = ranges.map(\.last.finishedMs).min() else { return [] }
        func sum(_ name: String, _ value: (ProtoCensusStatus) -> UInt64) -> MetricRegistry.Sample {
            MetricRegistry.Sample(name, [], ranges.reduce(0) { $0 + value($1) })
        }
        let found = [
            sum("census.copies.missing") { $0.repairsLeft + $0.last.unqueued },
            sum("objects.damaged") { $0.damaged },
        ]
        guard ranges.allSatisfy(\.hasLast) else { return found }
        return found + [
            MetricRegistry.Sample(
                "census.age.seconds", [], max(0, now.milliseconds - oldest) / 1000),
            sum("census.objects") { $0.last.objects }, sum("census.chunks") { $0.last.chunks },
            sum("census.copies.unknown") { $0.last.nodes.reduce(0) { $0 + $1.unknown } },
        ]
    }
}
