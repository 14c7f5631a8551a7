import Core

/// The log positions assigned to a batch of proposed commands. A command is lost if an entry of
/// another term is committed at its index.
package struct RaftProposal: Hashable, Sendable {
    package var term: Term
    /// The first command's index; the others follow.
    package var first: LogIndex
    package var count: Int
    package init(term: Term, first: LogIndex, count: Int) {
        self.term = term
        self.first = first
        self.count = count
    }
}

/// A summary of a member's state, for status reports, metrics and deciding when to promote a
/// learner.
package struct RaftStatus: Hashable, Sendable {
    package var role = RaftRole.follower
    package var term = Term.zero
    package var leader: NodeID?
    package var last = LogPosition.zero
    package var commit = LogIndex.zero
    package var applied = LogIndex.zero
    package var membership = Membership.none
    /// On a leader, all other members; otherwise empty.
    package var peers: [Peer] = []

    package init() {}

    package struct Peer: Hashable, Sendable {
        package var node: NodeID
        package var isVoter: Bool
        /// The last entry known to be durable on the peer.
        package var match: LogIndex
        package var isReceivingSnapshot: Bool
        /// When the leader sent the latest message that the peer replied to, in milliseconds of the
        /// leader's clock; `nil` before any reply.
        package var ackedAt: UInt64?
    }
}
