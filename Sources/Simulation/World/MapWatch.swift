import ClusterView
import Core
import ObjectStore

/// Looks at each state of the cluster that one gateway's process hears of.
///
/// `@unchecked Sendable`: confined to the world's thread.
final class MapWatch: @unchecked Sendable {
    private let node: String
    private let watch: ClusterWatch
    private var last = ClusterState()

    init(of node: String, _ watch: ClusterWatch) { (self.node, self.watch) = (node, watch) }

    /// - Parameter snapshot: What its operations go by from now on.
    func saw(_ state: ClusterState, as snapshot: ClusterSnapshot) {
        if let problem = problem(state, snapshot) { watch.failed("\(node): \(problem)") }
        last = state
    }

    private func problem(_ state: ClusterState, _ snapshot: ClusterSnapshot) -> String? {
        if state.revision < last.revision { return "its state of the cluster goes back in time" }
        if state.liveness.isEmpty, !last.liveness.isEmpty { return "it has forgotten who is up" }
        guard state.partitions != last.partitions else { return nil }
        if state.epoch <= last.epoch { return "the map is another, at epoch \(state.epoch) still" }
        let isUsed = state.partitions.elementsEqual(snapshot.partitions) {
            $0.nodes == $1.nodes && $0.next == $1.next
        }
        if !isUsed { return "its operations go by an older map than it has heard of" }
        let isShrinking = state.partitions.contains { place in
            !place.next.isEmpty
                && place.next.count < place.nodes.count { state.nodes[$0]?.membership != .left }
        }
        return isShrinking ? "a partition moves to fewer nodes than have it" : nil
    }
}
