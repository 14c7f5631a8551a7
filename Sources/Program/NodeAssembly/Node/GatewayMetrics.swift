import AdminAPI
import DeliveryJobs
import Gateway
import Telemetry
import Vault

/// A gateway's own metrics, and the cluster's status, which only gateways may request.
enum GatewayMetrics {
    private typealias Sample = MetricRegistry.Sample

    /// Runs `gateway`, and keeps its metrics current meanwhile.
    static func run(_ gateway: Gateway, on base: NodeBase) async throws {
        let monitor = StatusMonitor(gateway, pool: base.pool, clocks: base.clocks)
        NodeMetrics.register(base)
        base.metrics.add { [weak gateway] in gateway.map(samples) ?? [] }
        base.metrics.add { [weak monitor] in monitor?.report.map(samples) ?? [] }
        base.metrics.add { [weak gateway] in gateway.map(ReadThroughMetrics.samples) ?? [] }
        base.metrics.add { [weak gateway] in gateway.map(ErasureMetrics.samples) ?? [] }
        base.metrics.add { [weak monitor] in monitor?.report.map(ErasureMetrics.samples) ?? [] }
        base.metrics.add { [weak gateway] in
            samples(of: gateway?.conversionStatus ?? ConversionStatus())
        }
        base.metrics.add { [weak gateway] in gateway.map(vaultSamples) ?? [] }
        base.metrics.add { [weak gateway] in
            samples(of: gateway?.migrationStatus ?? MigrationStatus(state: .none))
        }
        base.metrics.add { [weak monitor] in monitor?.report.map(TargetMetrics.samples) ?? [] }
        base.metrics.add { [weak gateway] in
            TargetMetrics.samples(of: gateway?.delivery.counters ?? [:])
        }
        async let _: Void = monitor.run()
        try await gateway.run()
    }

    private static func samples(of gateway: Gateway) -> [Sample] {
        let memory = gateway.memoryUsage
        return [
            Sample("gateway.ready", [], gateway.isReady() ? 1 : 0),
            Sample("http.connections", [], gateway.connectionCount),
            Sample("gateway.hedged.reads", [], gateway.hedgedReadCount, isCounter: true),
            Sample("gateway.direct.read.bytes", [], gateway.directReadBytes, isCounter: true),
            Sample(
                "gateway.repeated.reads", [], gateway.erasureCounts.repeatedReads, isCounter: true),
            Sample("gateway.memory.used.bytes", [], memory.usedBytes),
            Sample("gateway.memory.limit.bytes", [], memory.limitBytes),
            Sample("gateway.memory.waiting.requests", [], memory.waitingRequests),
            Sample("gateway.memory.refusals", [], memory.refusals, isCounter: true),
        ] + (gateway.backupStatus.map(samples) ?? [])
    }

    private static func vaultSamples(of gateway: Gateway) -> [Sample] {
        let results: [VaultError.Kind?] = [nil] + VaultError.Kind.allCases
        return [Sample("vault.failing", [], gateway.vaultProblem == nil ? 0 : 1)]
            + results.map {
                Sample(
                    "vault.requests", [("result", $0?.rawValue ?? "ok")],
                    gateway.vault?.requestCount($0) ?? 0, isCounter: true)
            }
    }

    private static func samples(of conversion: ConversionStatus) -> [Sample] {
        [
            Sample("conversion.remaining.bytes", [], conversion.remainingBytes),
            Sample("conversion.converted.bytes", [], conversion.convertedBytes),
            Sample("conversion.skipped.objects", [], conversion.skippedObjects),
            Sample("conversion.waiting", [], conversion.state == .waiting ? 1 : 0),
            Sample("conversion.paused", [], conversion.isPaused ? 1 : 0),
        ]
    }

    private static func samples(of migration: MigrationStatus) -> [Sample] {
        [
            Sample("migration.active", [], migration.state.isActive ? 1 : 0),
            Sample("migration.paused", [], migration.isPaused ? 1 : 0),
            Sample("migration.waiting", [], migration.waitingReason == nil ? 0 : 1),
            Sample("migration.failures", [], migration.failures),
            Sample("migration.source.bytes", [], migration.total?.bytes ?? 0),
            Sample("migration.copied.bytes", [], migration.copied.bytes),
            Sample("migration.copied.versions", [], migration.copied.versions),
        ]
    }

    private static func samples(of backups: BackupStatus) -> [Sample] {
        [
            backups.ageSeconds.map { Sample("backup.age.seconds", [], $0) },
            backups.dataAgeSeconds.map { Sample("backup.data.age.seconds", [], $0) },
            backups.readBackAgeSeconds.map { Sample("backup.read.back.age.seconds", [], $0) },
            Sample("backup.remaining.bytes", [], backups.remainingBytes ?? 0),
            Sample("backup.pinned.bytes", [], backups.pinnedBytes),
            Sample("backup.problems", [], backups.problems.count),
        ].compactMap { $0 }
    }

    /// A value that the report lacks yields no sample, rather than 0.
    static func samples(of report: ClusterReport) -> [MetricRegistry.Sample] {
        var samples = [Sample("cluster.problems", [], report.problemCount)]
        if let count = report.failuresTolerated?.coordinators {
            samples.append(Sample("failures.tolerated", [("role", "coordinator")], count))
        }
        if let count = report.failuresTolerated?.storageNodes {
            samples.append(Sample("failures.tolerated", [("role", "storage")], count))
        }
        if let usage = report.usage {
            samples.append(Sample("cluster.objects", [], usage.objects))
            samples.append(Sample("cluster.object.bytes", [], usage.bytes))
        }
        if let space = report.space {
            samples.append(Sample("cluster.usable.bytes", [], space.usableBytes))
        }
        if let skew = report.nodes.compactMap(\.clockSkewMilliseconds?.magnitude).max() {
            samples.append(Sample("cluster.clock.skew.seconds", [], Double(skew) / 1000))
        }
        if let upgrade = report.upgrade {
            samples.append(Sample("upgrade.pending", [], upgrade.isPending ? 1 : 0))
        }
        return samples
    }
}
