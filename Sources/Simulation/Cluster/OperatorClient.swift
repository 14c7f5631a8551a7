import ClusterView
import Core
import Foundation
import Messages

/// A simulated operator's access to the cluster: reads its state and proposes commands through any
/// gateway that is up.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
struct OperatorClient: @unchecked Sendable {
    private static let attemptMilliseconds: UInt64 = 5_000

    let nodes: [SimulatedNode]

    var gateways: [SimulatedProcess] {
        nodes.filter { $0.role == .gateway }.compactMap(\.process)
    }

    /// The states of the gateways that are in contact with the leader.
    var states: [ClusterState] { gateways.compactMap(\.follower).filter(\.isFresh).map(\.state) }

    var newestState: ClusterState? { states.max { $0.revision < $1.revision } }

    /// Describes a running storage node to which a gateway sends no new chunks; `nil` if there is
    /// none.
    var avoidedNodeProblem: String? {
        for node in nodes where node.role == .storage {
            guard let id = node.process?.identity.node else { continue }
            for state in states {
                let liveness = state.liveness[id]
                let isUsed = liveness?.state == .up && liveness?.refusesWrites == false
                if !isUsed || state.nodes[id]?.isMember != true {
                    return "\(node.name) runs, and a gateway takes it for "
                        + (liveness.map { "\($0.state)" } ?? "unknown")
                }
            }
        }
        return nil
    }

    /// Describes partitions with fewer nodes than the replication factor; `nil` if there are none.
    var underassignment: String? {
        guard let state = newestState else { return nil }
        let count = state.partitions.count {
            !$0.nodes.isEmpty && $0.nodes.count < state.replicationFactor
        }
        return count > 0 ? "\(count) partitions were given to too few nodes" : nil
    }

    /// - Returns: `nil` if the outcome is unknown.
    func propose(_ fill: (inout ProtoSystemCommand) -> Void) async -> ProtoCatalogueFailure? {
        guard let process = gateways.first, let catalogue = process.catalogue else { return nil }
        var random = Randomness.system
        var command = ProtoSystemCommand()
        command.id = Data(CommandID.random(using: &random).bytes)
        command.timeMs = process.clocks.wall.milliseconds
        fill(&command)
        let deadline = MonotonicTime(
            milliseconds: process.clocks.monotonic.milliseconds + Self.attemptMilliseconds)
        return try? await catalogue.propose(system: command, deadline: deadline).failure
    }
}
