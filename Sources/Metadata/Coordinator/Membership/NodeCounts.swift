import ClusterView
import Core

/// The number of nodes with one role and state, for metrics.
package struct NodeCount: Equatable, Sendable {
    package let role: NodeRole
    /// `up`, `suspect`, `down`, `stopped`, or `lost`.
    package let state: String
    package let count: Int

    private static let states = ["up", "suspect", "down", "stopped", "lost"]

    /// The counts of every role and state, including zeros, since alerts need a 0 rather than a
    /// missing series. Removed nodes are not counted.
    package static func all(in state: ClusterState) -> [NodeCount] {
        var counts: [NodeRole: [String: Int]] = [:]
        for node in state.nodes.values where node.membership != .left {
            counts[node.role, default: [:]][name(of: node, in: state), default: 0] += 1
        }
        return NodeRole.allCases.flatMap { role in
            states.map { NodeCount(role: role, state: $0, count: counts[role]?[$0] ?? 0) }
        }
    }

    private static func name(of node: ClusterState.Node, in state: ClusterState) -> String {
        if node.membership == .lost { return "lost" }
        switch state.liveness[node.id]?.state {
        case .up: return "up"
        case .suspect: return "suspect"
        case .stopped: return "stopped"
        case .down, .unknown, .UNRECOGNIZED, nil: return "down"
        }
    }
}
