import Core
import Raft

/// When a leader next considers a transfer for load balancing: `pauseMilliseconds` after
/// `ledSince`, which is its election or its last attempt.
struct BalanceState: Hashable {
    var ledSince: MonotonicTime?
    var pauseMilliseconds: UInt64
}

/// Why a coordinator transfers its leaderships.
package enum HandOverReason: Sendable {
    /// The process is shutting down and accepts no new requests.
    case stop
    /// The machine is going to be removed, perhaps only in hours. Leadership goes to a node in
    /// `staying`. This node keeps serving if there is none, or if it is elected again.
    case departure(staying: Set<NodeID>)
}

/// Leadership transfers (Raft thesis §3.10): on shutdown, to spread the ranges' leaders over the
/// coordinators, and away from a node that is damaged, slow or *stalled* (one of its threads or
/// services makes no progress).
extension GroupRunner {
    /// The voters that could lead at once: responsive, and close to the end of the leader's log.
    private func successors(now: MonotonicTime) -> [RaftStatus.Peer] {
        guard node.isLeader else { return [] }
        return node.status.peers.filter { $0.isVoter && isCaughtUp($0, now: now) }
    }

    private func isCaughtUp(_ peer: RaftStatus.Peer, now: MonotonicTime) -> Bool {
        isReplicating(peer, now: now)
            && peer.match + RaftHostLimits.caughtUpEntries >= node.lastPosition.index
    }

    /// Whether this node lags far behind the commit index. Unknown counts as behind, because an
    /// operator who stops the next coordinator relies on this one.
    var isBehind: Bool {
        if suspendedAt != nil { return true }
        return withNode { node in
            if node.isLeader { return false }
            guard let leaderCommit = node.reportedCommit else { return true }
            return node.commitIndex + RaftHostLimits.caughtUpEntries < leaderCommit
        }
    }

    /// The voters that lag far behind the commit index. A follower can report only itself.
    private func behind(_ status: RaftStatus, now: MonotonicTime) -> Set<NodeID> {
        guard status.role == .leader else { return isBehind ? [node.id] : [] }
        let behind = status.peers.filter { peer in
            peer.isVoter
                && !(isReplicating(peer, now: now)
                    && peer.match + RaftHostLimits.caughtUpEntries >= status.commit)
        }
        return Set(behind.map(\.node))
    }

    /// Whether the peer has responded within an election timeout and is not receiving a snapshot.
    func isReplicating(_ peer: RaftStatus.Peer, now: MonotonicTime) -> Bool {
        guard !peer.isReceivingSnapshot, let ackedAt = peer.ackedAt else { return false }
        return now.milliseconds < ackedAt + node.configuration.electionTimeoutMilliseconds
    }

    /// Whether a follower is receiving a snapshot, installing it, or catching up from it. Only this
    /// node has kept the entries that follow, so another leader would start with a new snapshot.
    private func hasSnapshotInProgress(now: MonotonicTime) -> Bool {
        node.status.peers.contains { peer in
            if peer.isReceivingSnapshot { return true }
            guard let floor = snapshotFloors[peer.node], isReplicating(peer, now: now) else {
                return false
            }
            return peer.match < floor || !isCaughtUp(peer, now: now)
        }
    }

    /// Starts a transfer to the eligible voter with the longest log.
    ///
    /// - Returns: `false` if no voter is eligible, or this node does not lead.
    func beginHandOver(_ reason: HandOverReason, now: MonotonicTime) -> Bool {
        isDirty = true
        var successors = successors(now: now)
        switch reason {
        case .stop: isHandingOver = true
        case .departure(let staying): successors.removeAll { !staying.contains($0.node) }
        }
        let best = successors.max { ($0.match, $1.node) < ($1.match, $0.node) }
        guard let best else { return false }
        return transfer(to: best.node, now: now)
    }

    /// Transfers leadership because this replica is damaged or its disk is slow.
    ///
    /// Only the time of the transfer is remembered. If balancing or an election returns the group,
    /// the next query that hits the damage moves it again. Members that are all damaged, in
    /// different places, therefore take turns.
    ///
    /// - Returns: `false` if this node does not lead, no other node can, or it has just tried.
    func transferAway(now: MonotonicTime) -> Bool {
        guard node.isLeader else { return false }
        if let transferredAwayAt {
            let end = transferredAwayAt.milliseconds + RaftHostLimits.transferAwayPauseMilliseconds
            guard now.milliseconds >= end else { return false }
        }
        guard beginHandOver(.departure(staying: Set(node.membership.voters)), now: now) else {
            return false
        }
        transferredAwayAt = now
        return true
    }

    /// Transfers leadership away from a slow disk, unless a snapshot is in progress: writing one
    /// slows a disk down, and would slow the next leader's too.
    ///
    /// - Returns: Whether a leadership transfer has begun.
    func transferOffSlowDisk(now: MonotonicTime) -> Bool {
        !hasSnapshotInProgress(now: now) && transferAway(now: now)
    }

    /// Takes over from the ``ApplyLane`` whether the state machine is *suspended*, that is, out of
    /// use because it is damaged or waits to be rebuilt. A node must not lead meanwhile.
    ///
    /// - Parameter successors: Where leadership may be transferred; `nil`: to any voter.
    func updateSuspension(successors: Set<NodeID>? = nil, now: MonotonicTime) {
        let isSuspended = handle.lane.health.isSuspended
        guard isSuspended != (suspendedAt != nil) else { return }
        suspendedAt = isSuspended ? now : nil
        node.mayLead = !isSuspended
        isDamageLogged = false
        isDirty = true
        guard isSuspended else { return }
        // Without a successor the core steps down.
        _ = beginHandOver(.departure(staying: successors ?? Set(node.membership.voters)), now: now)
    }

    /// Updates whether this node may lead. Called at least once per round of the ``StallMonitor``
    /// during a stall, and once after it.
    func updateStall(_ isStalled: Bool, now: MonotonicTime) {
        let time = now.milliseconds
        stalled = isStalled ? stalled ?? StalledMember(now: time) : nil
        let (isLeader, lastContact) = withNode { ($0.isLeader, $0.lastLeaderContact) }
        let mayLead = stalled?.mayLead(
            isLeader: isLeader, lastLeaderContact: lastContact, now: time)
        node.mayLead = suspendedAt == nil && mayLead != false
    }

    /// Offers a stalled leader's group to the next voter.
    ///
    /// - Parameter canVote: Whether this node's log could store a vote in time. If not, the others
    ///   must have a majority without it.
    func transferIfStalled(canVote: Bool, now: MonotonicTime) {
        guard stalled != nil, node.isLeader, suspendedAt == nil else { return }
        let candidates = successors(now: now).sorted { $0.match > $1.match }.map(\.node)
        guard canVote || candidates.count * 2 > node.membership.voters.count else { return }
        if let next = stalled?.successor(among: candidates, now: now.milliseconds) {
            _ = transfer(to: next, now: now)
        }
    }

    /// The damage that has suspended the state machine, if no comparison of the replicas has
    /// ordered a rebuild in time; the caller then stops the process. The log grows meanwhile,
    /// unless this is the only voter.
    func unrepairedDamage(now: MonotonicTime) -> String? {
        guard let suspendedAt, node.membership.voters != [node.id],
            now.milliseconds >= suspendedAt.milliseconds
                + RaftHostLimits.rebuildOrderTimeoutMilliseconds
        else { return nil }
        let health = handle.lane.health
        return health.isQuarantined ? nil : health.damage
    }

    /// - Returns: Whether the transfer has begun.
    func transfer(to peer: NodeID, now: MonotonicTime) -> Bool {
        isDirty = true
        do {
            try node.transferLeadership(to: peer, now: now)
            return true
        } catch {
            return false
        }
    }

    /// Transfers a data range to its preferred leader: voter number `range % voters.count`. The
    /// system range has no more load than the others, and is never moved.
    ///
    /// - Returns: The target, if a transfer has begun.
    func balanceIfDue(now: MonotonicTime) -> NodeID? {
        guard range != .system, !isHandingOver, node.isLeader, let since = balance.ledSince else {
            return nil
        }
        guard now.milliseconds >= since.milliseconds + balance.pauseMilliseconds else { return nil }
        // Back off exponentially, up to 10 minutes, whether or not this attempt moves the group.
        balance.ledSince = now
        balance.pauseMilliseconds = min(balance.pauseMilliseconds * 2, 600_000)
        let voters = node.membership.voters
        guard !voters.isEmpty, !hasSnapshotInProgress(now: now) else { return nil }
        let preferred = voters[Int(range.rawValue) % voters.count]
        // A follower whose disk does not keep up would give the leadership back.
        guard let peer = successors(now: now).first(where: { $0.node == preferred }),
            peer.match >= previousTickCommit
        else {
            return nil
        }
        return transfer(to: preferred, now: now) ? preferred : nil
    }

    func consensusState(now: MonotonicTime) -> ConsensusState {
        let status = withNode { $0.status }
        var learners: [NodeID: Bool] = [:]
        for learner in status.membership.learners { learners[learner] = false }
        for peer in status.peers where !peer.isVoter {
            learners[peer.node] = isCaughtUp(peer, now: now)
        }
        var state: ConsensusState = ConsensusState(
            leader: status.leader, isLeader: handle.state.isServing, term: status.term.rawValue,
            commitIndex: status.commit.rawValue, appliedIndex: applied.index.rawValue,
            logFirstIndex: logFirst.rawValue, voters: status.membership.voters,
            learners: learners, behind: behind(status, now: now))
        for peer in status.peers { state.matches[peer.node] = peer.match.rawValue }
        return state
    }
}
