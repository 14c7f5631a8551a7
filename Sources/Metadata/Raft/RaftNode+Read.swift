import Core

/// Linearizable reads that do not write to the log (Raft thesis §6.4). ReadIndex confirms
/// leadership with a round of heartbeats; a lease read skips that round by relying on clocks.
extension RaftNode {
    /// Starts a ReadIndex read. Unless this throws, the result appears exactly once in
    /// ``RaftReady/readStates`` under `token`.
    package mutating func readIndex(token: UInt64, now: MonotonicTime) throws(RaftError) {
        guard role == .leader else { throw .notLeader(leader: leaderHint) }
        guard pendingReads.count < configuration.pendingReadsMax else { throw .overloaded }
        // All reads that arrived since the last round was sent share the next one.
        isRoundWanted = true
        // A leader's commit index may be stale until the first entry of its term commits.
        let index = Mutation.isOnForTest(.readBeforeOwnEntry) ? commit : max(commit, termStart)
        pendingReads.append(PendingRead(token: token, index: index, round: round + 1))
        if membership.voters == [id] || Mutation.isOnForTest(.readWithoutRound) { concludeReads() }
    }

    /// Releases the reads whose round a majority has acknowledged and whose index is committed.
    mutating func concludeReads() {
        guard !pendingReads.isEmpty else { return }
        let id = id
        let confirmed =
            Quorum.majorityValue(
                progress.lazy.filter(\.isVoter).map { $0.node == id ? .max : $0.ackedRound })
            ?? 0
        while let read = pendingReads.first,
            read.round <= confirmed || Mutation.isOnForTest(.readWithoutRound), read.index <= commit
        {
            outbox.readStates.append(RaftReady.ReadState(token: read.token, index: read.index))
            pendingReads.removeFirst()
        }
    }

    /// The index that a state must have applied to serve a read that begins now (Raft thesis
    /// §6.4.1). `now` must be read for this call, not earlier.
    ///
    /// - Returns: `nil` without a valid lease; use `readIndex` then.
    package func leaseReadIndex(now: MonotonicTime) -> LogIndex? {
        leaseEnd(now: now) == nil ? nil : commit
    }

    /// When the current lease ends by this node's clock; `nil` without a valid lease. No other node
    /// can become leader before then, unless this one starts a transfer (Raft thesis §6.4.1).
    package func leaseEnd(now: MonotonicTime) -> MonotonicTime? {
        guard role == .leader, commit >= termStart, !isLeaseForfeited else { return nil }
        let id = id
        let now = now.milliseconds
        let isLax = Mutation.isOnForTest(.leaseWithoutResponses)
        let acked = Quorum.majorityValue(
            progress.lazy.filter(\.isVoter).map { $0.node == id || isLax ? now : $0.ackedAt ?? 0 })
        guard let acked, now < acked + configuration.leaseMilliseconds else { return nil }
        return MonotonicTime(milliseconds: acked + configuration.leaseMilliseconds)
    }
}
