import Core
import Placement

/// What the storage nodes can hold, and which of them the cluster can do without.
extension ClusterState {
    /// Of the storage nodes that are members, up or not.
    package var topology: Topology { topology(of: nodes(of: .storage).filter(\.isMember)) }

    package func topology(of nodes: [Node]) -> Topology {
        Topology(
            nodes: nodes.map {
                LayoutNode(
                    id: $0.id, zone: $0.zone, machine: $0.machine, capacityBytes: $0.capacityBytes)
            }, replicationFactor: targetReplicationFactor)
    }

    /// ERASURE_CODING from formation, while it may still change the cluster's profile.
    package var pendingErasureSetting: ErasureSetting? {
        isErasureFixed || initialErasureSetting == .off ? nil : initialErasureSetting
    }

    /// The storage nodes on the machine of `node`, itself included.
    package func machine(of node: Node) -> Set<NodeID> {
        if node.machine.isEmpty { return [node.id] }
        return Set(nodes(of: .storage).filter { $0.machine == node.machine }.map(\.id))
    }

    /// Why the other members cannot take over from these nodes, with the remedy; `nil` if they can.
    /// It completes a sentence such as "Without storage-1".
    ///
    /// - Parameter afterConversion: Ignores the pools that no policy uses. A draining node keeps
    ///   their fragments until they are converted.
    package func shortage(without leaving: Set<NodeID>, afterConversion: Bool = false) -> String? {
        let others = nodes(of: .storage).count { $0.isMember && !leaving.contains($0.id) }
        let active = activeProfiles
        guard let widest = (afterConversion ? active : active.union(codedPartitions.keys)).max(),
            widest.width > max(others, targetReplicationFactor)
        else {
            let missing = targetReplicationFactor - others
            guard missing > 0 else { return nil }
            return "there are \(others) storage nodes for \(targetReplicationFactor) copies: add "
                + (missing == 1 ? "one first" : "\(missing) first")
                + (others > 0 ? ", or lower REPLICATION_FACTOR" : "")
        }
        let remedy =
            active.contains(widest)
            ? "convert to a narrower profile with `dstnode erasure set`"
            : "wait until its chunks are converted and deleted (`dstnode erasure status`, "
                + "GARBAGE_GRACE, backup pins; removed objects keep theirs for the whole undo "
                + "window, or until `dstnode undo purge`)"
        return "there are \(others) storage nodes for the \(widest.width) fragments of \(widest): "
            + "add \(widest.width - others) first, or \(remedy)"
    }
}
