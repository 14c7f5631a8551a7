import Core

/// The follower's side of replication: handling the leader's heartbeats, appends and snapshots.
extension RaftNode {
    /// Accepts `node` as the leader of the current term, and restarts the election timer.
    ///
    /// - Returns: `false` if this node leads the term itself, so the message must be ignored.
    mutating func followLeader(_ node: NodeID, now: UInt64) -> Bool {
        guard role != .leader else { return false }
        role = .follower
        leader = node
        lateVotes = nil
        lastLeaderContact = now
        resetElectionDeadline(now: now)
        return true
    }

    mutating func receive(_ heartbeat: RaftMessage.Heartbeat, from node: NodeID) {
        recordReportedCommit(max(heartbeat.commit, heartbeat.leaderCommit))
        if installing == nil {
            // `heartbeat.commit` never exceeds what this node acknowledged as durable in this term,
            // so a shorter log has lost data.
            if heartbeat.commit > log.last.index { missingAckedIndex = heartbeat.commit }
            learnCommit(min(heartbeat.commit, log.last.index))
        }
        send(.heartbeatReply(.init(stamp: heartbeat.stamp)), to: node)
    }

    /// Handles AppendEntries (Raft thesis §3.5). The entries enter the in-memory log at once, and
    /// the acknowledgement is held back until they are durable.
    mutating func receive(_ request: RaftMessage.AppendRequest, from node: NodeID) {
        recordReportedCommit(request.commit)
        if request.previous.index <= commit {
            if contradictsCommitted(request.previous) { return }
            for entry in request.entries where contradictsCommitted(entry.position) { return }
        }
        // Dropping the request is safe: the leader resends it after a heartbeat.
        if installing != nil || isBehindApplying { return }
        // The logs match up to the commit index, so have the leader continue from there.
        guard request.previous.index >= commit else {
            sendAppendReply(.matched(commit), to: node, stamp: request.stamp)
            return
        }
        let known = log.term(at: request.previous.index)
        let isKnown = known != nil && Mutation.isOnForTest(.acceptAnyPrevious)
        guard known == request.previous.term || isKnown else {
            sendAppendReply(
                .rejected(previous: request.previous.index, hint: hint(for: request.previous)),
                to: node, stamp: request.stamp)
            return
        }
        let matched = request.previous.index + request.entries.count
        appendEntries(request.entries)
        learnCommit(min(request.commit, matched))
        sendAppendReply(.matched(matched), to: node, stamp: request.stamp)
    }

    /// Whether an entry of the leader's log conflicts with this node's committed entries. If so,
    /// sets `diverged`.
    private mutating func contradictsCommitted(_ position: LogPosition) -> Bool {
        // Terms never decrease along a log, so a later entry cannot have an earlier term.
        let fits =
            position.index <= commit
            ? contains(position) : position.term >= log.term(at: commit) ?? .zero
        if !fits { diverged = position.index }
        return !fits
    }

    private mutating func recordReportedCommit(_ commit: LogIndex) {
        reportedCommit = max(reportedCommit ?? .zero, commit)
    }

    private mutating func sendAppendReply(
        _ outcome: RaftMessage.AppendReply.Outcome, to node: NodeID, stamp: RaftMessage.Stamp
    ) {
        var needsPersist = false
        if case .matched = outcome { needsPersist = true }
        send(
            .appendReply(.init(outcome: outcome, stamp: stamp)), to: node,
            needsPersist: needsPersist)
    }

    /// The latest position at which the leader's log may match this one. They always match at the
    /// commit index.
    private func hint(for previous: LogPosition) -> LogPosition {
        let newest = log.newestPosition(notAfter: previous.index, termMax: previous.term)
        if let newest, newest.index > commit { return newest }
        return LogPosition(index: commit, term: log.term(at: commit) ?? .zero)
    }

    /// Whether unapplied entries take more than twice the memory that a leader allows, and applying
    /// the committed ones will free some.
    private var isBehindApplying: Bool {
        unappliedBytes > configuration.unappliedBytesMax * 2 && applied < commit
    }

    /// Appends the entries, truncating the log only at a real conflict: a delayed message must not
    /// remove newer entries (Raft thesis §3.5).
    private mutating func appendEntries(_ entries: [RaftEntry]) {
        for entry in entries {
            if entry.index <= log.last.index {
                if log.term(at: entry.index) == entry.term { continue }
                if Mutation.isOnForTest(.keepConflictingSuffix) { continue }
                truncateLog(from: entry.index)
            }
            log.append(entry)
            unappliedBytes += entry.byteCount
            if case .membership(let membership) = entry.payload {
                memberships.append(membership, at: entry.index)
            }
        }
    }

    private mutating func truncateLog(from index: LogIndex) {
        precondition(index > commit, "committed entries are never removed")
        unappliedBytes -= log.truncate(from: index)
        _ = memberships.truncate(from: index)
        let last = log.last.index
        written = min(written, last)
        durable = min(durable, last)
        for slot in pendingWrites.indices {
            pendingWrites[slot].last = min(pendingWrites[slot].last, last)
        }
    }

    private mutating func learnCommit(_ index: LogIndex) {
        if index > commit { commit = index }
    }

    // MARK: Snapshots (Raft thesis, chapter 5)

    /// Handles a snapshot whose bytes have all arrived. `mark` is its metadata: its last log
    /// position and the membership there. The caller is asked to install it only if the log lacks
    /// that position.
    mutating func receive(_ mark: SnapshotMark, from node: NodeID) {
        // Ignore a snapshot from a term later than the leader's: terms never decrease along a log,
        // so the leader's entries could not follow it.
        guard installing == nil, mark.position.term <= term else { return }
        if contradictsCommitted(mark.position) { return }
        if mark.position.index <= commit {
            sendAppendReply(.matched(commit), to: node, stamp: .zero)
        } else if log.term(at: mark.position.index) == mark.position.term {
            // The log already contains every entry that the snapshot covers.
            learnCommit(mark.position.index)
            sendAppendReply(.matched(mark.position.index), to: node, stamp: .zero)
        } else {
            installing = mark
            isInstallHandedOut = false
        }
    }

    /// Reports that ``RaftReady/snapshotToInstall`` has durably replaced the state machine, the log
    /// and the log's compaction point.
    package mutating func snapshotInstalled(now: MonotonicTime) {
        guard let mark = installing else { return }
        installing = nil
        let index = mark.position.index
        log.reset(to: mark.position)
        memberships = MembershipHistory(base: mark.membership, at: index)
        commit = index
        handedOut = index
        applied = index
        written = index
        durable = index
        unappliedBytes = 0
        handedOutBytes = 0
        for slot in pendingWrites.indices {
            pendingWrites[slot].last = min(pendingWrites[slot].last, index)
        }
        if let leader { sendAppendReply(.matched(index), to: leader, stamp: .zero) }
    }
}
