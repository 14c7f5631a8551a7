import Coordinator
import Core
import NodeSettings
import Telemetry

/// A coordinator's metrics about the cluster. ``ConsensusMetrics`` has those of its Raft groups.
enum CoordinatorMetrics {
    private typealias Sample = MetricRegistry.Sample

    static func register(_ coordinator: Coordinator, on base: NodeBase) {
        NodeMetrics.register(base)
        let metrics = base.metrics
        metrics.add {
            coordinator.nodeCounts.map {
                Sample("nodes", [("role", $0.role.rawValue), ("state", $0.state)], $0.count)
            }
        }
        metrics.add { coordinator.partitionCounts.map(samples) ?? [] }
        metrics.add { [Sample("copies.missing", [], coordinator.missingCopies)] }
        metrics.add { RepairMetrics.samples(of: coordinator.moveCounts) }
        metrics.add { samples(of: coordinator.lifecycle.state) }
        metrics.add { [clocks = base.clocks] in
            CensusMetrics.samples(of: coordinator.censusTotals, now: clocks.wall)
        }
        if let interval = base.configuration.settings[.data.fsckInterval] {
            metrics.add { [Sample("census.interval.seconds", [], interval / .seconds(1))] }
        }
        metrics.add {
            guard let state = coordinator.clusterState else { return [] }
            return [
                Sample("hold", [], state.hold.isSet ? 1 : 0),
                Sample("feature.version", [], state.featureVersion),
            ]
        }
    }

    private static func samples(of state: LifecycleProgress.State) -> [Sample] {
        let counts = state.counts
        let actions = [
            ("current", counts.current), ("noncurrent", counts.noncurrent),
            ("marker", counts.markers), ("upload", counts.uploads),
        ]
        return actions.map { Sample("lifecycle.expired", [("kind", $0)], $1, isCounter: true) } + [
            Sample("lifecycle.skipped", [("reason", "locked")], counts.locked, isCounter: true),
            Sample("lifecycle.skipped", [("reason", "changed")], counts.changed, isCounter: true),
            Sample("lifecycle.removed.bytes", [], counts.bytes, isCounter: true),
            Sample("lifecycle.examined", [], counts.examined, isCounter: true),
            Sample("lifecycle.passes", [], counts.passes, isCounter: true),
            Sample("lifecycle.failures", [], counts.failures, isCounter: true),
            Sample("lifecycle.buckets", [], state.buckets),
            Sample("lifecycle.backlog.seconds", [], Double(state.backlogMilliseconds) / 1000),
        ]
    }

    private static func samples(of counts: PartitionCounts) -> [Sample] {
        [
            Sample("partitions", [], counts.total),
            Sample("partitions.under.replicated", [], counts.underReplicated),
            Sample("partitions.moving", [], counts.moving),
            Sample("replication.factor", [], counts.replicationFactor),
        ]
    }
}
