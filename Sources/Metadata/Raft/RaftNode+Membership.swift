import Core

/// The second half of a `promotePair`: `node` becomes a voter once the entry at `first`, which
/// promotes the other learner, is durable.
struct SecondPromotion: Hashable, Sendable {
    let node: NodeID
    let first: LogPosition
}

/// Membership changes and leadership transfer.
extension RaftNode {
    /// Proposes a single-server change (Raft thesis §4.1). It takes effect at once, and is complete
    /// when the entry at the returned position is committed.
    package mutating func proposeMembership(
        _ change: MembershipChange, now: MonotonicTime
    ) throws(RaftError) -> LogPosition {
        try checkProposal()
        // Allow one change at a time, and none before an entry of this term is committed. Otherwise
        // the changes of two leaders could have disjoint majorities (Ongaro, raft-dev, 10 July
        // 2015).
        guard commit >= termStart, memberships.currentIndex <= commit else {
            throw .membershipBusy
        }
        guard let changed = membership.applying(change),
            changed.voters.count + changed.learners.count <= RaftLimits.membersMax
        else { throw .membershipPointless }
        guard case .promotePair(_, let second) = change else { return append(changed, now: now) }
        guard membership.voters == [id], changed.isLearner(second) else {
            throw .membershipPointless
        }
        let position: LogPosition = append(changed, now: now)
        secondPromotion = SecondPromotion(node: second, first: position)
        return position
    }

    /// Completes ``MembershipChange/promotePair(_:_:)``.
    ///
    /// This does not wait for the first promotion to commit. The one-at-a-time rule exists to stop
    /// the old membership from electing a leader that lacks the change. Here the old membership is
    /// this node alone, and any other leader must have the entry too. So once the entry is durable
    /// locally it can never be truncated, just as if it were committed.
    mutating func promoteSecondIfDue(now: MonotonicTime) {
        guard let due = secondPromotion, durable >= due.first.index else { return }
        secondPromotion = nil
        guard term == due.first.term, memberships.currentIndex == due.first.index, transfer == nil,
            let changed = membership.applying(.promote(due.node))
        else { return }
        _ = append(changed, now: now)
    }

    private mutating func append(_ changed: Membership, now: MonotonicTime) -> LogPosition {
        appendOwn(.membership(changed))
        memberships.append(changed, at: log.last.index)
        rebuildProgress(now: now.milliseconds)
        return log.last
    }

    /// Matches `progress` to the membership, keeping the progress of members that stay. This node
    /// is always included, even while it is being removed.
    mutating func rebuildProgress(now: UInt64) {
        let members = membership.voters + membership.learners
        let isMember = membership.contains(id)
        progress = (isMember ? members : members + [id]).map { node in
            var peer =
                progress.first { $0.node == node }
                ?? Progress(
                    node: node, isVoter: false, next: log.last.index.next, since: now)
            peer.isVoter = membership.isVoter(node)
            return peer
        }
        recordOwnProgress()
    }

    /// Steps down once this leader's own removal is committed (Raft thesis §4.2.2). To avoid
    /// waiting for an election timeout, it sends `timeoutNow` to the fully caught-up voter that
    /// acknowledged last.
    mutating func stepDownAfterRemoval(now: UInt64) {
        // Tell the followers that the removal is committed while this node still leads.
        isHeartbeatWanted = true
        sendAll(now: now)
        let successor = progress.filter { $0.isVoter && $0.match == log.last.index }
            .max { ($0.ackedAt ?? 0, $0.node) < ($1.ackedAt ?? 0, $1.node) }
        if let successor { send(.timeoutNow, to: successor.node) }
        becomeFollower(term: term, leader: nil, now: now)
    }

    /// Stops accepting proposals, brings `node` up to date, and tells it to campaign at once (Raft
    /// thesis §3.10). The transfer is abandoned after an election timeout.
    package mutating func transferLeadership(
        to node: NodeID, now: MonotonicTime
    ) throws(RaftError) {
        guard role == .leader else { throw .notLeader(leader: leaderHint) }
        guard node != id, membership.isVoter(node) else { throw .notAnotherVoter }
        if transfer?.to == node { return }
        transfer = Transfer(to: node, deadline: now.milliseconds + timeoutMilliseconds)
        isAppendWanted = true
        if let slot = slot(of: node) { continueTransfer(slot: slot) }
    }

    /// Sends `timeoutNow` if the member in `slot` is the transfer's target and has the whole log.
    mutating func continueTransfer(slot: Int) {
        guard role == .leader, slot < progress.count, let transfer, !transfer.isSent,
            transfer.to == progress[slot].node, progress[slot].match == log.last.index
        else { return }
        // The target can now win an election at any time, even if the transfer is abandoned, so the
        // lease is no longer safe (Raft thesis §6.4.1).
        isLeaseForfeited = true
        self.transfer?.isSent = true
        send(.timeoutNow, to: transfer.to)
    }
}
