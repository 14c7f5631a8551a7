import Core
import Placement

/// Changing the replication factor (decision 47).
extension ClusterState {
    package var isRaisingReplication: Bool { targetReplicationFactor > replicationFactor }

    /// The copies that a partition with these replica nodes must have. During a raise, that grows
    /// with the move that adds nodes to it.
    package func requiredCopies(on nodes: [NodeID]) -> Int {
        max(replicationFactor, min(nodes.count, targetReplicationFactor))
    }

    /// Partitions that have the target number of replica nodes, none of them lost or removed.
    package var widenedPartitionCount: Int {
        let counted = Set(
            nodes(of: .storage).filter { $0.isMember || $0.membership == .draining }.map(\.id))
        return partitions.count {
            !$0.redundancy(counting: counted.contains).isShort(of: targetReplicationFactor)
                && ($0.next.isEmpty || $0.next.count >= targetReplicationFactor)
        }
    }

    /// Partitions that still have, or are moving to, more replica nodes than a lowered factor
    /// needs.
    package var surplusPartitionCount: Int {
        partitions.count { max($0.nodes.count, $0.next.count) > targetReplicationFactor }
    }

    /// A writer with an older map may not know that the partition has gained replica nodes. It
    /// would settle for the old write quorum, and queue no repair for the new nodes.
    package func oldestWriterEpoch(of partition: PartitionID) -> Epoch {
        guard partition.profile == nil else { return Epoch(rawValue: 0) }
        return isRaisingReplication
            ? epoch(of: partition) : min(epoch(of: partition), replicationEpoch)
    }
}
