import Core
import NIOCore
import Raft
import RaftLog

/// Drives one Raft group on the ``HostLoop``'s event loop. It owns the Raft core (`RaftNode`, which
/// does no I/O) and the proposals and queries that wait for it. Each *turn* feeds new requests to
/// the core and collects the resulting I/O in ``HostEffects``.
final class GroupRunner {
    let range: RangeID
    let handle: GroupHandle
    /// When to checkpoint, that is, to make the state machine durable so that the log can be
    /// truncated.
    let policy: RaftHost.Configuration.Checkpoints
    var node: RaftNode

    // Requests that have not been given to the core yet.
    var proposals: [HostRequest] = []
    var queries: [HostRequest] = []
    /// Whether the group needs a turn.
    var isDirty = true
    private var batching = ProposalBatching()

    /// Proposals that are in the log and not applied, by index; all of the current term.
    var pending: [LogIndex: Pending] = [:]
    /// Queries that wait for a heartbeat round to confirm the leadership, by read-index token.
    var awaitingReadIndex: [UInt64: [HostRequest]] = [:]
    /// Queries that wait for their read index to be applied, in ascending order.
    var awaitingApply: [(index: LogIndex, request: HostRequest)] = []
    private var nextToken: UInt64 = 1

    private var backlog = FollowerBacklog()
    var applied: LogPosition
    /// The first entry that is in the log on disk.
    var logFirst: LogIndex
    var checkpoint: CheckpointState
    /// Fully received snapshots that were offered to the core in this turn.
    var received: [ReceivedSnapshot] = []
    /// The snapshot that the core has accepted, until both the store and the log are reset to it.
    var installing: ReceivedSnapshot?
    /// For each follower that is being sent a snapshot or catching up from one, the index after
    /// which the log must keep its entries.
    var snapshotFloors: [NodeID: LogIndex] = [:]
    /// Bytes of the state machine's files at the last checkpoint.
    var storeBytes = 0
    /// Set on a graceful shutdown: new requests are refused.
    var isHandingOver = false
    var balance: BalanceState
    /// When leadership was last transferred because of local damage or a slow disk.
    var transferredAwayAt: MonotonicTime?
    /// When the state machine was suspended, because it is damaged or waits to be rebuilt: it
    /// neither applies nor serves. `nil` while it runs.
    var suspendedAt: MonotonicTime?
    var isDamageLogged = false
    /// The commit index at the previous tick.
    var previousTickCommit = LogIndex.zero
    /// Set while a thread or service that the group needs makes no progress (``StallMonitor``).
    var stalled: StalledMember?

    struct Pending {
        var term: Term
        var deadline: NIODeadline
        var begun: NIODeadline
        var done: ConsensusCompletion
    }

    init(
        handle: GroupHandle, node: RaftNode, applied: LogPosition, logFirst: LogIndex,
        policy: RaftHost.Configuration.Checkpoints, balanceMilliseconds: UInt64,
        now: MonotonicTime
    ) {
        self.balance = BalanceState(pauseMilliseconds: balanceMilliseconds)
        self.range = handle.range
        self.handle = handle
        self.node = node
        self.applied = applied
        self.logFirst = logFirst
        self.policy = policy
        storeBytes = handle.store.byteCount
        self.checkpoint = CheckpointState(lastAt: now, durable: applied.index)
        updateSuspension(now: now)
        sampleProgress()
    }

    /// Reads the core in place. Evaluating a computed property of `node` copies the whole value
    /// first, with about fifteen reference counts, which is too costly for every turn.
    func withNode<Value>(_ body: (borrowing RaftNode) -> Value) -> Value {
        func borrow(_ node: inout RaftNode) -> Value { body(node) }
        return borrow(&node)
    }

    // MARK: Turns

    /// Feeds the queued requests to the core, and adds the resulting work to `effects`.
    func turn(now: MonotonicTime, _ effects: inout HostEffects) {
        isDirty = false
        if suspendedAt != nil { refuseReads(&effects) }
        takeProposals(now: now, &effects)
        takeQueries(now: now, &effects)
        var rounds = 0
        while withNode({ $0.hasReady }), rounds < RaftHostLimits.readyRoundsMax {
            perform(node.ready(now: now), &effects)
            rounds += 1
        }
        if !backlog.isEmpty, !mayKeepBacklog { applyBacklog() }
        // Remaining output waits for the next turn, where it is batched with newer work.
        if withNode({ $0.hasReady }) { isDirty = true }
        // Delete received snapshots that the core did not accept.
        for snapshot in received { effects.filesToDelete.append(snapshot.path) }
        received = []
        // Do not wait for the stall monitor's next round: the node could be re-elected before it.
        if stalled != nil, !node.isLeader { updateStall(true, now: now) }
        failLostProposals(&effects)
        releaseReads(&effects)
        publish(now: now, &effects)
    }

    private func perform(_ ready: RaftReady, _ effects: inout HostEffects) {
        if let write = ready.write {
            effects.log.append(
                .write(
                    GroupWrite(
                        range: range, hardState: ready.hardState, entries: ready.entries),
                    LogLane.Acknowledgement(
                        range: range, write: write, messages: ready.messagesAfterPersist)))
        }
        for message in ready.messagesNow { effects.send(message, of: range) }
        if !ready.committed.isEmpty { apply(ready.committed, &effects) }
        for state in ready.readStates { confirmed(state, &effects) }
        if let mark = ready.snapshotToInstall { install(mark) }
        for node in ready.snapshotsToSend {
            // An interrupted transfer continues with its older snapshot, if the log reaches it.
            let oldest = LogIndex(rawValue: logFirst.rawValue - 1)
            let isLarge: Bool = storeBytes > RaftHostLimits.resumption.stepBytes
            snapshotFloors[node] = isLarge ? oldest : applied.index
            effects.snapshots.append(
                SnapshotJob(
                    range: range, node: node, term: self.node.term,
                    indexMin: snapshotFloors[node]?.rawValue ?? 0))
        }
        for wanted in ready.entriesWanted { effects.log.append(.read(range, wanted)) }
    }

    private func apply(_ entries: [RaftEntry], _ effects: inout HostEffects) {
        let items = entries.map { entry in
            let pending = pending.removeValue(forKey: entry.index)
            // Another term means that a later leader replaced the proposal, which will never
            // commit.
            let isOurs = pending?.term == entry.term || Mutation.isOnForTest(.ackByIndex)
            if let pending, !isOurs { pending.done(.notLeader(node.leader)) }
            guard let pending, isOurs else { return ApplyLane.Item(entry: entry, done: nil) }
            let micros = (NIODeadline.now() - pending.begun).nanoseconds / 1_000
            effects.commitMicroseconds.append(UInt64(max(micros, 0)))
            return ApplyLane.Item(entry: entry, done: pending.done)
        }
        checkpoint.bytes += entries.reduce(0) { $0 + $1.byteCount }
        backlog.add(items)
    }

    /// Whether committed entries may wait to be applied in a larger batch. Only on a follower of a
    /// data range, and only while uncommitted entries follow them.
    private var mayKeepBacklog: Bool {
        guard range != .system, !backlog.isDue else { return false }
        return withNode { !$0.isLeader && $0.commitIndex < $0.lastPosition.index }
    }

    func applyBacklog() {
        if !backlog.isEmpty { handle.lane.submit(.apply(backlog.take())) }
    }

    /// Updates the thread-safe ``GroupHandle``, including its lease for direct reads.
    private func publish(now: MonotonicTime, _ effects: inout HostEffects) {
        let (term, isLeader, voters) = withNode { ($0.term, $0.isLeader, $0.membership.voters) }
        handle.lastIndex.store(withNode { $0.lastPosition.index.rawValue }, ordering: .releasing)
        // Until an entry of this term is applied, the store may lack writes of earlier leaders.
        let isCurrent = applied.term == term
        let isServing = isLeader && isCurrent && suspendedAt == nil
        let isOpen = isServing && !isHandingOver
        handle.fence.setLeaseEnd(isOpen ? withNode { $0.leaseEnd(now: now) } : nil)
        let state = GroupHandle.Published(
            isServing: isServing, term: term.rawValue, leader: node.leader, voters: voters,
            isBehind: isBehind)
        let before = handle.state
        guard state != before else { return }
        handle.state = state
        countElections(from: before, to: state)
        if state.isServing != before.isServing || (isServing && state.term != before.term) {
            balance.ledSince = isServing ? now : nil
            effects.leaderships.append((range, isServing, state.term))
        }
    }

    // MARK: Proposals

    private func takeProposals(now: MonotonicTime, _ effects: inout HostEffects) {
        let (isLeader, commit) = withNode { ($0.isLeader, $0.commitIndex) }
        if isLeader {
            batching.committed(through: commit, now: now)
        } else {
            batching = ProposalBatching()
        }
        guard !proposals.isEmpty, !batching.holds(proposals.count, now: now) else { return }
        var taken: [HostRequest] = []
        swap(&taken, &proposals)
        let capacity = RaftHostLimits.proposalsPendingMax - pending.count
        if taken.count > capacity {
            for request in taken[max(capacity, 0)...] { effects.respond(request, .overloaded) }
            taken.removeLast(taken.count - max(capacity, 0))
        }
        guard !taken.isEmpty else { return }
        guard node.isLeader, !isHandingOver, suspendedAt == nil else {
            for request in taken { effects.respond(request, .notLeader(leaderHint)) }
            return
        }
        do {
            let proposal = try node.propose(taken.map(\.bytes), now: now)
            batching.proposed(through: proposal.first + (taken.count - 1), now: now)
            for (offset, request) in taken.enumerated() {
                pending[proposal.first + offset] = Pending(
                    term: proposal.term, deadline: request.deadline, begun: request.begun,
                    done: request.done)
            }
        } catch {
            for request in taken { effects.respond(request, outcome(of: error)) }
        }
    }

    /// Called on every tick, so that batching never holds proposals behind a commit that is stuck.
    func releaseProposals() {
        guard !proposals.isEmpty else { return }
        batching.stopHolding()
        isDirty = true
    }

    /// Proposes a membership change. The request completes when the change is applied.
    func change(_ change: MembershipChange, _ request: HostRequest, now: MonotonicTime) {
        do {
            let position = try node.proposeMembership(change, now: now)
            pending[position.index] = Pending(
                term: position.term, deadline: request.deadline, begun: request.begun,
                done: request.done)
            isDirty = true
        } catch {
            request.done(outcome(of: error))
        }
    }

    /// The leader to redirect to. Never this node, which is refusing the request.
    private var leaderHint: NodeID? { node.leader == node.id ? nil : node.leader }

    func outcome(of error: RaftError) -> ConsensusOutcome {
        switch error {
        case .notLeader(let leader): .notLeader(leader)
        case .transferring(let node): .notLeader(node)
        // Command sizes are checked earlier, in `RaftHost.propose`.
        case .overloaded, .membershipBusy, .membershipPointless,
            .notAnotherVoter, .commandTooLarge:
            .overloaded
        }
    }

    /// Responds `uncertain` to proposals from a term that this node no longer leads. The next
    /// leader may or may not commit them, so the caller retries there with the same command id.
    private func failLostProposals(_ effects: inout HostEffects) {
        guard !pending.isEmpty else { return }
        let (isLeader, term) = withNode { ($0.isLeader, $0.term) }
        guard !isLeader || pending.contains(where: { $0.value.term != term }),
            !Mutation.isOnForTest(.ackByIndex)
        else { return }
        for (index, proposal) in pending where !isLeader || proposal.term != term {
            pending[index] = nil
            effects.responses.append((proposal.done, .uncertain))
        }
    }

    /// Responds `uncertain` to requests whose deadline has passed.
    func expire(now: NIODeadline, _ effects: inout HostEffects) {
        if pending.isEmpty, awaitingReadIndex.isEmpty, awaitingApply.isEmpty { return }
        for (index, proposal) in pending where proposal.deadline <= now {
            pending[index] = nil
            effects.responses.append((proposal.done, .uncertain))
        }
        for (token, requests) in awaitingReadIndex
        where requests.contains(where: { $0.deadline <= now }) {
            for request in requests where request.deadline <= now {
                effects.respond(request, .uncertain)
            }
            awaitingReadIndex[token] = requests.filter { $0.deadline > now }
        }
        for read in awaitingApply where read.request.deadline <= now {
            effects.respond(read.request, .uncertain)
        }
        awaitingApply.removeAll { $0.request.deadline <= now }
    }

    /// Completes every outstanding request when the host shuts down.
    func failAll(_ effects: inout HostEffects) {
        for (_, proposal) in pending { effects.responses.append((proposal.done, .uncertain)) }
        pending = [:]
        // These never entered the log, so the next leader can safely run them.
        for request in proposals { effects.respond(request, .notLeader(leaderHint)) }
        proposals = []
        refuseReads(&effects)
        handle.fence.setLeaseEnd(nil)
        handle.state.isServing = false
    }

    // MARK: Reads

    private func refuseReads(_ effects: inout HostEffects) {
        for request in queries { effects.respond(request, .notLeader(leaderHint)) }
        for request in awaitingReadIndex.values.joined() {
            effects.respond(request, .notLeader(leaderHint))
        }
        for read in awaitingApply { effects.respond(read.request, .notLeader(leaderHint)) }
        queries = []
        awaitingReadIndex = [:]
        awaitingApply = []
    }

    /// Gives the queued queries a read index: at once under a lease, otherwise after a heartbeat
    /// round (Raft thesis §6.4).
    private func takeQueries(now: MonotonicTime, _ effects: inout HostEffects) {
        guard !queries.isEmpty else { return }
        var taken: [HostRequest] = []
        swap(&taken, &queries)
        guard node.isLeader, !isHandingOver else {
            for request in taken { effects.respond(request, .notLeader(leaderHint)) }
            return
        }
        let waitingCount =
            awaitingApply.count + awaitingReadIndex.values.reduce(0) { $0 + $1.count }
        guard waitingCount + taken.count <= RaftHostLimits.readsPendingMax else {
            for request in taken { effects.respond(request, .overloaded) }
            return
        }
        if let index = node.leaseReadIndex(now: now) {
            for request in taken { awaitingApply.append((index, request)) }
            return
        }
        let token = nextToken
        nextToken += 1
        do {
            try node.readIndex(token: token, now: now)
            awaitingReadIndex[token] = taken
        } catch {
            for request in taken { effects.respond(request, outcome(of: error)) }
        }
    }

    private func confirmed(_ state: RaftReady.ReadState, _ effects: inout HostEffects) {
        guard let requests = awaitingReadIndex.removeValue(forKey: state.token) else { return }
        for request in requests {
            if let index = state.index {
                awaitingApply.append((index, request))
            } else {
                effects.respond(request, .notLeader(leaderHint))
            }
        }
    }

    /// Passes the queries whose read index has been applied to the reader threads.
    private func releaseReads(_ effects: inout HostEffects) {
        guard !awaitingApply.isEmpty else { return }
        let index = applied.index
        var kept: [(index: LogIndex, request: HostRequest)] = []
        for read in awaitingApply {
            if read.index <= index {
                effects.reads.append((read.request, handle))
            } else {
                kept.append(read)
            }
        }
        awaitingApply = kept
    }
}

/// Committed entries that a follower collects so as to apply them in one transaction.
///
/// They wait only while more entries follow them in the log, and no longer than a tick. An idle
/// follower therefore has applied all that it knows to be committed.
struct FollowerBacklog {
    /// Few enough that the transaction does not show in the latency of other work.
    static let entriesMax = 16
    static let bytesMax = 128 << 10

    private var items: [ApplyLane.Item] = []
    private var bytes = 0
    private var isAwaited = false

    var isEmpty: Bool { items.isEmpty }

    /// Whether the batch is full, or a proposer waits for one of its results.
    var isDue: Bool { isAwaited || items.count >= Self.entriesMax || bytes >= Self.bytesMax }

    mutating func add(_ more: [ApplyLane.Item]) {
        items += more
        bytes += more.reduce(0) { $0 + $1.entry.byteCount }
        isAwaited = isAwaited || more.contains { $0.done != nil }
    }

    mutating func take() -> [ApplyLane.Item] {
        defer { self = FollowerBacklog() }
        return items
    }
}
