import ChunkStore
import Coordinator
import Core
import Messages
import NodeConfiguration
import NodeSettings
import StorageNode
import Telemetry

/// Builds a `StorageNode` from a ``NodeBase`` and its settings, and runs it.
enum StorageAssembly {
    static func run(_ base: NodeBase) async throws {
        let probe = DiskProbe(base.directory, clocks: base.clocks)
        let node = node(
            on: base, probe: probe, sharesCatalogueDisk: base.configuration.isAllInOne,
            problems: base.problems)
        let catchUp = CatchUp(node)
        probe.skipProbes { [weak node] in node?.takesProbe() ?? true }
        try await base.serve(
            NodeChecks(
                isOpen: { node.isOpen }, disk: probe,
                problem: { node.problem }, unreadiness: { await node.unreadiness() },
                redundancy: { catchUp.blocker() },
                departing: DepartureHooks(
                    depart: { node.depart($0) },
                    departureBlocker: { departureBlocker(of: node, base) }))
        ) {
            async let _: Void = LaunchWatch.run(base.host) { await node.launchBlocker() }
            async let _: Void = catchUp.run()
            try await node.run()
        }
    }

    /// A node that never joined, as after an abandoned launch, holds no data.
    static func departureBlocker(of node: StorageNode, _ base: NodeBase) -> String? {
        base.directory.identity.cluster == nil ? nil : node.departureBlocker
    }

    /// Creates the node and registers its metrics. Blocks.
    ///
    /// - Parameter probe: `nil` for a disk of `DATA_PATHS`, whose supervisor acts on its probe.
    static func node(
        on base: NodeBase, disk: StorageNode.Disk? = nil, probe: DiskProbe? = nil,
        sharesCatalogueDisk: Bool, problems: @escaping @Sendable () -> [String]
    ) -> StorageNode {
        let configuration = base.configuration
        let directory = base.directory
        var settings = StorageNode.Configuration(
            node: directory.identity.node, nodeName: configuration.nodeName,
            address: configuration.advertiseAddress.description, zone: configuration.zone,
            version: BuildInfo.version, directory: directory.path,
            capacityBytes: configuration.capacityBytes, settings: configuration.settings)
        if sharesCatalogueDisk {
            settings.keptFreeBytes = CatalogueBudget(directory: directory.path).reservedBytes
        }
        var dependencies = StorageNode.Dependencies(
            pool: base.pool, server: base.server, addresses: base.addresses,
            clocks: base.clocks, logger: base.logger, seeds: base.seeds,
            cluster: directory.identity.cluster,
            clusterIsKnown: { try directory.join($0) })
        dependencies.problems = problems
        dependencies.disk = disk
        dependencies.isDiskFaulty = { probe?.fault != nil }
        dependencies.raiseDirectoryFormat = { try directory.raiseFormat() }
        let node = StorageNode(settings, on: dependencies)
        registerMetrics(of: node, on: base)
        return node
    }

    private static func registerMetrics(of node: StorageNode, on base: NodeBase) {
        NodeMetrics.register(base)
        if let interval = base.configuration.settings[.data.scrubInterval] {
            base.metrics.add {
                [MetricRegistry.Sample("scrub.interval.seconds", [], interval / .seconds(1))]
            }
        }
        base.metrics.add {
            guard let (usage, counters) = node.storeStatistics else { return [] }
            return samples(usage, counters) + [
                count("swept", node.sweptChunks), count("scrubbed", node.scrubbedChunks),
                count("recovered", node.recoveredChunks),
                count("sweep.examined", node.sweepExaminedChunks),
                MetricRegistry.Sample("sweep.brake.engaged", [], node.isSweepBraked ? 1 : 0),
            ]
        }
        base.metrics.add { RepairMetrics.samples(of: node.repairBudget) }
        base.metrics.add { [clocks = base.clocks] in
            let damage = node.damage
            return [
                MetricRegistry.Sample("disk.damage.found", [], damage.count, isCounter: true),
                MetricRegistry.Sample("disk.damage.pending", [], damage.isPending ? 1 : 0),
            ] + (node.scrubStatus.map { samples($0, now: clocks.wall) } ?? [])
        }
    }

    private static func samples(_ scrub: ProtoScrubReply, now: WallTime) -> [MetricRegistry.Sample]
    {
        var samples = [
            MetricRegistry.Sample("chunks.corrupt", [], scrub.corruptChunks),
            MetricRegistry.Sample("scrub.running", [], scrub.isRunning ? 1 : 0),
            MetricRegistry.Sample("scrub.progress.ratio", [], Double(scrub.percent ?? 0) / 100),
        ]
        if scrub.state.hasLast {
            let age = max(0, now.milliseconds - scrub.state.last.finishedMs) / 1000
            samples.append(MetricRegistry.Sample("scrub.last.age.seconds", [], age))
            samples.append(
                MetricRegistry.Sample("scrub.last.corrupt", [], scrub.state.last.corrupt))
        }
        return samples
    }

    private static func count(_ name: String, _ value: UInt64) -> MetricRegistry.Sample {
        MetricRegistry.Sample("chunks.\(name)", [], value, isCounter: true)
    }

    private static func samples(
        _ usage: ChunkStoreUsage, _ counters: ChunkStoreCounters
    ) -> [MetricRegistry.Sample] {
        [
            MetricRegistry.Sample("capacity.bytes", [], usage.capacityBytes),
            MetricRegistry.Sample("used.bytes", [], usage.usedBytes),
            MetricRegistry.Sample("free.bytes", [], usage.freeBytes),
            MetricRegistry.Sample("chunks.stored", [], usage.chunkCount),
            MetricRegistry.Sample("fragments.stored", [], usage.fragmentCount),
            MetricRegistry.Sample("chunks.segments", [], usage.segmentCount),
            count("written", counters.chunksWritten),
            count("written.bytes", counters.bytesWritten),
            count("read.bytes", counters.bytesRead),
            count("deleted", counters.chunksDeleted),
            count("commit.groups", counters.commitGroups),
            count("syncs", counters.segmentSyncs + counters.tombstoneSyncs),
            count("corrupt.blocks", counters.corruptBlocks),
        ]
    }
}
