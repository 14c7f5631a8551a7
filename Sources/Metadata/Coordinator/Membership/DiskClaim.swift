import ClusterView
import Core

/// Decides what happens when a storage node first registers as a disk of a machine. With the
/// `DATA_PATHS` setting, one process runs a storage node for each of its disks (decision 50).
/// `NodeController` carries out the result. Pure.
enum DiskClaim: Equatable {
    /// The disk is accepted. It replaces these disks, which are down and had the same path, so they
    /// are marked lost at once.
    case granted(replacing: [NodeID])
    /// The previous disk at this path may still be running. The new one must retry.
    case undecided
    /// Another live machine has the same name.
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
        // `isReported` is required because a new leader assumes at first that every node is up.
        let rival = siblings.first {
            $0.address != node.address && liveness[$0.id]?.state == .up
                && liveness[$0.id]?.isReported == true
        }
        if let rival {
            self = .refused(
                "NODE_ID '\(node.machine)' belongs to another live machine (at \(rival.address)): "
                    + "give this one a unique NODE_ID, or wait until the other is down")
            return
        }
        // Only a new node replaces the disks at its path. A known node that registers under another
        // machine name passes the check for a rival above, but replaces no disk.
        let previous = siblings.filter { known == nil && $0.disk == node.disk }.map(\.id)
        let areGone = previous.allSatisfy { [.down, .stopped].contains(liveness[$0]?.state) }
        self = areGone ? .granted(replacing: previous) : .undecided
    }
}
