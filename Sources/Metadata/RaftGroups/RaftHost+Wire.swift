import Core
import Foundation
import Messages
import NIOCore
import Wire

/// Serves proposals, queries, Raft messages and snapshots over the node protocol. Proposals,
/// queries and messages are handled by callbacks, without the cost of a Swift task.
extension RaftHost: RunningConsensus {
    package func addRoutes(to routes: inout WireRoutes) {
        routes.onMessage(.raft) { [weak self] peer, batch in
            self?.receive(batch, from: peer.node)
        }
        routes.on(.raftSnapshot) { [weak self] call in
            guard let self else { return call.fail(WireFailure(.unavailable)) }
            call.run { [receiver] call in
                try await receiver.receive(call.message, from: call.peer.node) {
                    let piece = try await call.nextBody()
                    return piece
                }
                call.reply(ProtoRaftSnapshotReply())
            }
        }
        routes.on(.raftResume) { [weak self] call in
            guard let self else { return call.fail(WireFailure(.unavailable)) }
            call.respond { call in
                let offset: Int = try await self.snapshotOffset(call.message)
                return ProtoRaftSnapshotReply.with { $0.offset = UInt64(offset) }
            }
        }
        routes.on(.propose) { [weak self] call in
            guard let self else { return call.fail(WireFailure(.unavailable)) }
            self.propose(call)
        }
        routes.on(.query) { [weak self] call in
            guard let self else { return call.fail(WireFailure(.unavailable)) }
            self.query(call)
        }
        routes.on(.lookups) { [weak self] call in
            guard let self else { return call.fail(WireFailure(.unavailable)) }
            self.lookUp(call)
        }
        routes.localLookup = { [weak self] range, query, seenIndex, deadline, loop, done in
            guard let self else { return done(nil) }
            lookUp(query, of: range, seenIndex: seenIndex, deadline: deadline, on: loop, done: done)
        }
    }

    package var heartbeatReplyTimes: [NodeID: MonotonicTime] { replyTimes.withLock { $0 } }

    /// Queues a batch of Raft messages from `node` for the event loop.
    package func receive(_ batch: ByteBuffer, from node: NodeID) {
        do {
            let messages = try RaftCodec.decode(batch, from: node, to: me)
            for one in messages {
                guard case .heartbeatReply = one.message.kind else { continue }
                replyTimes.withLock { $0[node] = clocks.monotonic }
                break
            }
            if !inbox.offer(messages, bytes: batch.readableBytes) { counters.messageWasDropped() }
        } catch {
            counters.messageWasMalformed()
        }
    }

    /// Receives and stores a snapshot from `node`.
    ///
    /// - Parameter next: Returns the snapshot's next bytes, or `nil` at the end.
    package func receiveSnapshot(
        _ header: ByteBuffer, from node: NodeID, next: () async throws -> ByteBuffer?
    ) async throws {
        try await receiver.receive(header, from: node, next: next)
    }

    /// The receiver's part of ``RaftTransport/snapshotOffset(_:on:)``.
    package func snapshotOffset(_ header: ByteBuffer) async throws -> Int {
        try await receiver.offset(of: header)
    }

    private func propose(_ call: ServerCall) {
        let request: ProtoProposeRequest
        do {
            request = try call.decode()
            try CatalogueAccess.check(request, from: call.peer.role)
        } catch {
            return call.fail(error)
        }
        let range = RangeID(rawValue: request.range)
        let done: ConsensusCompletion = { self.reply($0, to: request, call) }
        // A sole voter refuses writes to a damaged replica. One that hit the damage would take the
        // replica out of use, and so stop reads as well.
        if health(of: range).damage != nil, isOnlyVoter(of: range) { return done(.damaged) }
        if let refusal = refusal(of: range, seenIndex: request.seenIndex) { return done(refusal) }
        let deadline = call.deadline
        // While disks are low on space, a command that adds data needs reusable pages in the store.
        guard isLowOnSpace(range), addsData(request.command, to: range) else {
            return propose(range, [UInt8](request.command), deadline: deadline, done: done)
        }
        let isQueued = readers.offer { [self] in
            guard hasReusableSpace(range) else {
                return call.reply(
                    ProtoProposeReply.with {
                        $0.status = .overloaded
                        $0.isFull = true
                    })
            }
            propose(range, [UInt8](request.command), deadline: deadline, done: done)
        }
        if !isQueued { done(.overloaded) }
    }

    /// A proposer deletes its chunks if the state machine refuses its command. A replica without
    /// page checksums may be damaged and refuse a command that the others applied, so the refusal
    /// is first confirmed with another replica. If that fails, the outcome is `uncertain`.
    private func reply(
        _ outcome: ConsensusOutcome, to request: ProtoProposeRequest, _ call: ServerCall
    ) {
        let range = RangeID(rawValue: request.range)
        guard range != .system, handles[range]?.store.hasChecksums == false,
            case .done(let result) = outcome, !isOnlyVoter(of: range),
            let chunk = RefusedWrite.chunk(of: request.command, result: result),
            let check = refusalCheck.withLock({ $0 })
        else { return call.reply(ProtoProposeReply(outcome)) }
        // Not `call.respond`: under load it refuses the call, which would claim that nothing was
        // done.
        Task { call.reply(ProtoProposeReply(await check(range, chunk) ? outcome : .uncertain)) }
    }

    private func query(_ call: ServerCall) {
        let request: ProtoQueryRequest
        let kind: ProtoRangeQuery.OneOf_Kind?
        do {
            request = try call.decode()
            kind = try CatalogueAccess.check(request, from: call.peer.role)
        } catch {
            return call.fail(error)
        }
        let range = RangeID(rawValue: request.range)
        let done: ConsensusCompletion = { call.reply(ProtoQueryReply($0)) }
        if let refusal = refusal(of: range, seenIndex: request.seenIndex) { return done(refusal) }
        let bytes = [UInt8](request.query)
        // A long poll: the query runs once the range's change log has changed, or the wait ends.
        if case .listConsumers(let poll) = kind, let handle = handles[range],
            poll.waitMs > 0, handle.state.isServing
        {
            let wait = min(poll.waitMs, ChangeLogLimits.waitMillisecondsMax)
            let deadline = call.deadline
            // The response must arrive before the caller gives up on this attempt.
            let end = min(now + .milliseconds(Int64(wait)), deadline - .milliseconds(500))
            return handle.lane.changeWaiters.wait(since: poll.since, until: end, on: call.eventLoop)
            { [weak self] in self?.query(range, bytes, deadline: deadline, done: done) }
        }
        // Under the read lease, look-ups of single objects bypass the Raft loop and run in batches.
        guard case .getObject = kind, let handle = handles[range],
            handle.fence.isOpen({ clocks.monotonic })
        else { return query(range, bytes, deadline: call.deadline, done: done) }
        counters.readUsedLease()
        readers.lookUp(bytes, from: handle, deadline: call.deadline, on: call.eventLoop, done: done)
    }
}

extension ProtoProposeReply {
    package init(_ outcome: ConsensusOutcome) {
        self.init()
        (status, leader) = outcome.statusAndLeader
        if case .done(let bytes) = outcome { result = Data(bytes) }
    }
}

extension ProtoQueryReply {
    package init(_ outcome: ConsensusOutcome) {
        self.init()
        (status, leader) = outcome.statusAndLeader
        if case .done(let bytes) = outcome { response = Data(bytes) }
    }
}

extension ConsensusOutcome {
    /// The wire status, and the leader's id if the outcome names one.
    package var statusAndLeader: (ProtoCatalogueStatus, Data) {
        switch self {
        case .done: (.done, Data())
        case .notLeader(let leader): (.notLeader, leader.map { Data($0.bytes) } ?? Data())
        case .uncertain: (.uncertain, Data())
        case .overloaded: (.overloaded, Data())
        case .noSuchRange: (.noSuchRange, Data())
        case .damaged: (.damaged, Data())
        }
    }
}

/// The production ``RaftTransport``, over the node protocol.
package struct WireRaftTransport: RaftTransport {
    private let pool: WirePool

    /// The limit for one attempt; the next attempt resumes the transfer. A broken connection ends
    /// an attempt sooner.
    private static let snapshotDeadline = TimeAmount.hours(2)
    private static let resumeDeadline = TimeAmount.seconds(30)

    package init(_ pool: WirePool) { self.pool = pool }

    package func send(_ batch: ByteBuffer, to node: NodeID) { pool.send(.raft, to: node, batch) }

    package func snapshotOffset(_ header: ByteBuffer, on node: NodeID) async throws -> Int {
        let request = try ProtoRaftSnapshot(serializedBytes: Array(buffer: header))
        let reply: ProtoRaftSnapshotReply = try await pool.call(
            .raftResume, to: node, request, deadline: pool.now + Self.resumeDeadline)
        return Int(clamping: reply.offset)
    }

    package func sendSnapshot(
        _ header: ByteBuffer, to node: NodeID, next: @Sendable () async throws -> ByteBuffer?
    ) async throws {
        let stream = pool.open(
            .raftSnapshot, to: node, header, deadline: pool.now + Self.snapshotDeadline)
        do {
            // Cancel the stream with the task, so that a slow receiver cannot delay shutdown.
            try await withTaskCancellationHandler {
                while let piece = try await next() { try await stream.write(piece) }
                stream.finish()
                _ = try await stream.reply(as: ProtoRaftSnapshotReply.self)
            } onCancel: {
                stream.cancel()
            }
        } catch {
            stream.cancel()
            throw error
        }
    }
}
