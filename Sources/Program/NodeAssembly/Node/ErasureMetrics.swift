import AdminAPI
import Gateway
import Telemetry

/// A gateway's metrics of erasure coding and of the failures that the cluster survives.
enum ErasureMetrics {
    private typealias Sample = MetricRegistry.Sample

    static func samples(of gateway: Gateway) -> [MetricRegistry.Sample] {
        let counts = gateway.erasureCounts
        return [
            Sample("erasure.coded.chunks", [], counts.codedChunks, isCounter: true),
            Sample("erasure.fallback.chunks", [], counts.fallbackChunks, isCounter: true),
            Sample("erasure.reconstructed.blocks", [], counts.reconstructedBlocks, isCounter: true),
            Sample("erasure.hedged.reads", [], counts.hedgedReads, isCounter: true),
        ]
    }

    static func samples(of report: ClusterReport) -> [MetricRegistry.Sample] {
        guard report.isStale != true else { return [] }
        var samples = [
            Sample("erasure.info", [("profile", report.erasure?.profile ?? "off")], 1),
            Sample("erasure.fallback.profiles", [], report.erasure?.fallbackProfiles.count ?? 0),
        ]
        if let count = report.mayFail?.overall {
            samples += [("disk", count.disks), ("machine", count.machines), ("zone", count.zones)]
                .map { Sample("domain.failures.tolerated", [("domain", $0)], $1) }
        }
        return samples
    }
}
