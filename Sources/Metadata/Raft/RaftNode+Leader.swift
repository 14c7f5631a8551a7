import Core

/// The leader's side of replication: accepting proposals, sending appends and heartbeats, handling
/// the replies and advancing the commit index. A `slot` is a member's index in `progress`.
extension RaftNode {
    mutating func becomeLeader(now: UInt64) {
        role = .leader
        leader = id
        lateVotes = nil
        progress = []
        isLeaseForfeited = false
        heartbeatDue = now
        termStart = log.last.index.next
        rebuildProgress(now: now)
        // Entries of earlier terms can only be committed through an entry of this term (Raft thesis
        // §3.6.2, §6.4).
        appendOwn(.empty)
    }

    mutating func abandonLeadership() {
        progress = []
        transfer = nil
        for read in pendingReads {
            outbox.readStates.append(RaftReady.ReadState(token: read.token, index: nil))
        }
        pendingReads.removeAll()
        isRoundWanted = false
        isHeartbeatWanted = false
        isAppendWanted = false
    }

    mutating func tickLeader(now: UInt64, lagMilliseconds: UInt64) {
        // Check-quorum (Raft thesis §6.2): a leader that has lost contact with a majority steps
        // down, so that it does not keep refusing to vote for a new one. Its own lag is no sign of
        // lost contact, since the replies may be waiting to be read. The lag extends neither its
        // lease nor its refusal to vote.
        let allowance = min(lagMilliseconds, timeoutMilliseconds * RaftLimits.timerLagTimeoutsMax)
        if now >= quorumAckedAt(now: now) + timeoutMilliseconds + allowance,
            !Mutation.isOnForTest(.leaseWithoutResponses), !Mutation.isOnForTest(.readWithoutRound)
        {
            becomeFollower(term: term, leader: nil, now: now)
            return
        }
        if !mayLead && transfer == nil
            || isDiskStalled(now: now) && canMajorityContinueWithoutLeader(now: now)
        {
            becomeFollower(term: term, leader: nil, now: now)
            return
        }
        if let transfer, now >= transfer.deadline { self.transfer = nil }
        if now >= heartbeatDue { isHeartbeatWanted = true }
    }

    /// Whether a majority would make more progress without this leader. That holds if its members
    /// are responsive, and each has entries that the leader's disk lacks or is waiting for that
    /// disk to supply older entries or a snapshot. Otherwise a slow leader is better than none.
    private func canMajorityContinueWithoutLeader(now: UInt64) -> Bool {
        // The followers have already committed entries without the leader's disk.
        if commit > durable { return true }
        let readyCount = progress.count { peer in
            guard peer.isVoter, peer.node != id, let ackedAt = peer.ackedAt,
                now < ackedAt + timeoutMilliseconds
            else { return false }
            let isWaitingForLeaderDisk = peer.isWaitingForDisk || peer.state == .snapshot
            return peer.match > durable || isWaitingForLeaderDisk
        }
        return readyCount >= Quorum.majority(of: membership.voters.count)
    }

    /// Whether this leader's disk is much slower than those of a majority.
    package func isDiskLagging(now: MonotonicTime) -> Bool {
        guard isLeader, let write = pendingWrites.first, let committedAt = write.committedAt else {
            return false
        }
        let others: UInt64 = committedAt - min(write.at, committedAt)
        return now.milliseconds > write.at + others * RaftLimits.lagFactor
    }

    /// The latest send time that a majority has acknowledged. A member that has not replied yet
    /// counts from when the leader began to track it.
    func quorumAckedAt(now: UInt64) -> UInt64 {
        let id = id
        return Quorum.majorityValue(
            progress.lazy.filter(\.isVoter).map { $0.node == id ? now : $0.ackedAt ?? $0.since })
            ?? 0
    }

    // MARK: Proposals

    /// Appends all of `commands` to the log, or none if it throws.
    package mutating func propose(
        _ commands: [[UInt8]], now: MonotonicTime
    ) throws(RaftError) -> RaftProposal {
        try checkProposal()
        var bytes = 0
        for command in commands {
            if command.count > RaftLimits.commandBytesMax { throw .commandTooLarge }
            bytes += command.count + RaftLimits.entryOverheadBytes
        }
        if unappliedBytes > 0, unappliedBytes + bytes > configuration.unappliedBytesMax {
            throw .overloaded
        }
        let first = log.last.index.next
        for command in commands { appendOwn(.command(command)) }
        return RaftProposal(term: term, first: first, count: commands.count)
    }

    func checkProposal() throws(RaftError) {
        guard role == .leader else { throw .notLeader(leader: leaderHint) }
        // A leader that is being removed stays until its removal commits (Raft thesis §4.2.2). It
        // accepts no new proposals in the meantime.
        guard membership.isVoter(id) else { throw .notLeader(leader: nil) }
        if let transfer { throw .transferring(to: transfer.to) }
    }

    mutating func appendOwn(_ payload: RaftEntry.Payload) {
        let entry = RaftEntry(term: term, index: log.last.index.next, payload: payload)
        log.append(entry)
        unappliedBytes += entry.byteCount
        isAppendWanted = true
    }

    // MARK: Sending

    /// Sends heartbeats now, so that followers apply what is committed without delay.
    package mutating func announceCommit() {
        if role == .leader { isHeartbeatWanted = true }
    }

    /// Sends the heartbeats and appends that are due. All proposals since the last call are
    /// batched.
    mutating func sendAll(now: UInt64) {
        if isRoundWanted {
            isRoundWanted = false
            round += 1
            isHeartbeatWanted = true
        }
        if isHeartbeatWanted {
            isHeartbeatWanted = false
            heartbeatDue = now + configuration.heartbeatMilliseconds
            for peer in progress where peer.node != id {
                // Beyond `match`, the follower may hold conflicting entries, which it must not
                // commit.
                let known =
                    Mutation.isOnForTest(.heartbeatCommitsUnmatched)
                    ? commit : min(commit, peer.match)
                let heartbeat = RaftMessage.Heartbeat(
                    commit: known, leaderCommit: commit, stamp: stamp(now: now))
                send(.heartbeat(heartbeat), to: peer.node)
            }
        }
        guard isAppendWanted else { return }
        isAppendWanted = false
        for slot in progress.indices where progress[slot].node != id {
            sendAppends(slot: slot, now: now)
        }
    }

    private func stamp(now: UInt64) -> RaftMessage.Stamp {
        RaftMessage.Stamp(sentAt: now, round: round)
    }

    private mutating func sendAppends(slot: Int, now: UInt64) {
        while progress[slot].canSend(configuration) {
            if progress[slot].state == .replicate, progress[slot].next > log.last.index { return }
            guard sendAppend(slot: slot, isEmpty: false, now: now) else { return }
        }
    }

    /// - Returns: `false` if the entries are not in memory, so that they or a snapshot were
    ///   requested from the caller instead.
    @discardableResult
    private mutating func sendAppend(slot: Int, isEmpty: Bool, now: UInt64) -> Bool {
        let next = progress[slot].next
        guard next > log.start.index, let previousTerm = log.term(at: next.previous) else {
            fetchOlder(slot: slot)
            return false
        }
        let (entries, bytes) =
            isEmpty
            ? ([], 0)
            : log.slice(
                from: next, through: log.last.index, bytesMax: configuration.appendBytesMax)
        sendEntries(
            entries, bytes: bytes,
            after: LogPosition(index: next.previous, term: previousTerm), slot: slot, now: now)
        return true
    }

    private mutating func sendEntries(
        _ entries: [RaftEntry], bytes: Int, after previous: LogPosition, slot: Int, now: UInt64
    ) {
        let request = RaftMessage.AppendRequest(
            previous: previous, entries: entries, commit: commit, stamp: stamp(now: now))
        send(.append(request), to: progress[slot].node)
        progress[slot].sent(through: previous.index + entries.count, bytes: bytes)
    }

    /// Asks the caller for entries that were evicted from memory, or for a snapshot if they were
    /// compacted.
    private mutating func fetchOlder(slot: Int) {
        let next = progress[slot].next
        if next < log.firstOnDisk {
            progress[slot].becomeSnapshot()
            outbox.snapshotsToSend.append(progress[slot].node)
        } else {
            progress[slot].isWaitingForDisk = true
            outbox.entriesWanted.append(
                RaftReady.EntriesWanted(
                    node: progress[slot].node, from: next,
                    bytesMax: configuration.appendBytesMax))
        }
    }

    /// Completes a ``RaftReady/entriesWanted`` request with the entries from `wanted.from`, up to
    /// `bytesMax` (a single entry may exceed it), and the term of the entry before them. Pass no
    /// entries if they are compacted or unreadable; the follower then gets a snapshot.
    package mutating func supply(
        _ wanted: RaftReady.EntriesWanted, previousTerm: Term, entries: [RaftEntry],
        now: MonotonicTime
    ) {
        guard let slot = slot(of: wanted.node), progress[slot].isWaitingForDisk else { return }
        progress[slot].isWaitingForDisk = false
        isAppendWanted = true
        guard progress[slot].next == wanted.from, progress[slot].canSend(configuration) else {
            return
        }
        guard entries.first?.index == wanted.from else {
            progress[slot].becomeSnapshot()
            outbox.snapshotsToSend.append(wanted.node)
            return
        }
        // Only applied entries are certain not to have changed since they were read.
        let usable = entries.prefix { $0.index <= applied }
        sendEntries(
            Array(usable), bytes: usable.reduce(0) { $0 + $1.byteCount },
            after: LogPosition(index: wanted.from.previous, term: previousTerm), slot: slot,
            now: now.milliseconds)
    }

    /// Reports that a transfer requested by ``RaftReady/snapshotsToSend`` has ended. `isDelivered`
    /// means that the receiver has all bytes.
    package mutating func snapshotSent(
        to node: NodeID, mark: SnapshotMark, isDelivered: Bool, now: MonotonicTime
    ) {
        guard let slot = slot(of: node), progress[slot].state == .snapshot else { return }
        let next = isDelivered ? mark.position.index.next : progress[slot].match.next
        progress[slot].becomeProbe(next: min(next, log.last.index.next))
        // Probe only after the next heartbeat reply. That gives the follower time to install the
        // snapshot, or spaces out retries after a failure.
        progress[slot].isProbeInFlight = true
    }

    // MARK: Replies

    func slot(of node: NodeID) -> Int? { progress.firstIndex { $0.node == node } }

    mutating func receive(_ reply: RaftMessage.AppendReply, from node: NodeID, now: UInt64) {
        guard role == .leader, let slot = slot(of: node) else { return }
        // Ignore an impossible reply: no follower can match more than the leader's whole log.
        if case .matched(let index) = reply.outcome, index > log.last.index { return }
        progress[slot].acknowledge(reply.stamp)
        switch reply.outcome {
        case .matched(let index):
            let wasBlocked = !progress[slot].canSend(configuration)
            let didAdvance = progress[slot].matched(index)
            switch progress[slot].state {
            case .probe: progress[slot].becomeReplicate()
            // The follower can continue from the log on disk, so stop waiting for the snapshot.
            case .snapshot where index.next >= log.firstOnDisk: progress[slot].becomeReplicate()
            case .snapshot, .replicate: break
            }
            if progress[slot].next <= log.last.index || wasBlocked { isAppendWanted = true }
            if didAdvance {
                advanceCommit(now: now)
                continueTransfer(slot: slot)
            }
        case .rejected(let previous, let hint):
            handleRejection(slot: slot, rejected: previous, hint: hint)
        }
        concludeReads()
    }

    /// Moves a follower's `next` back after a rejection. Both sides skip a whole term of
    /// conflicting entries at a time (Raft thesis §3.5).
    private mutating func handleRejection(slot: Int, rejected: LogIndex, hint: LogPosition) {
        let peer = progress[slot]
        switch peer.state {
        case .snapshot: return
        case .probe where peer.next != rejected.next: return  // A stale reply.
        // A stale reply, or the follower lost acknowledged entries. Retry only after a heartbeat.
        case .probe where rejected <= peer.match: return
        case .replicate where rejected <= peer.match: return
        case .probe, .replicate: break
        }
        let agreed = log.newestPosition(notAfter: hint.index, termMax: hint.term)
        // If the hint precedes this log's known terms, use it unchecked.
        let next = (agreed?.index ?? hint.index).next
        progress[slot].becomeProbe(next: max(min(rejected, next), LogIndex.zero.next))
        isAppendWanted = true
    }

    mutating func receive(_ reply: RaftMessage.HeartbeatReply, from node: NodeID, now: UInt64) {
        guard role == .leader, let slot = slot(of: node) else { return }
        progress[slot].acknowledge(reply.stamp)
        if progress[slot].recordHeartbeatReply(last: log.last.index) {
            if progress[slot].state == .probe {
                isAppendWanted = true
            } else if !progress[slot].isWaitingForDisk {
                checkForLostAppends(slot: slot, now: now)
            }
        }
        concludeReads()
    }

    /// Checks for lost appends when a follower replies to heartbeats but acknowledges no entries.
    private mutating func checkForLostAppends(slot: Int, now: UInt64) {
        let isInMemory = progress[slot].next > log.start.index
        if isInMemory {
            sendAppend(slot: slot, isEmpty: true, now: now)
        } else {
            // An empty append needs its previous entry in memory, and a full in-flight window
            // blocks reads from disk. Probing clears the window.
            progress[slot].becomeProbe(next: progress[slot].match.next)
            isAppendWanted = true
        }
    }

    mutating func recordOwnProgress() {
        guard let slot = slot(of: id) else { return }
        _ = progress[slot].matched(durable)
    }

    // MARK: Commit

    /// Commits the highest entry that a majority has stored, and all before it, provided that it is
    /// of the leader's term (Raft thesis §3.6.2).
    mutating func advanceCommit(now: UInt64) {
        let matches = progress.lazy.filter { $0.isVoter || Mutation.isOnForTest(.countLearners) }
            .map(\.match)
        let reached =
            (Mutation.isOnForTest(.commitByOne) ? matches.max() : Quorum.majorityValue(matches))
            ?? .zero
        guard reached > commit, reached >= termStart || Mutation.isOnForTest(.commitOlderTerm)
        else { return }
        commit = reached
        for slot in pendingWrites.indices {
            guard pendingWrites[slot].last <= commit else { break }
            if pendingWrites[slot].committedAt == nil { pendingWrites[slot].committedAt = now }
        }
        concludeReads()
        guard memberships.currentIndex <= commit else { return }
        if !membership.isVoter(id) { stepDownAfterRemoval(now: now) }
    }
}
