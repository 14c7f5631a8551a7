import Core

/// A message between members of a group. It may be lost, duplicated, delayed or reordered, but
/// never altered.
package struct RaftMessage: Hashable, Sendable {
    package var from: NodeID
    package var to: NodeID
    /// The sender's term. A pre-vote request and a reply that grants it carry the proposed term.
    package var term: Term
    package var kind: Kind

    package init(from: NodeID, to: NodeID, term: Term, kind: Kind) {
        self.from = from
        self.to = to
        self.term = term
        self.kind = kind
    }

    package enum Kind: Hashable, Sendable {
        case vote(VoteRequest)
        case voteReply(VoteReply)
        case append(AppendRequest)
        case appendReply(AppendReply)
        case heartbeat(Heartbeat)
        case heartbeatReply(HeartbeatReply)
        /// Never sent by ``RaftNode`` itself. The sender's caller puts it in front of the
        /// snapshot's bytes (see ``RaftReady/snapshotsToSend``), and the receiver's caller steps it
        /// once all bytes have arrived.
        case snapshot(SnapshotMark)
        /// Tells the target of a leadership transfer to campaign at once (Raft thesis §3.10).
        case timeoutNow
    }

    /// RequestVote (Raft thesis §3.4), or a pre-vote (§9.6), which changes no node's term.
    package struct VoteRequest: Hashable, Sendable {
        package var isPreVote: Bool
        /// The election is a leadership transfer (`timeoutNow`), so recent contact with a leader is
        /// no reason to refuse the vote.
        package var isForced: Bool
        /// The candidate's last log entry.
        package var last: LogPosition
        package init(isPreVote: Bool, isForced: Bool, last: LogPosition) {
            self.isPreVote = isPreVote
            self.isForced = isForced
            self.last = last
        }
    }

    package struct VoteReply: Hashable, Sendable {
        package var isPreVote: Bool
        package var isGranted: Bool
        package init(isPreVote: Bool, isGranted: Bool) {
            self.isPreVote = isPreVote
            self.isGranted = isGranted
        }
    }

    /// Attached by the leader to appends and heartbeats, and echoed in the reply. The echo extends
    /// the leader's lease and confirms reads; `zero` does neither.
    package struct Stamp: Hashable, Sendable {
        package static let zero = Stamp(sentAt: 0, round: 0)
        /// The send time in milliseconds of the leader's clock. Other nodes do not interpret it.
        package var sentAt: UInt64
        /// The leader's latest ReadIndex round at the time of sending (Raft thesis §6.4).
        package var round: UInt64
        package init(sentAt: UInt64, round: UInt64) {
            self.sentAt = sentAt
            self.round = round
        }
    }

    /// AppendEntries (Raft thesis §3.5).
    package struct AppendRequest: Hashable, Sendable {
        /// The entry before the first of `entries`.
        package var previous: LogPosition
        /// Contiguous, from `previous.index.next`; may be empty.
        package var entries: [RaftEntry]
        package var commit: LogIndex
        package var stamp: Stamp
        package init(
            previous: LogPosition, entries: [RaftEntry], commit: LogIndex, stamp: Stamp
        ) {
            self.previous = previous
            self.entries = entries
            self.commit = commit
            self.stamp = stamp
        }
    }

    package struct AppendReply: Hashable, Sendable {
        package enum Outcome: Hashable, Sendable {
            /// The follower's durable log matches the leader's up to this index.
            case matched(LogIndex)
            /// The follower's log does not match at `previous`. `hint` is the latest position at
            /// which it might (Raft thesis §3.5).
            case rejected(previous: LogIndex, hint: LogPosition)
        }
        package var outcome: Outcome
        package var stamp: Stamp
        package init(outcome: Outcome, stamp: Stamp) {
            self.outcome = outcome
            self.stamp = stamp
        }
    }

    package struct Heartbeat: Hashable, Sendable {
        /// The leader's commit index, capped at the receiver's match index.
        package var commit: LogIndex
        /// The uncapped commit index, which shows a follower how far behind it is.
        package var leaderCommit: LogIndex
        package var stamp: Stamp
        package init(commit: LogIndex, leaderCommit: LogIndex, stamp: Stamp) {
            self.commit = commit
            self.leaderCommit = leaderCommit
            self.stamp = stamp
        }
    }

    package struct HeartbeatReply: Hashable, Sendable {
        package var stamp: Stamp
        package init(stamp: Stamp) { self.stamp = stamp }
    }
}
