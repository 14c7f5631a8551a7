import Core
import Placement

/// The conditions of `/ready?redundancy`. Unlike the conditions for a launch, these concern one
/// node: a failure elsewhere must not keep every restarted node unready.
extension ClusterState {
    package var areAllMembersUp: Bool {
        nodes.values.allSatisfy { !$0.isMember || liveness[$0.id]?.state == .up }
    }

    /// - Returns: Why the node has not rejoined yet; `nil` once the leader lists it as up and
    ///   caught up.
    package func rejoinBlocker(of node: NodeID) -> String? {
        guard let entry = liveness[node], entry.state == .up, isActive(node) else {
            return "the cluster does not list this node as up yet"
        }
        return entry.isBehind ? "the cluster lists this node as catching up" : nil
    }

    /// - Parameter startedBlank: The node joined the cluster in this process. After a restart, a
    ///   replacement is recognized by its predecessor of the same name.
    /// - Returns: `nil` unless the storage node is new and could restore a partition's redundancy.
    package func rebuildBlocker(of node: NodeID, startedBlank: Bool) -> String? {
        guard let me = nodes[node], me.isMember else { return nil }
        let count = allPlaces.count { partition in
            guard !partition.nodes.contains(node),
                startedBlank || partition.nodes.contains(where: { nodes[$0]?.name == me.name })
            else { return false }
            let live = partition.redundancy(counting: mayRespond)
            return live.isReadable && live.isShort(of: requiredCopies(on: partition.nodes))
        }
        return count == 0 ? nil : "\(count) partitions have yet to be rebuilt"
    }

    /// The nodes that may have copies which `node` lacks; none unless it holds the partition.
    package func catchUpSources(of partition: PartitionID, for node: NodeID) -> [NodeID] {
        let replicas = self[partition].nodes
        return replicas.contains(node) ? replicas.filter { $0 != node && mayRespond($0) } : []
    }

    /// Whether a replica node is down or lost, so that its queued repairs cannot be done.
    package var hasUnavailableReplica: Bool {
        allPlaces.contains { !$0.nodes.allSatisfy(mayRespond) }
    }

    /// A node that is down, lost or removed, and belongs to a partition with too few nodes left to
    /// read from.
    package var nodeWithUnreadableData: NodeID? {
        allPlaces.first { !$0.nodes.isEmpty && !$0.redundancy(counting: mayRespond).isReadable }?
            .nodes.filter { !mayRespond($0) }
            .max { nodes[$0]?.membership == .left && nodes[$1]?.membership != .left }
    }

    /// A suspect node counts: within seconds it is up again, or down.
    private func mayRespond(_ node: NodeID) -> Bool {
        isActive(node) && (liveness[node]?.state == .up || liveness[node]?.state == .suspect)
    }

    private func isActive(_ node: NodeID) -> Bool {
        nodes[node]?.membership == .member || nodes[node]?.membership == .draining
    }
}
