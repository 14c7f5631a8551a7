import ClusterView
import Core
import ObjectStore

/// Checks each cluster state that one gateway process receives: revisions never go back, the map
/// changes only with its epoch, and no move drops a copy or changes a node's slot.
///
/// `@unchecked Sendable`: confined to the simulation's thread.
final class MapMonitor: @unchecked Sendable {
    private let node: String
    private let monitor: ClusterMonitor
    private var last = ClusterState()

    init(of node: String, _ monitor: ClusterMonitor) { (self.node, self.monitor) = (node, monitor) }

    /// - Parameter snapshot: The view that the gateway's requests use from this update on.
    func check(_ state: ClusterState, as snapshot: ClusterSnapshot) {
        if let problem = problem(state, snapshot) { monitor.failed("\(node): \(problem)") }
        last = state
    }

    private func problem(_ state: ClusterState, _ snapshot: ClusterSnapshot) -> String? {
        if state.revision < last.revision { return "its state of the cluster goes back in time" }
        if state.liveness.isEmpty, !last.liveness.isEmpty { return "it has forgotten who is up" }
        guard state.partitions != last.partitions || state.codedPartitions != last.codedPartitions
        else { return nil }
        if state.epoch <= last.epoch { return "the map is another, at epoch \(state.epoch) still" }
        // A pool can be assigned before the replicated partitions are.
        let isUsed =
            state.codedPartitions == snapshot.codedPartitions
            && (state.partitions == snapshot.partitions || state.partitions == last.partitions)
        if !isUsed { return "its operations go by an older map than it has heard of" }
        for (profile, pool) in state.codedPartitions {
            let keepsSlots = pool.allSatisfy { place in
                let next = place.next.isEmpty ? place.nodes : place.next
                return [place.nodes, next].allSatisfy {
                    $0.count == profile.width && Set($0).count == $0.count
                }
                    && zip(place.nodes, next).allSatisfy { $0 == $1 || !place.nodes.contains($1) }
            }
            if !keepsSlots {
                return "a partition lacks a node for a slot, or a node changes its slot"
            }
        }
        let isShrinking = state.partitions.contains { place in
            !place.next.isEmpty && place.next.count < state.targetReplicationFactor
                && place.next.count < place.nodes.count { state.nodes[$0]?.membership != .left }
        }
        return isShrinking ? "a partition moves to fewer nodes than have it" : nil
    }
}
