import Core

/// Why ``RaftNode`` rejected a request. The request had no effect.
package enum RaftError: Error, Hashable, Sendable {
    /// Retry on `leader`, or on any other member if the leader is unknown.
    case notLeader(leader: NodeID?)
    /// Too many unapplied bytes or pending reads. Shed the request.
    case overloaded
    /// Leadership is being transferred to `to`. Retry on that node shortly.
    case transferring(to: NodeID)
    /// The leader has yet to commit an entry of its term, or the previous membership change. Retry
    /// later.
    case membershipBusy
    /// The change has no effect, or would leave no voter or too many members. Do not retry.
    case membershipPointless
    /// The target of a leadership transfer must be a voter other than the leader. Do not retry.
    case notAnotherVoter
    /// A command exceeds ``RaftLimits/commandBytesMax``. Do not retry.
    case commandTooLarge
}
