import Core
import Telemetry
import Wire

/// The metrics that every role has.
enum NodeMetrics {
    private typealias Sample = MetricRegistry.Sample

    static func registerProcess(in metrics: MetricRegistry) {
        metrics.add { ProcessMetrics.samples() }
        metrics.add {
            [Sample("log.dropped.lines", [], LoggingSetup.droppedLineCount, isCounter: true)]
        }
    }

    static func register(_ base: NodeBase) {
        let build = [
            ("version", BuildInfo.version), ("commit", BuildInfo.commit),
            ("role", base.configuration.role.rawValue),
        ]
        base.metrics.add { [Sample("build.info", build, 1)] }
        // A process that runs several nodes counts once.
        if base.configuration.role == .gateway
            || base.shared == nil && base.configuration.disk.isEmpty
        {
            registerProcess(in: base.metrics)
        }
        base.metrics.add { [server = base.server, counters = base.pool.counters] in
            let opened = counters.connectionsMade.load(ordering: .relaxed)
            let failed = counters.connectionsFailed.load(ordering: .relaxed)
            return [
                Sample("node.connections", [], server.connectionCount),
                Sample("node.connections.opened", [], opened, isCounter: true),
                Sample("node.connection.failures", [], failed, isCounter: true),
            ]
        }
        base.metrics.add { [certificates = base.certificates] in
            guard let expiry = certificates.expiry else { return [] }
            let seconds = expiry.milliseconds / 1000
            return [Sample("node.certificate.expiry.timestamp.seconds", [], seconds)]
        }
    }
}
