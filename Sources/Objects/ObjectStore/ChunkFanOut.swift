import Core
import NIOCore
import Synchronization

/// Streams one chunk to all nodes of its partition concurrently, for `ChunkUpload`. It feeds their
/// replies and the timeouts into ``WriteQuorum``, which decides when the chunk is durable. A
/// *straggler* is a node that has not replied when a write quorum has.
///
/// There is no task per node: the streams call back, and the single writer waits on one
/// continuation.
final class ChunkFanOut: Sendable {
    enum Decision: Hashable, Sendable {
        /// A write quorum has the chunk. The `missing` nodes need a repair.
        case committed(missing: [NodeID])
        /// A write quorum can no longer be reached, for the given reasons.
        case lost(String)
    }

    private struct Replica {
        let node: NodeID
        var stream: (any ChunkWriteStream)?
        /// Also set when the node has timed out.
        var hasReplied = false
        /// When its send queue became full, in monotonic milliseconds; `nil` while it has space.
        var blockedSince: UInt64?
    }

    private struct State {
        var quorum: WriteQuorum
        var replicas: [Replica]
        var decision: Decision?
        var failures: [String] = []
        var fullNodes: [NodeID] = []
        /// When the last byte was queued, and when a write quorum had acknowledged.
        var sentAt: UInt64?
        var quorumAt: UInt64?
        /// The deadline for all replies; set when the last byte is queued.
        var replyDeadline: UInt64?
        var isCancelled = false
        /// Whether the writer waits for the decision, as opposed to space in the send queues.
        var awaitsDecision = false
        var waiter: CheckedContinuation<Void, Never>?

        var isBlocked: Bool { replicas.contains { $0.blockedSince != nil && !$0.hasReplied } }

        /// Removes and returns the waiting writer, if it can be resumed.
        mutating func takeWaiterIfReady() -> CheckedContinuation<Void, Never>? {
            guard isReady else { return nil }
            defer { waiter = nil }
            return waiter
        }
        var isReady: Bool { decision != nil || isCancelled || (!awaitsDecision && !isBlocked) }
    }

    /// The actions to perform after the lock is released.
    private struct Effects {
        var waiter: CheckedContinuation<Void, Never>?
        var cancelled: [any ChunkWriteStream] = []
    }

    let chunk: ChunkID
    private let state: Mutex<State>
    /// The write quorum.
    private let ackedCountMin: Int
    private let clocks: any Clocks
    /// The nodes that failed and those that were late, which later requests of this gateway avoid.
    private let avoided: AvoidedNodes
    private let slowNodes: SlowNodes
    /// In milliseconds.
    private let roundTrips: [NodeID: Int]

    init(
        of chunk: ChunkID, choice: PartitionChoice, clocks: any Clocks, avoided: AvoidedNodes,
        slowNodes: SlowNodes, roundTrips: [NodeID: Int]
    ) {
        self.slowNodes = slowNodes
        self.roundTrips = roundTrips
        self.chunk = chunk
        self.clocks = clocks
        self.avoided = avoided
        ackedCountMin = choice.ackedCountMin
        state = Mutex(
            State(
                quorum: WriteQuorum(
                    replicas: choice.replicas, absent: choice.absent,
                    ackedCountMin: choice.ackedCountMin),
                replicas: choice.nodes.map { Replica(node: $0) }))
    }

    /// Opens the streams. Call it once, before ``send(_:end:)``.
    ///
    /// - Parameter request: Builds the request for the node at the given position.
    func start(client: any ChunkClient, request: (Int) -> ChunkWriteRequest) {
        let nodes = state.withLock { $0.replicas.map(\.node) }
        for (index, node) in nodes.enumerated() {
            let stream = client.write(request(index), to: node) { [self] reply in
                handleReply(index, reply)
            }
            state.withLock { $0.replicas[index].stream = stream }
        }
    }

    /// Sends to all nodes that have not replied yet, and waits until each queue has space again.
    ///
    /// - Parameter pieces: One list for each node, or one for all.
    /// - Returns: `.lost` as soon as that is known, else `nil`.
    /// - Throws: `CancellationError`.
    func send(_ pieces: [[ByteBuffer]], end: Bool) async throws -> Decision? {
        let now = clocks.monotonic.milliseconds
        let live: [(Int, any ChunkWriteStream)] = state.withLock { state in
            if end {
                state.sentAt = now
                state.replyDeadline = now + ObjectStoreLimits.writeAckTimeout
            }
            guard state.decision == nil else { return [] }
            return state.replicas.enumerated().compactMap { index, replica in
                replica.hasReplied ? nil : replica.stream.map { (index, $0) }
            }
        }
        for (index, stream) in live {
            let own = pieces[pieces.count == 1 ? 0 : index]
            var isWritable = true
            for (number, piece) in own.enumerated() {
                isWritable = stream.enqueue(piece, end: end && number == own.count - 1)
            }
            if isWritable || end { continue }
            state.withLock { $0.replicas[index].blockedSince = now }
            stream.onWritable { [self] in writable(index) }
        }
        if end { return state.withLock { $0.decision } }
        return try await wait(forDecision: false)
    }

    /// Waits for the outcome. Call it after the last piece was sent.
    ///
    /// - Throws: `CancellationError`.
    func decision() async throws -> Decision {
        guard let decision = try await wait(forDecision: true) else { throw CancellationError() }
        return decision
    }

    var isDecided: Bool { state.withLock { $0.decision != nil } }

    /// The nodes that refused the chunk for lack of space.
    var fullNodes: [NodeID] { state.withLock { $0.fullNodes } }

    var hasStragglers: Bool {
        state.withLock { !$0.isCancelled && $0.replicas.contains { !$0.hasReplied } }
    }

    /// Cancels the writes to all nodes.
    func cancel() {
        perform(
            state.withLock { state in
                state.isCancelled = true
                return Effects(
                    waiter: state.takeWaiterIfReady(),
                    cancelled: state.replicas.compactMap(\.stream))
            })
    }

    private func wait(forDecision: Bool) async throws -> Decision? {
        let early = state.withLock { state -> Decision?? in
            state.awaitsDecision = forDecision
            return state.isReady && !state.isCancelled ? .some(state.decision) : .none
        }
        if let early { return early }
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let isReady = state.withLock { state in
                    precondition(state.waiter == nil, "one writer")
                    if state.isReady { return true }
                    state.waiter = continuation
                    return false
                }
                if isReady { continuation.resume() }
            }
        } onCancel: {
            cancel()
        }
        let (decision, isCancelled) = state.withLock { ($0.decision, $0.isCancelled) }
        if isCancelled && decision == nil { throw CancellationError() }
        return decision
    }

    // MARK: Events

    private func handleReply(_ index: Int, _ reply: ChunkWriteReply) {
        let now = clocks.monotonic
        // Replies after a cancellation must not count against the node.
        let (node, isCancelled) = state.withLock { ($0.replicas[index].node, $0.isCancelled) }
        if isCancelled { return }
        switch reply {
        case .lost, .refused(.full), .refused(.stopping), .refused(.diskFailed):
            avoided.note(node, now: now)
        case .acked: slowNodes.noteAck(from: node, now: now)
        case .refused, .cancelled: break
        }
        perform(
            state.withLock { state in
                guard !state.replicas[index].hasReplied, !state.isCancelled else {
                    return Effects()
                }
                state.replicas[index].hasReplied = true
                switch reply {
                case .acked:
                    if let quorumAt = state.quorumAt,
                        now.milliseconds >= quorumAt
                            + allowance(for: node, state, atLeast: ObjectStoreLimits.hedgeMin)
                    {
                        slowNodes.noteLate(node, now: now)
                    }
                    return handle(.acked(node), &state, now)
                case .refused where Mutation.isOnForTest(.refusalCountsAsCopy):
                    return handle(.acked(node), &state, now)
                case .refused(let status):
                    if status == .full { state.fullNodes.append(node) }
                    return fail(index, "refused: \(status)", &state, now)
                case .lost(let why): return fail(index, why, &state, now)
                case .cancelled: return fail(index, "cancelled", &state, now)
                }
            })
    }

    private func writable(_ index: Int) {
        perform(
            state.withLock { state in
                state.replicas[index].blockedSince = nil
                return Effects(waiter: state.takeWaiterIfReady())
            })
    }

    /// Checks the timeouts. ``WriteMonitor`` calls it periodically.
    func tick(now: MonotonicTime) {
        perform(state.withLock { tick(&$0, now) })
    }

    /// Milliseconds that a node may lag behind the quorum: a multiple of the time that the quorum
    /// took after the last byte plus the node's round trip, and at least `minimum`.
    private func allowance(for node: NodeID, _ state: State, atLeast minimum: UInt64) -> UInt64 {
        let end = state.quorumAt ?? 0
        let usual = end - min(end, state.sentAt ?? end) + UInt64(roundTrips[node] ?? 0)
        return max(minimum, usual * ObjectStoreLimits.hedgeFactor)
    }

    /// Commits without the stragglers once their grace period is over, or earlier if all of them
    /// are unresponsive.
    ///
    /// - Returns: `nil` if there is nothing to do yet.
    private func checkStragglers(since quorumAt: UInt64, _ state: inout State, _ now: MonotonicTime)
        -> Effects?
    {
        let late = state.replicas.filter { !$0.hasReplied }
        if now.milliseconds >= quorumAt + ObjectStoreLimits.writeGrace {
            // Avoid these nodes. Otherwise every write would wait for them, and their send queues
            // would hold memory outside the budget.
            for replica in late { avoided.note(replica.node, now: now) }
            var effects = commitWithout(late, &state, now)
            effects.cancelled = late.compactMap(\.stream)
            for index in state.replicas.indices { state.replicas[index].hasReplied = true }
            return effects
        }
        let areUnresponsive = late.allSatisfy { replica in
            slowNodes.isUnresponsive(
                replica.node, since: quorumAt,
                timeout: allowance(
                    for: replica.node, state, atLeast: ObjectStoreLimits.stragglerWait),
                shortTimeout: ObjectStoreLimits.stalledWait, now: now)
        }
        return areUnresponsive && state.decision == nil ? commitWithout(late, &state, now) : nil
    }

    /// Ends the grace period. The object's commit queues the late nodes' copies for repair.
    private func commitWithout(_ late: [Replica], _ state: inout State, _ now: MonotonicTime)
        -> Effects
    {
        for replica in late { slowNodes.noteLate(replica.node, isStalled: true, now: now) }
        return handle(.graceExpired, &state, now)
    }

    /// Whether the node's send queue has been full for too long. The limit is shorter if the node
    /// acknowledges no other write either.
    private func isStalled(_ replica: Replica, _ state: State, _ now: MonotonicTime) -> Bool {
        guard let since = replica.blockedSince else { return false }
        return since + ObjectStoreLimits.writeStallTimeout <= now.milliseconds
            || slowNodes.isUnresponsive(
                replica.node, since: since,
                timeout: allowance(for: replica.node, state, atLeast: ObjectStoreLimits.windowWait),
                shortTimeout: allowance(
                    for: replica.node, state, atLeast: ObjectStoreLimits.stragglerWait), now: now)
    }

    private func tick(_ state: inout State, _ now: MonotonicTime) -> Effects {
        guard !state.isCancelled else { return Effects() }
        if let quorumAt = state.quorumAt,
            let effects = checkStragglers(since: quorumAt, &state, now)
        {
            return effects
        }
        guard state.decision == nil else { return Effects() }
        let time = now.milliseconds
        let pending = state.replicas.indices.filter { !state.replicas[$0].hasReplied }
        var overdue: [Int] = []
        if let replyDeadline = state.replyDeadline {
            if replyDeadline <= time { overdue = pending }
        } else {
            let stalled = pending.filter { isStalled(state.replicas[$0], state, now) }
            // Drop stalled nodes at once if a quorum is still making progress. If not, the cause
            // may lie elsewhere, so they get the longer timeout.
            let hasQuorumWithoutStalled = pending.count - stalled.count >= ackedCountMin
            overdue = stalled.filter { index in
                guard let since = state.replicas[index].blockedSince else { return false }
                return hasQuorumWithoutStalled
                    || since + ObjectStoreLimits.quorumStallTimeout <= time
            }
        }
        var effects = Effects()
        for index in overdue {
            state.replicas[index].hasReplied = true
            avoided.note(state.replicas[index].node, now: now)
            slowNodes.noteLate(state.replicas[index].node, isStalled: true, now: now)
            if let stream = state.replicas[index].stream { effects.cancelled.append(stream) }
            let more = fail(index, "unresponsive", &state, now)
            effects.waiter = effects.waiter ?? more.waiter
            effects.cancelled += more.cancelled
        }
        return effects
    }

    private func fail(
        _ index: Int, _ why: String, _ state: inout State, _ now: MonotonicTime
    ) -> Effects {
        state.failures.append("\(state.replicas[index].node): \(why)")
        return handle(.failed(state.replicas[index].node), &state, now)
    }

    private func handle(
        _ event: WriteQuorum.Event, _ state: inout State, _ now: MonotonicTime
    ) -> Effects {
        var effects = Effects()
        switch state.quorum.handle(event) {
        case .none: break
        case .startGrace:
            state.quorumAt = now.milliseconds
            // Skip the grace period if it would only wait for nodes that have stalled in other
            // writes.
            let stalled = slowNodes.stalled(now: now)
            if state.replicas.allSatisfy({ $0.hasReplied || stalled.contains($0.node) }) {
                return commitWithout(state.replicas.filter { !$0.hasReplied }, &state, now)
            }
        case .commit(let missing):
            // Cancel only blocked streams. A straggler that has all its bytes may still finish,
            // which saves a repair.
            effects.cancelled = state.replicas.filter { $0.blockedSince != nil }
                .compactMap(\.stream)
            state.decision = .committed(missing: missing)
        case .lost:
            effects.cancelled = state.replicas.compactMap(\.stream)
            state.decision = .lost(state.failures.joined(separator: "; "))
        }
        effects.waiter = state.takeWaiterIfReady()
        return effects
    }

    private func perform(_ effects: Effects) {
        effects.waiter?.resume()
        for stream in effects.cancelled { stream.cancel() }
    }
}
