import Core

/// The entry points for messages and for the passage of time. Terms are compared here, so the
/// handlers for each kind of message need not.
extension RaftNode {
    /// Processes a message. `now` must be read after the message arrived: the leader's lease relies
    /// on this node refusing votes for a full election timeout after receiving it.
    package mutating func step(_ message: RaftMessage, now: MonotonicTime) {
        guard message.to == id, message.from != id else { return }
        let now = now.milliseconds
        if message.term > term {
            guard handleNewerTerm(of: message, now: now) else { return }
        } else if message.term < term {
            replyToOlderTerm(of: message)
            return
        }
        switch message.kind {
        case .vote(let request): receive(request, from: message, now: now)
        case .voteReply(let reply): receive(reply, from: message, now: now)
        case .append(let request):
            guard followLeader(message.from, now: now) else { return }
            receive(request, from: message.from)
        case .heartbeat(let heartbeat):
            guard followLeader(message.from, now: now) else { return }
            receive(heartbeat, from: message.from)
        case .snapshot(let mark):
            guard followLeader(message.from, now: now) else { return }
            receive(mark, from: message.from)
        case .appendReply(let reply): receive(reply, from: message.from, now: now)
        case .heartbeatReply(let reply): receive(reply, from: message.from, now: now)
        case .timeoutNow: receiveTimeoutNow(from: message.from, now: now)
        }
    }

    /// Handles a message with a newer term, usually by becoming a follower in that term.
    ///
    /// - Returns: `false` if the message must be ignored.
    private mutating func handleNewerTerm(of message: RaftMessage, now: UInt64) -> Bool {
        switch message.kind {
        case .vote(let request):
            // A node in contact with a leader ignores vote requests. This stops disruptive
            // candidates (Raft thesis §4.2.3) and protects the leader's lease (§6.4.1).
            if !request.isForced, hasRecentLeaderContact(now: now) { return false }
            if !request.isPreVote { becomeFollower(term: message.term, leader: nil, now: now) }
        case .voteReply(let reply) where reply.isPreVote && reply.isGranted:
            break  // It carries the proposed term, which no node has entered yet.
        case .append, .heartbeat, .snapshot:
            becomeFollower(term: message.term, leader: message.from, now: now)
        case .voteReply, .appendReply, .heartbeatReply, .timeoutNow:
            becomeFollower(term: message.term, leader: nil, now: now)
        }
        return true
    }

    /// Replies with the current term, so that a stale leader or candidate steps down (Raft thesis
    /// §3.3).
    private mutating func replyToOlderTerm(of message: RaftMessage) {
        switch message.kind {
        case .append, .heartbeat, .snapshot:
            send(.heartbeatReply(.init(stamp: .zero)), to: message.from)
        case .vote(let request):
            send(
                .voteReply(.init(isPreVote: request.isPreVote, isGranted: false)),
                to: message.from)
        case .voteReply, .appendReply, .heartbeatReply, .timeoutNow: break
        }
    }

    /// Whether a leader's heartbeats are due or, in any other role, the election timer has expired.
    package func isTickDue(now: MonotonicTime) -> Bool {
        now.milliseconds >= (role == .leader ? heartbeatDue : electionDeadline)
    }

    /// Runs the timers. Call it about twice per heartbeat interval, and at least whenever
    /// ``isTickDue(now:)``.
    ///
    /// - Parameter lagMilliseconds: How long the caller has recently been kept from running, as by
    ///   a lack of CPU time. A leader waits that much longer for replies before it steps down.
    package mutating func tick(now: MonotonicTime, lagMilliseconds: UInt64 = 0) {
        let now = now.milliseconds
        if role == .leader {
            tickLeader(now: now, lagMilliseconds: lagMilliseconds)
        } else if now >= electionDeadline {
            if canCampaign, !isVotePending, !isDiskStalled(now: now) {
                startPreVote(now: now)
            } else {
                resetElectionDeadline(now: now)
            }
        }
    }
}
