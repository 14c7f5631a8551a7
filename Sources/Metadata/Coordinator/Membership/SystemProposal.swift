import ClusterView
import Core
import Logging
import Messages
import NIOCore
import SwiftProtobuf

/// Proposes a coordinator's own commands to a range that it leads, filling in the command id and
/// timestamp. A command that the catalogue rejects as too old is retried once with a later
/// timestamp.
enum SystemProposal {
    /// Proposes to the system range.
    ///
    /// - Returns: `nil` if the proposal failed or its outcome is unknown. The caller then rereads
    ///   the state, and proposes again if that is still needed.
    static func propose(
        _ consensus: any Consensus, _ clocks: any Clocks, _ logger: Logger,
        _ fill: @Sendable (inout ProtoSystemCommand) -> Void
    ) async -> ProtoSystemResult? {
        var random = Randomness.system
        var command = ProtoSystemCommand.with {
            $0.id = CommandID.random(using: &random).data
            $0.timeMs = clocks.wall.milliseconds
        }
        fill(&command)
        return await propose(command, to: .system, consensus, logger)
    }

    /// The same for a data range.
    static func propose(
        _ range: RangeID, _ consensus: any Consensus, _ clocks: any Clocks, _ logger: Logger,
        _ fill: @Sendable (inout ProtoRangeCommand) -> Void
    ) async -> ProtoRangeResult? {
        var random = Randomness.system
        var command = ProtoRangeCommand.with {
            $0.id = CommandID.random(using: &random).data
            $0.timeMs = clocks.wall.milliseconds
        }
        fill(&command)
        return await propose(command, to: range, consensus, logger)
    }

    private static func propose<Result: CatalogueResult>(
        _ command: some CatalogueCommand, to range: RangeID, _ consensus: any Consensus,
        _ logger: Logger
    ) async -> Result? {
        let result: Result? = await proposeOnce(command, to: range, consensus, logger)
        guard let result, let renewed = command.postdated(after: result) else { return result }
        return await proposeOnce(renewed, to: range, consensus, logger)
    }

    private static func proposeOnce<Result: SwiftProtobuf.Message>(
        _ command: some SwiftProtobuf.Message, to range: RangeID, _ consensus: any Consensus,
        _ logger: Logger
    ) async -> Result? {
        do {
            let bytes: [UInt8] = try command.serializedBytes()
            let outcome = await consensus.propose(
                range, bytes, deadline: consensus.commitDeadline(NodeController.proposeDeadline))
            if case .done(let result) = outcome { return try Result(serializedBytes: result) }
            logger.debug("a proposal did not get through", metadata: ["range": "\(range)"])
        } catch {
            logger.error(
                "cannot encode a catalogue command or decode its result",
                metadata: ["range": "\(range)", "error": "\(error)"])
        }
        return nil
    }
}

extension ProtoSetMembership {
    static func of(_ node: NodeID, _ membership: ProtoMembership) -> Self {
        .with {
            $0.node = node.data
            $0.membership = membership
        }
    }
}
