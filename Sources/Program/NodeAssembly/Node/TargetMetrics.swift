import AdminAPI
import Delivery
import Telemetry

/// The metrics of notifications and bucket replication. No label names a bucket.
enum TargetMetrics {
    private typealias Sample = MetricRegistry.Sample

    static func samples(of report: ClusterReport) -> [MetricRegistry.Sample] {
        (report.targets ?? []).flatMap { target -> [Sample] in
            let labels = [("target", target.name), ("kind", target.kind.rawValue)]
            let counts = target.counts
            let isFailing = target.state == .failing || target.state == .missing
            return [
                Sample("target.failing", labels, isFailing ? 1 : 0),
                Sample("target.paused", labels, target.state == .paused ? 1 : 0),
                Sample("target.backlog.changes", labels, counts.backlog),
                Sample("target.backlog.object.bytes", labels, counts.backlogBytes),
                Sample("target.lag.seconds", labels, Double(counts.lagMilliseconds) / 1000),
                Sample("target.refused.changes", labels, counts.failed),
                Sample("target.gap.changes", labels, counts.gap),
                Sample("target.scans", labels, counts.scans),
                Sample("target.queue.bytes", labels, target.queueBytes),
                Sample("target.queue.limit.bytes", labels, target.queueLimitBytes),
            ]
        }
    }

    static func samples(of counters: [String: DeliveryCounters]) -> [MetricRegistry.Sample] {
        counters.flatMap { name, counts -> [Sample] in
            let target = ("target", name)
            let latency = MetricValue.histogram(
                bounds: DeliveryCounters.latencyBounds.map { Double($0) / 1000 },
                counts: counts.latencyCounts, sum: Double(counts.latencySumMilliseconds) / 1000)
            let results = [
                ("delivered", counts.delivered), ("refused", counts.refused),
                ("failed", counts.failed),
            ]
            return [
                Sample("delivery.lease", [target], counts.ownsLease ? 1 : 0),
                Sample("delivery.latency.seconds", [target], value: latency),
            ] + results.map { Sample("deliveries", [target, ("result", $0)], $1, isCounter: true) }
        }
    }
}
