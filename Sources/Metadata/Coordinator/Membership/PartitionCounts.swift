import ClusterView

/// The numbers of under-replicated and moving partitions, for metrics. They are counted the same
/// way as for `dstnode status`.
package struct PartitionCounts: Equatable, Sendable {
    package let total: Int
    package let underReplicated: Int
    package let moving: Int
    package let replicationFactor: Int

    /// `nil` before the state of an initialized cluster has arrived.
    init?(_ state: ClusterState) {
        guard state.replicationFactor > 0 else { return nil }
        let up = Set(state.liveness.filter { $0.value.state == .up }.keys)
        let planner = PartitionPlanner(state: state, up: up)
        total = state.allPlaces.count
        underReplicated = planner.underReplicatedCount
        moving = planner.movingCount
        replicationFactor = state.replicationFactor
    }
}
