import ClusterView
import Core

/// What follows when a disk registers with a machine for the first time (decision 50). Pure.
enum DiskClaim: Equatable {
    /// A new disk replaces the disks that are down at its path: they are marked lost at once.
    case granted(replacing: [NodeID])
    /// The previous disk at its path may still be running. The new one asks again.
    case undecided
    case refused(String)

    init(of node: ClusterState.Node, in state: ClusterState, _ liveness: [NodeID: Liveness.Entry]) {
        let known = state.nodes[node.id]
        guard node.role == .storage, !node.machine.isEmpty, known?.machine != node.machine else {
            self = .granted(replacing: [])
            return
        }
        let siblings = state.nodes(of: .storage).filter {
            $0.machine == node.machine && ($0.isMember || $0.membership == .draining)
        }
        let rival = siblings.first {
            $0.address != node.address && liveness[$0.id]?.state == .up
                && liveness[$0.id]?.isHeard == true
        }
        if let rival {
            self = .refused(
                "NODE_ID '\(node.machine)' belongs to another live machine (at \(rival.address)): "
                    + "give this one a unique NODE_ID, or wait until the other is down")
            return
        }
        let previous = siblings.filter { known == nil && $0.disk == node.disk }.map(\.id)
        let areGone = previous.allSatisfy { [.down, .stopped].contains(liveness[$0]?.state) }
        self = areGone ? .granted(replacing: previous) : .undecided
    }
}
