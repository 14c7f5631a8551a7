import Core
import Raft

/// While a coordinator is idle, holds its replies to heartbeats until it sends its own heartbeats.
/// Two coordinators then exchange one message each way per interval, for all ranges. Pure.
///
/// Raft tolerates any delay. This one shortens a lease by at most one heartbeat interval, and does
/// not affect when a follower campaigns.
struct HeldReplies {
    /// Without a write to the log for so long, a coordinator is idle.
    static let idleAfterMilliseconds: UInt64 = 5_000

    private var held: [NodeID: [RangeMessage]] = [:]
    private var rounds: [RangeID: UInt64] = [:]

    /// - Parameters:
    ///   - mayHold: The coordinator is idle, and leads a range.
    ///   - isTick: Releases everything.
    /// - Returns: What to send now.
    mutating func pass(_ messages: [NodeID: [RangeMessage]], mayHold: Bool, isTick: Bool)
        -> [NodeID: [RangeMessage]]
    {
        if !mayHold, held.isEmpty { return messages }
        if isTick || !mayHold {
            return exchange(&held, with: [:]).merging(messages, uniquingKeysWith: +)
        }
        var due: [NodeID: [RangeMessage]] = [:]
        for (node, batch) in messages {
            let earlier = held.removeValue(forKey: node) ?? []
            if batch.count(where: { mayWait($0) }) == batch.count, earlier.isEmpty {
                held[node] = batch
            } else {
                due[node] = earlier + batch
            }
        }
        return due
    }

    /// Reads wait for the reply to a heartbeat of a new round.
    private mutating func mayWait(_ message: RangeMessage) -> Bool {
        guard case .heartbeatReply(let reply) = message.message.kind else { return false }
        return rounds.updateValue(reply.stamp.round, forKey: message.range) == reply.stamp.round
    }
}
