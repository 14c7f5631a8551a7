import Core
import Messages
import NIOCore
import Raft

/// The entry points for proposals, queries, membership changes and leadership transfers. They may
/// be called on any thread, and reach the event loop through the ``HostInbox``.
extension RaftHost: Consensus {
    package var now: NIODeadline { eventLoop.now }

    package func featureVersion(of range: RangeID) -> Int {
        handles[range]?.store.featureVersion ?? 1
    }

    /// Proposes `command`, and calls `done` once it is applied here or has failed.
    package func propose(
        _ range: RangeID, _ command: [UInt8], deadline: NIODeadline,
        done: @escaping ConsensusCompletion
    ) {
        guard let handle = handles[range] else { return done(.noSuchRange) }
        var command = command
        // Below that version, a replica may run a release that would ignore the time.
        if range != .system, !command.isEmpty,
            handle.store.featureVersion >= FeatureVersion.recovery
        {
            command += Self.leaderTimeField(clocks.wall)
        }
        // This exceeds every limit of the catalogue, so only a faulty proposer reaches it.
        guard command.count <= RaftLimits.commandBytesMax else { return done(.overloaded) }
        let request = HostRequest(
            range: range, bytes: command, deadline: deadline, begun: now, done: done)
        if let refusal = inbox.offer(request: .propose(request)) {
            counters.requestWasRefused()
            done(refusal)
        }
    }

    /// The leader's wall time as a protobuf field. Appended to a serialized range command, it
    /// overrides any value that the proposer sent. An Object Lock retention counts as expired only
    /// if both this time and the proposer's say so.
    private static func leaderTimeField(_ time: WallTime) -> [UInt8] {
        let field = ProtoRangeCommand.with { $0.leaderTimeMs = time.milliseconds }
        // Encoding a number to memory does not fail.
        return (try? field.serializedBytes()) ?? []
    }

    package func leasedIndex(of range: RangeID) -> UInt64? {
        guard let handle = handles[range], handle.fence.isOpen({ clocks.monotonic }) else {
            return nil
        }
        return handle.store.appliedIndex
    }

    /// Runs `query` linearizably. Under a leader lease it goes straight to a reader thread;
    /// otherwise the event loop obtains a read index first.
    package func query(
        _ range: RangeID, _ query: [UInt8], deadline: NIODeadline,
        done: @escaping ConsensusCompletion
    ) {
        guard let handle = handles[range] else { return done(.noSuchRange) }
        if handle.fence.isOpen({ clocks.monotonic }) || Mutation.isOnForTest(.readFromFollower) {
            counters.readUsedLease()
            return readers.execute(query, from: handle, deadline: deadline, done: done)
        }
        let request = HostRequest(
            range: range, bytes: query, deadline: deadline, begun: now, done: done)
        if let refusal = inbox.offer(request: .query(request)) {
            counters.requestWasRefused()
            done(refusal)
        }
    }

    package func propose(
        _ range: RangeID, _ command: [UInt8], deadline: NIODeadline
    ) async -> ConsensusOutcome {
        await withCheckedContinuation { continuation in
            propose(range, command, deadline: deadline) { continuation.resume(returning: $0) }
        }
    }

    package func query(
        _ range: RangeID, _ query: [UInt8], deadline: NIODeadline
    ) async -> ConsensusOutcome {
        await withCheckedContinuation { continuation in
            self.query(range, query, deadline: deadline) { continuation.resume(returning: $0) }
        }
    }

    package func localQuery(_ range: RangeID, _ query: [UInt8]) async throws -> [UInt8] {
        guard let handle = handles[range], !handle.lane.health.isSuspended else {
            throw RaftHostError.stopped("this node has no usable replica of \(range)")
        }
        let outcome = await withCheckedContinuation { continuation in
            readers.execute(query, from: handle, deadline: .distantFuture) {
                continuation.resume(returning: $0)
            }
        }
        guard case .done(let response) = outcome else {
            throw RaftHostError.stopped("\(range) did not respond")
        }
        return response
    }

    package func state(of range: RangeID) async -> ConsensusState? {
        let clocks = clocks
        return await onLoop(or: nil) {
            $0.group(range)?.consensusState(now: clocks.monotonic)
        }
    }

    package func change(
        _ range: RangeID, _ step: VoterPlan.Step, deadline: NIODeadline
    ) async -> Bool {
        let change: MembershipChange
        switch step {
        case .none: return true
        case .addLearner(let node): change = .addLearner(node)
        case .promote(let node): change = .promote(node)
        case .promotePair(let first, let second): change = .promotePair(first, second)
        case .remove(let node): change = .remove(node)
        }
        let outcome = await withCheckedContinuation { continuation in
            let request = HostRequest(
                range: range, bytes: [], deadline: deadline, begun: now,
                done: { continuation.resume(returning: $0) })
            let refusal = inbox.offer(
                request: .control(request, { $0.change(change, request) }))
            if let refusal { request.done(refusal) }
        }
        if case .done = outcome { return true }
        return false
    }

    package func transferLeadership(_ range: RangeID, to node: NodeID) async {
        let time = clocks.monotonic
        _ = await onLoop(or: false) { $0.group(range)?.transfer(to: node, now: time) ?? false }
    }

    /// Transfers all leaderships, and waits up to `handOverMilliseconds` for that to complete.
    package func handOver(_ reason: HandOverReason) async {
        let start: UInt64 = clocks.monotonic.milliseconds
        let limit: UInt64 = RaftHostLimits.handOverMilliseconds
        guard await beginHandOver(reason), await stillLeads(until: start + limit / 2) else {
            return
        }
        // Raft sends TimeoutNow only once, and a successor that has just restarted misses it.
        _ = await beginHandOver(reason)
        _ = await stillLeads(until: start + limit)
    }

    /// - Returns: Whether any leadership transfer has begun.
    private func beginHandOver(_ reason: HandOverReason) async -> Bool {
        let time: MonotonicTime = clocks.monotonic
        return await onLoop(or: false) { loop in
            loop.groups.reduce(false) { $1.beginHandOver(reason, now: time) || $0 }
        }
    }

    /// Waits until this node leads no group, or until the monotonic time `end`.
    ///
    /// - Returns: `true` if it still leads a group at `end`; `false` otherwise, or if cancelled.
    private func stillLeads(until end: UInt64) async -> Bool {
        while ranges.contains(where: isLeader) {
            guard clocks.monotonic.milliseconds < end else { return true }
            guard (try? await clocks.sleep(for: .milliseconds(10))) != nil else { break }
        }
        return false
    }

    /// Runs `body` on the event loop. Returns `fallback` if the host has ended or its inbox is
    /// full.
    func onLoop<Value: Sendable>(
        or fallback: Value, _ body: @escaping @Sendable (HostLoop) -> Value
    ) async -> Value {
        await withCheckedContinuation { continuation in
            let request = HostRequest(
                range: .system, bytes: [], deadline: .distantFuture, begun: now,
                done: { _ in continuation.resume(returning: fallback) })
            let refusal = inbox.offer(
                request: .control(request, { continuation.resume(returning: body($0)) }))
            if refusal != nil { continuation.resume(returning: fallback) }
        }
    }
}
