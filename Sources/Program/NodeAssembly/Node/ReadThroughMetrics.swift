import Gateway
import Telemetry

/// A gateway's metrics of the requests that read through to a migration's source.
enum ReadThroughMetrics {
    static func samples(of gateway: Gateway) -> [MetricRegistry.Sample] {
        let counts = gateway.readThroughCounts
        return [
            ("read.through.calls", counts.calls), ("read.through.failures", counts.failedCalls),
            ("read.through.bytes", counts.bytes),
            ("read.through.unconfirmed.reads", counts.unconfirmedReads),
        ].map { MetricRegistry.Sample($0, [], $1, isCounter: true) }
    }
}
