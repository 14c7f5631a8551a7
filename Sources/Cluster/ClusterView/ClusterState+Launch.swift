import Core
import Placement

/// When a new node may report its launch as complete, which lets its auto scaling group terminate
/// an old one.
extension ClusterState {
    /// - Returns: What a new storage node still waits for; `nil` once it has its share and the
    ///   cluster has its full redundancy.
    package func storageLaunchBlocker(of node: NodeID) -> String? {
        let degraded = allPlaces.count { partition in
            partition.redundancy { liveness[$0]?.state == .up }.isShort(of: targetReplicationFactor)
        }
        if degraded > 0 { return "\(degraded) partitions are under-replicated" }
        let counts = partitionCounts
        let draining = nodes(of: .storage).first {
            $0.membership == .draining && counts[$0.id] != nil
        }
        if let draining { return "\(draining.name) is still draining" }
        let moving = allPlaces.count { !$0.next.isEmpty }
        if moving > 0 { return "\(moving) partitions are moving" }
        return counts[node] == nil ? "this node holds no partition yet" : nil
    }

    /// An auto scaling group that grew to five during a refresh keeps a stopped voter until
    /// `REPAIR_DELAY` ends. That does not block the launch while the other voters are enough and
    /// tolerate a failure.
    ///
    /// - Parameter expectedCount: `BOOTSTRAP_EXPECT`.
    /// - Returns: What a new coordinator still waits for in a range with these voters; `nil` for
    ///   nothing.
    package func coordinatorLaunchBlocker(voters: [NodeID], expectedCount: Int) -> String? {
        let up = voters.filter { liveness[$0]?.state == .up }
        if let leaving = up.first(where: { liveness[$0]?.refusesWrites == true }) {
            return "the voter \(nodes[leaving]?.name ?? "\(leaving)") is still leaving"
        }
        let healthy = up.count { liveness[$0]?.isBehind == false }
        let toleratesFailure = (healthy - 1) * 2 > voters.count
        if healthy == voters.count || healthy >= expectedCount && toleratesFailure { return nil }
        return "only \(healthy) of \(voters.count) voters are up and have caught up"
    }
}
