import Core

/// The votes or pre-votes that a candidate has received. Only a node's first reply counts.
struct VoteTally: Hashable, Sendable {
    private var granted: [NodeID] = []
    private var refused: [NodeID] = []

    mutating func record(_ node: NodeID, isGranted: Bool) {
        if granted.contains(node) || refused.contains(node) { return }
        if isGranted { granted.append(node) } else { refused.append(node) }
    }

    func outcome(in membership: Membership) -> Quorum.Outcome {
        var grantedCount = 0
        for node in granted where membership.isVoter(node) { grantedCount += 1 }
        var refusedCount = 0
        for node in refused where membership.isVoter(node) { refusedCount += 1 }
        return Quorum.outcome(
            granted: grantedCount, refused: refusedCount, voters: membership.voters.count)
    }
}

/// Leader election with pre-vote, for both candidates and voters. A vote must be durable before it
/// counts, so a node with a slow disk extends its election timer.
extension RaftNode {
    /// Picks a random deadline 1 to 2 election timeouts away, so that split votes are rare (Raft
    /// thesis §3.4).
    mutating func resetElectionDeadline(now: UInt64) {
        var random = SeededRandom(seed: randomState)
        randomState = random.next()
        let timeout = configuration.electionTimeoutMilliseconds
        electionDeadline = now + .random(in: timeout..<timeout * 2, using: &random)
        isElectionSlow = false
    }

    /// Whether this node has voted in an undecided election and the vote is not durable yet.
    var isVotePending: Bool {
        hardState != hardStateDurable && hardState.votedFor != nil && leader == nil
    }

    /// The allowance for a write on a disk as slow as this node's. It covers two writes: the sync
    /// already in progress, and then its own.
    private var slowDiskMilliseconds: UInt64 {
        min(writeMilliseconds * 2, timeoutMilliseconds * RaftLimits.slowTimeoutsMax)
    }

    /// Called when this node's vote is durable, to give the other voters time to persist theirs.
    /// Heartbeats need no disk, so neither leases nor the detection of a failed leader depend on
    /// this.
    mutating func extendElection(now: UInt64) {
        electionDeadline = max(electionDeadline, now) + slowDiskMilliseconds
        isElectionSlow = isDiskSlow
    }

    private var isDiskSlow: Bool { slowDiskMilliseconds * 2 >= timeoutMilliseconds }

    /// Whether this node may stand for election. Besides voters, that includes a voter whose
    /// removal is not committed yet: it may be the only node that has that entry (Raft thesis
    /// §4.2.2).
    var canCampaign: Bool {
        if installing != nil || !mayLead { return false }
        if membership.isVoter(id) { return true }
        guard memberships.currentIndex > commit, let previous = memberships.previous else {
            return false
        }
        return previous.isVoter(id) && !membership.isLearner(id)
    }

    /// Whether the oldest pending write has waited so long that the disk counts as stalled.
    /// Campaigning is useless then, because the vote requests would wait behind that write.
    func isDiskStalled(now: UInt64) -> Bool {
        guard let oldest = pendingWrites.first else { return false }
        return now >= oldest.at + timeoutMilliseconds * RaftLimits.stallTimeoutsMax
            + slowDiskMilliseconds
    }

    /// Whether a leader's lease may still be valid: within the last election timeout, this node
    /// received a leader's message or, as leader, sent one that a majority acknowledged.
    func hasRecentLeaderContact(now: UInt64) -> Bool {
        if role == .leader { return now < quorumAckedAt(now: now) + timeoutMilliseconds }
        guard let lastLeaderContact else { return false }
        return now < lastLeaderContact + timeoutMilliseconds
    }

    var timeoutMilliseconds: UInt64 { configuration.electionTimeoutMilliseconds }

    /// Starts a pre-vote, which checks that this node could win an election before any term is
    /// incremented (Raft thesis §9.6).
    mutating func startPreVote(now: UInt64) {
        if role == .candidate { lateVotes = votes }
        role = .preCandidate
        leader = nil
        startTally(now: now)
        votes.record(id, isGranted: true)
        requestVotes(term: term.next, isPreVote: true, isForced: false)
        concludeElection(now: now)
    }

    /// Starts an election in the next term. `isForced` is set for a leadership transfer.
    mutating func campaign(isForced: Bool, now: UInt64) {
        lateVotes = nil
        role = .candidate
        leader = nil
        hardState = HardState(term: term.next, votedFor: id)
        startTally(now: now)
        // The candidate's own vote counts only once it is durable: see `persisted`.
        requestVotes(term: term, isPreVote: false, isForced: isForced)
    }

    private mutating func startTally(now: UInt64) {
        votes = VoteTally()
        resetElectionDeadline(now: now)
    }

    private mutating func requestVotes(term: Term, isPreVote: Bool, isForced: Bool) {
        let request = RaftMessage.VoteRequest(
            isPreVote: isPreVote, isForced: isForced, last: log.last)
        for voter in membership.voters where voter != id {
            send(.vote(request), to: voter, term: term, needsPersist: !isPreVote)
        }
    }

    mutating func concludeElection(now: UInt64) {
        if !mayLead, role != .leader { role = .follower }
        switch (votes.outcome(in: membership), role) {
        case (.won, .preCandidate): campaign(isForced: false, now: now)
        case (.won, .candidate): becomeLeader(now: now)
        case (.lost, .preCandidate), (.lost, .candidate): role = .follower
        case (.undecided, _), (_, .follower), (_, .leader): break
        }
    }

    mutating func receive(
        _ request: RaftMessage.VoteRequest, from message: RaftMessage, now: UInt64
    ) {
        let isGranted = grants(request, from: message, now: now)
        let reply = RaftMessage.VoteReply(isPreVote: request.isPreVote, isGranted: isGranted)
        if request.isPreVote {
            // On slow disks a split vote costs several syncs, so of two simultaneous pre-candidates
            // the one with the higher id yields.
            if isGranted, role == .preCandidate, isDiskSlow, message.from < id { role = .follower }
            send(.voteReply(reply), to: message.from, term: isGranted ? message.term : term)
            return
        }
        if isGranted {
            hardState.votedFor = message.from
            resetElectionDeadline(now: now)
        }
        send(.voteReply(reply), to: message.from, needsPersist: true)
    }

    private func grants(
        _ request: RaftMessage.VoteRequest, from message: RaftMessage, now: UInt64
    ) -> Bool {
        // A candidate whose log is less up-to-date may lack a committed entry (Raft thesis §3.6.1).
        guard request.last >= log.last || Mutation.isOnForTest(.voteForShorterLog) else {
            return false
        }
        if !request.isForced, hasRecentLeaderContact(now: now) { return false }
        if request.isPreVote, message.term > term {
            // A new term would discard the votes that are still being persisted.
            return !isVotePending && !(isElectionSlow && now < electionDeadline)
        }
        // One vote per term, first come, first served (Raft thesis §3.4).
        if let votedFor = hardState.votedFor, !Mutation.isOnForTest(.voteTwice) {
            return votedFor == message.from
        }
        // Refuse if this term already has a known leader.
        return leader == nil
    }

    mutating func receive(_ reply: RaftMessage.VoteReply, from message: RaftMessage, now: UInt64) {
        if reply.isPreVote {
            let isCurrent = reply.isGranted ? message.term == term.next : message.term == term
            guard role == .preCandidate, isCurrent else { return }
        } else if role != .candidate {
            // The election has timed out, but votes that slow disks delayed can still win it.
            lateVotes?.record(message.from, isGranted: reply.isGranted)
            if lateVotes?.outcome(in: membership) == .won, canCampaign { becomeLeader(now: now) }
            return
        }
        votes.record(message.from, isGranted: reply.isGranted)
        concludeElection(now: now)
    }

    /// Accepts a leadership transfer by campaigning at once, without a pre-vote (Raft thesis
    /// §3.10).
    mutating func receiveTimeoutNow(from node: NodeID, now: UInt64) {
        guard role != .leader, canCampaign, !isDiskStalled(now: now), node == leader else { return }
        campaign(isForced: true, now: now)
    }

    mutating func becomeFollower(term newTerm: Term, leader newLeader: NodeID?, now: UInt64) {
        if newTerm > term { hardState = HardState(term: newTerm, votedFor: nil) }
        if role == .leader {
            abandonLeadership()
            resetElectionDeadline(now: now)
        }
        lateVotes = nil
        role = .follower
        leader = newLeader
    }
}
