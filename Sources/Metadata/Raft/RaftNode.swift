import Core
import DequeModule

/// One member of one Raft group, as a deterministic state machine without I/O, threads or a clock.
///
/// The caller feeds it messages, ticks and proposals, and collects the resulting work with
/// `ready(now:)`: writes to persist, messages to send and entries to apply. An item is *handed out*
/// once a ``RaftReady`` has carried it. See <doc:Raft> for the caller's duties.
///
/// Times of type `UInt64` are milliseconds of this node's monotonic clock. "Raft thesis" is Ongaro,
/// "Consensus: Bridging Theory and Practice" (2014).
package struct RaftNode: Hashable, Sendable {
    package let configuration: RaftConfiguration

    // Persistent state, which is durable or about to be written.
    var hardState: HardState
    /// The hard state that was last handed out for writing.
    var hardStateWritten: HardState
    /// The hard state that was last reported durable.
    var hardStateDurable: HardState
    var log: LogTail
    var memberships: MembershipHistory
    /// The last entry handed out for writing. At least `durable`.
    var written: LogIndex
    /// The last entry that the caller has reported durable.
    var durable: LogIndex
    var pendingWrites: Deque<PendingWrite> = []
    var nextWrite: UInt64 = 1
    /// How long the most recently completed write took to become durable.
    var writeMilliseconds: UInt64 = 0

    // Commit state. `applied` <= `handedOut` <= `commit`, and `handedOut` <= `durable`.
    var commit: LogIndex
    /// The last committed entry handed out for applying.
    var handedOut: LogIndex
    var applied: LogIndex
    /// Bytes of the entries after `applied`.
    var unappliedBytes = 0
    /// Bytes of the entries handed out and not applied.
    var handedOutBytes = 0
    /// A received snapshot that the caller has yet to install.
    var installing: SnapshotMark?
    var isInstallHandedOut = false

    // State of every role.
    package internal(set) var role = RaftRole.follower
    package internal(set) var leader: NodeID?
    /// The seed for the next randomized election timeout.
    var randomState: UInt64
    var electionDeadline: UInt64 = 0
    /// When the last message from a leader arrived. It is kept across terms, because that leader's
    /// lease relies on this node not voting for an election timeout afterwards.
    package internal(set) var lastLeaderContact: UInt64?
    var votes = VoteTally()
    /// The tally of this node's candidacy in the current term, kept after the election timed out.
    /// Votes delayed by slow disks still count until a newer term or a leader is known.
    var lateVotes: VoteTally?
    /// This node's vote was slow to persist, so it refuses pre-votes until `electionDeadline` to
    /// let the current election finish.
    var isElectionSlow: Bool = false
    /// Cleared by the caller while the state machine is unusable. The node still votes and accepts
    /// entries, but does not campaign; a leader steps down unless it is transferring leadership.
    package var mayLead = true

    /// The highest commit index that a leader has reported since this node started; `nil` if none
    /// has.
    package internal(set) var reportedCommit: LogIndex?

    /// An entry that this node once acknowledged but that is beyond the end of its log. The disk
    /// was restored from an older copy or lost synced data, so votes may be lost too. When this is
    /// set, the caller must stop the node permanently.
    package internal(set) var missingAckedIndex: LogIndex?
    /// An index at which the leader's log conflicts with this node's committed entries, which
    /// requires a quorum restored from older copies. Nothing was discarded; the caller must stop.
    package internal(set) var diverged: LogIndex?

    // Leader state.
    /// One for each member and always one for this node, in no particular order.
    var progress: [Progress] = []
    /// The index of the leader's first entry in its term.
    var termStart = LogIndex.zero
    var heartbeatDue: UInt64 = 0
    /// The next `ready(now:)` should check whether any follower can be sent entries.
    var isAppendWanted = false
    /// The next `ready(now:)` should send heartbeats to all members.
    var isHeartbeatWanted = false
    /// Pending reads need a new round of heartbeats.
    var isRoundWanted = false
    /// The latest round of heartbeats that confirms leadership for ReadIndex reads.
    var round: UInt64 = 0
    var pendingReads: Deque<PendingRead> = []
    var transfer: Transfer?
    var secondPromotion: SecondPromotion?
    /// Set once `timeoutNow` was sent. Its recipient can win an election before the lease ends, so
    /// this leader uses no lease for the rest of its term.
    package internal(set) var isLeaseForfeited = false

    var outbox = Outbox()

    package init(
        configuration: RaftConfiguration, recovery: RaftRecovery, seed: UInt64, now: MonotonicTime
    ) {
        configuration.check()
        self.configuration = configuration
        hardState = recovery.hardState
        hardStateWritten = recovery.hardState
        hardStateDurable = recovery.hardState
        log = LogTail(start: recovery.start, firstOnDisk: recovery.firstIndex)
        memberships = MembershipHistory(base: recovery.membership, at: recovery.start.index)
        commit = recovery.applied
        handedOut = recovery.applied
        applied = recovery.applied
        randomState = seed
        written = .zero
        durable = .zero
        precondition(recovery.start.index <= applied, "unknown entries would have to be applied")
        for entry in recovery.entries {
            log.append(entry)
            if entry.index > applied { unappliedBytes += entry.byteCount }
            if case .membership(let membership) = entry.payload {
                memberships.append(membership, at: entry.index)
            }
        }
        written = log.last.index
        durable = log.last.index
        if log.term(at: recovery.committed.index) == recovery.committed.term {
            commit = max(commit, recovery.committed.index)
        }
        precondition(applied <= durable, "the state machine is not ahead of the log")
        precondition(hardState.term >= log.last.term, "a term is stored before its entries")
        // This node may have responded to a leader just before it restarted, so it must honour that
        // leader's lease (Raft thesis §6.4.1).
        if hardState.term > .zero { lastLeaderContact = now.milliseconds }
        outbox.softStateSent = softState
        log.evict(through: applied, bytesMax: configuration.tailBytesMax)
        resetElectionDeadline(now: now.milliseconds)
        // A sole voter has no leader to wait for, so it campaigns at the first tick.
        if memberships.current.voters == [id] { electionDeadline = now.milliseconds }
    }

    /// A write that was handed out and is not durable yet. `last`, the last index that it covers,
    /// shrinks if the log is truncated in the meantime.
    struct PendingWrite: Hashable, Sendable {
        var number: UInt64
        var last: LogIndex
        var hardState: HardState
        /// When it was handed out.
        var at: UInt64
        /// On a leader: when the followers' acknowledgements committed it, ahead of the local disk.
        var committedAt: UInt64?
    }

    /// A ReadIndex read that waits for a majority to acknowledge `round` and for `index` to commit.
    struct PendingRead: Hashable, Sendable {
        var token: UInt64
        var index: LogIndex
        var round: UInt64
    }

    /// A leadership transfer in progress. `isSent` refers to the `timeoutNow` message.
    struct Transfer: Hashable, Sendable {
        var to: NodeID
        var deadline: UInt64
        var isSent = false
    }

    /// Output that is collected for the next `ready(now:)`.
    struct Outbox: Hashable, Sendable {
        var messagesNow: [RaftMessage] = []
        var messagesAfterPersist: [RaftMessage] = []
        var readStates: [RaftReady.ReadState] = []
        var snapshotsToSend: [NodeID] = []
        var entriesWanted: [RaftReady.EntriesWanted] = []
        var softStateSent: RaftReady.SoftState?

        var isEmpty: Bool {
            messagesNow.isEmpty && messagesAfterPersist.isEmpty && readStates.isEmpty
                && snapshotsToSend.isEmpty && entriesWanted.isEmpty
        }
    }
}

// MARK: - Queries

extension RaftNode {
    package var id: NodeID { configuration.id }
    package var term: Term { hardState.term }
    package var isLeader: Bool { role == .leader }
    package var commitIndex: LogIndex { commit }
    package var appliedIndex: LogIndex { applied }
    package var durableIndex: LogIndex { durable }
    /// When the oldest write that is not durable yet was handed out, in milliseconds.
    package var oldestPendingWriteAt: UInt64? { pendingWrites.first?.at }
    package var lastPosition: LogPosition { log.last }
    /// The latest membership in the log, which is in effect whether or not it is committed.
    package var membership: Membership { memberships.current }
    /// Whether this node leads and has committed an entry of its term. Only then is its commit
    /// index known to be current.
    package var isLeaderEstablished: Bool { isLeader && commit >= termStart }

    /// Whether a received snapshot has yet to be installed.
    package var isInstalling: Bool { installing != nil }

    /// `nil` beyond the end of the log and before its compaction point.
    package func term(at index: LogIndex) -> Term? { log.term(at: index) }

    /// The metadata for a snapshot of the state machine at `index`, to be stored with the
    /// compaction. `nil` if `index` is not applied yet or was compacted away.
    package func mark(at index: LogIndex) -> SnapshotMark? {
        guard index <= applied, let term = log.term(at: index),
            let membership = memberships.membership(at: index)
        else { return nil }
        return SnapshotMark(
            position: LogPosition(index: index, term: term), membership: membership)
    }

    /// Whether the log has this entry. A compacted entry is assumed to match unless its term is
    /// above the oldest known one, since terms never decrease along a log.
    package func contains(_ position: LogPosition) -> Bool {
        guard position.index <= log.last.index else { return false }
        if let term = log.term(at: position.index) { return term == position.term }
        return position.term <= log.firstKnownTerm
    }

    package var status: RaftStatus {
        var status = RaftStatus()
        status.role = role
        status.term = term
        status.leader = leader
        status.last = log.last
        status.commit = commit
        status.applied = applied
        status.membership = membership
        for peer in progress where peer.node != id {
            status.peers.append(
                RaftStatus.Peer(
                    node: peer.node, isVoter: peer.isVoter, match: peer.match,
                    isReceivingSnapshot: peer.state == .snapshot, ackedAt: peer.ackedAt))
        }
        return status
    }

    var softState: RaftReady.SoftState {
        RaftReady.SoftState(role: role, leader: leader, term: term)
    }

    /// The leader to which a refused request is redirected; never this node itself.
    var leaderHint: NodeID? { leader == id ? nil : leader }
}

// MARK: - Completion reports from the caller

extension RaftNode {
    /// Reports that all writes up to and including `number` are durable.
    package mutating func persisted(write number: UInt64, now: MonotonicTime) {
        precondition(number < nextWrite, "only what was handed out can be durable")
        let wasVotePending: Bool = isVotePending
        while let write = pendingWrites.first, write.number <= number {
            writeMilliseconds = now.milliseconds - min(write.at, now.milliseconds)
            durable = max(durable, write.last)
            hardStateDurable = write.hardState
            pendingWrites.removeFirst()
        }
        if wasVotePending, !isVotePending { extendElection(now: now.milliseconds) }
        if role == .candidate, hardStateDurable == hardState, membership.isVoter(id) {
            votes.record(id, isGranted: true)
            concludeElection(now: now.milliseconds)
        }
        if role == .leader {
            promoteSecondIfDue(now: now)
            recordOwnProgress()
            advanceCommit(now: now.milliseconds)
        }
    }

    /// Reports that the state machine has applied all entries up to `index`.
    package mutating func applied(_ index: LogIndex) {
        precondition(index <= handedOut, "only what was handed out can be applied")
        while applied < index {
            let next = applied.next
            let bytes = log.entry(at: next).byteCount
            unappliedBytes -= bytes
            handedOutBytes -= bytes
            applied = next
        }
        log.evict(through: applied, bytesMax: configuration.tailBytesMax)
    }

    /// Reports that the log on disk is about to drop all entries up to `index`. They must be
    /// applied, and the state machine that contains them must be durable.
    package mutating func compacted(to index: LogIndex) {
        precondition(index <= applied, "unapplied entries must be kept")
        log.compact(to: index)
        memberships.compact(to: index)
    }
}
