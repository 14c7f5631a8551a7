import Core
import Synchronization

/// The unreachable nodes that block partition moves. ``PartitionMover`` updates the set on the
/// system range's leader, and `dstnode status` reports it.
final class MoveBlockers: Sendable {
    private let nodes = Mutex<Set<NodeID>>([])

    static let text =
        "it cannot reach other storage nodes to copy partitions, or they cannot reach it: check its "
        + "ADVERTISE_ADDRESS, firewalls and its log"

    var unreachable: Set<NodeID> { nodes.withLock { $0 } }

    /// Replaces the set, and returns the nodes that are new in it.
    func update(_ unreachable: Set<NodeID>) -> Set<NodeID> {
        nodes.withLock { nodes in
            defer { nodes = unreachable }
            return unreachable.subtracting(nodes)
        }
    }
}
