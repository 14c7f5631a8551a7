import Core
import Raft

/// While a coordinator is idle, delays its heartbeat replies until it sends its own heartbeats. Two
/// coordinators then exchange one message each way per interval, for all ranges. ``HostLoop``
/// passes all outgoing messages through it.
///
/// Raft tolerates any delay. This one shortens the leader's read lease by at most one heartbeat
/// interval, and does not affect when a follower campaigns.
struct HeldReplies {
    /// A coordinator is idle after this long without a write to the log.
    static let idleAfterMilliseconds: UInt64 = 5_000

    private var held: [NodeID: [RangeMessage]] = [:]
    /// The heartbeat round of the last reply examined, for each range.
    private var rounds: [RangeID: UInt64] = [:]

    /// - Parameters:
    ///   - mayHold: Whether the coordinator is idle and leads a range.
    ///   - isTick: Whether the loop's timer caused this call, which releases all held replies.
    /// - Returns: The messages to send now.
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

    /// Only a repeated reply for the same heartbeat round may wait. Linearizable reads on the
    /// leader depend on the first reply of a new round.
    private mutating func mayWait(_ message: RangeMessage) -> Bool {
        guard case .heartbeatReply(let reply) = message.message.kind else { return false }
        return rounds.updateValue(reply.stamp.round, forKey: message.range) == reply.stamp.round
    }
}
