import ClusterView
import Core
import Messages
import Placement

extension ProtoMoveStatus {
    /// Counts the partition copies and fragments that moves have yet to create, by what they are
    /// waiting for. ``PartitionMover`` publishes the result for the repair status. Pure.
    ///
    /// - Parameters:
    ///   - target: The planned nodes of each partition, in the order of `state.allPlaces`; empty if
    ///     they are not known yet.
    ///   - down: Nodes without a recent heartbeat.
    ///   - full: Nodes that accept no partitions for now.
    ///   - done: The pulls (copies of a partition to a destination node) that have succeeded, of
    ///     moves that are not committed yet.
    init(
        _ state: ClusterState, target: [[NodeID]], down: Set<NodeID>, full: Set<NodeID>,
        done: Set<PartitionPlanner.PullID>
    ) {
        self.init()
        let liveNodes = Set(
            state.nodes(of: .storage).filter { $0.isMember || $0.membership == .draining }.map(\.id)
        )
        let factor = state.replicationFactor
        for (index, (partition, place)) in zip(state.allPartitions, state.allPlaces).enumerated()
        where !place.nodes.isEmpty {
            let replicaNodes = place.nodes.filter(liveNodes.contains)
            guard place.redundancy(counting: liveNodes.contains).isReadable else {
                noSource += 1
                continue
            }
            let live = place.redundancy { liveNodes.contains($0) && !down.contains($0) }
            if live.isLastCopy(of: factor) { lastCopies += 1 }
            let isMoving = !place.next.isEmpty
            let planned = target.isEmpty ? place.nodes : target[index]
            let wanted = (isMoving ? place.next : planned).filter(liveNodes.contains)
            let width = place.profile?.width ?? state.targetReplicationFactor
            noDestination += UInt64(max(0, width - wanted.count))
            for node in wanted {
                if replicaNodes.contains(node) {
                    if down.contains(node) { awaitingDelay += 1 }
                } else if full.contains(node) {
                    noDestination += 1
                } else if !isMoving {
                    notBegun += 1
                } else if !done.contains(
                    .init(
                        partition: partition, destination: node, epoch: state.epoch(of: partition)))
                {
                    inProgress += 1
                }
            }
        }
        self.full = full.intersection(liveNodes).sorted().map(\.data)
    }
}
