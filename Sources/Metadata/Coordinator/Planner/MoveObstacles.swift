import Core
import Synchronization

/// Nodes that moves of partitions wait for in vain, for `dstnode status`. Of the system range's
/// leader; nobody else moves anything.
final class MoveObstacles: Sendable {
    private let nodes = Mutex<Set<NodeID>>([])

    static let text =
        "it cannot reach other storage nodes to copy partitions, or they cannot reach it: check its "
        + "ADVERTISE_ADDRESS, firewalls and its log"

    var unreachable: Set<NodeID> { nodes.withLock { $0 } }

    /// - Returns: Those that were not among them before.
    func update(_ unreachable: Set<NodeID>) -> Set<NodeID> {
        nodes.withLock { nodes in
            defer { nodes = unreachable }
            return unreachable.subtracting(nodes)
        }
    }
}
