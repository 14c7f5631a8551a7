import ClusterView
import Core
import Messages
import NIOCore
import Synchronization
import Wire

/// Serves `cluster.watch`, the long poll by which every node follows the system range and the
/// liveness of the other nodes. It responds as soon as there is a change, or when the wait times
/// out. Every response follows a linearizable read, so the caller knows that its view was not
/// stale.
final class WatchService: Sendable {
    private struct Changes {
        let value: ProtoChanges
        /// A reply with only this field; empty if nothing has changed. The watches that share a
        /// read also share the encoding, which for a full state costs more than the rest of the
        /// reply.
        let encoded: ByteBuffer
    }

    private struct SharedRead {
        let since: UInt64
        let index: UInt64
        let until: UInt64
        let changes: Task<Changes?, any Error>
    }

    let consensus: any RunningConsensus
    /// This node's in-memory copy of the system range.
    let mirror: SystemMirror
    let nodes: NodeController
    /// Raised when the mirror or a node's liveness changes.
    let changed: ChangeSignal
    private let clocks: any Clocks
    /// Checks the caller's mark (the newest catalogue position that it has seen) against the state
    /// just read, to detect a rolled-back catalogue. Returns the caller's next mark.
    typealias Review =
        @Sendable (ProtoCatalogueMark, ProtoChanges) async throws -> ProtoCatalogueMark
    private let review: Review
    private let reviewed = Atomic<UInt64>(0)
    private let gateways = Mutex(GatewayRevisions())
    /// The reads that watches of one revision share. Each is valid while the applied index stays
    /// the same, and expires with a round of watches, so that a stalled or damaged replica is still
    /// detected.
    private let reads = Mutex<[SharedRead]>([])
    private static let readsMax = 8
    /// Raised by each gateway's watch, to wake the callers of `barrier`.
    private let progressed = ChangeSignal()

    init(
        consensus: any RunningConsensus, mirror: SystemMirror, nodes: NodeController,
        changed: ChangeSignal,
        clocks: any Clocks, review: @escaping Review
    ) {
        self.review = review
        self.consensus = consensus
        self.mirror = mirror
        self.nodes = nodes
        self.changed = changed
        self.clocks = clocks
    }

    /// For stall detection: the number of watches of storage nodes and gateways that were fully
    /// processed.
    var reviewedCount: UInt64 { reviewed.load(ordering: .relaxed) }

    /// - Returns: An encoded `WatchReply`.
    func handle(_ call: ServerCall) async throws -> ByteBuffer {
        let request: ProtoWatchRequest = try call.decode()
        let generation = changed.generation
        guard consensus.isLeader(.system) else { return await notLeader() }
        if request.barrier > 0 { return await barrier(request.barrier, call) }
        // A new cluster reaches the floor within moments, so its watches wait for that.
        let end =
            clocks.monotonic.milliseconds
            + UInt64(min(request.waitMs, ClusterViewLimits.watchWaitMilliseconds))
        while consensus.featureVersion(of: .system) == 1, !call.isOver,
            clocks.monotonic.milliseconds < end
        {
            await changed.wait(
                past: changed.generation, atMost: .milliseconds(100), on: call.eventLoop)
        }
        if call.peer.role == .gateway {
            let now = clocks.monotonic
            gateways.withLock { $0.record(call.peer.node, revision: request.revision, at: now) }
            progressed.raise()
        }
        var liveness = await nodes.livenessSnapshot
        if !isNew(request, liveness.version, liveness.term) {
            let wait = min(Int64(request.waitMs), Int64(CoordinatorLimits.watchMillisecondsMax))
            await changed.wait(
                past: generation, atMost: .milliseconds(wait), on: call.eventLoop)
            liveness = await nodes.livenessSnapshot
        }
        // Check admission before reading the full state: that read is costly, and a refused node
        // retries at once.
        let known = mirror.localState.revision
        if known > 0, request.revision == 0 || request.revision > known {
            guard let recent = try await changes(since: known, call) else {
                return await notLeader()
            }
            _ = try await admit(request, from: call.peer.role, to: recent.value)
        }
        guard let changes = try await changes(since: request.revision, call) else {
            return await notLeader()
        }
        let mark = try await admit(request, from: call.peer.role, to: changes.value)
        if mark != nil { reviewed.wrappingAdd(1, ordering: .relaxed) }
        let reply = ProtoWatchReply.with { reply in
            reply.status = .done
            if let mark { reply.mark = mark }
            if request.livenessVersion != liveness.version || request.leaderTerm != liveness.term {
                // Storage nodes are many, and use no other node's usage. Each gets only the states
                // that have changed, if it has the others.
                let hasOthers =
                    call.peer.role == .storage && request.leaderTerm == liveness.term
                    && !changes.value.isFull
                    && request.livenessVersion < liveness.version
                let known = hasOthers ? request.livenessVersion : 0
                reply.liveness = liveness.entries.compactMap {
                    $1.changedIn > known ? .of($0, $1) : nil
                }
            }
            reply.livenessVersion = liveness.version
            reply.leaderTerm = liveness.term
        }
        // Protobuf decodes two messages in a row as one that has the fields of both.
        var bytes = ByteBuffer(message: reply)
        bytes.writeImmutableBuffer(changes.encoded)
        return bytes
    }

    /// - Returns: `nil` if this node does not lead.
    private func changes(since revision: UInt64, _ call: ServerCall) async throws -> Changes? {
        // Without the lease, a read confirms the leadership only for the watches that precede it.
        guard let index = consensus.leasedIndex(of: .system) else {
            return try await read(since: revision, deadline: call.deadline)
        }
        let now = clocks.monotonic.milliseconds
        let deadline = call.deadline
        let shared = reads.withLock { reads in
            reads.removeAll { $0.index != index || $0.until <= now }
            if let same = reads.first(where: { $0.since == revision }) { return same.changes }
            let changes = Task { try await read(since: revision, deadline: deadline) }
            let until = now + UInt64(ClusterViewLimits.watchWaitMilliseconds)
            reads = reads.suffix(Self.readsMax - 1)
            reads.append(SharedRead(since: revision, index: index, until: until, changes: changes))
            return changes
        }
        if let changes = try await shared.value { return changes }
        // The shared read had another watch's deadline.
        return try await read(since: revision, deadline: call.deadline)
    }

    private func read(since revision: UInt64, deadline: NIODeadline) async throws -> Changes? {
        let query = ProtoSystemQuery.with { $0.getChanges.since = revision }
        let outcome = await consensus.query(
            .system, try query.serializedBytes(), deadline: deadline)
        guard case .done(let bytes) = outcome else { return nil }
        let response = try ProtoSystemResponse(serializedBytes: bytes)
        guard response.failure == .none else {
            throw WireFailure(.internalError, response.failure.summary(response.detail))
        }
        let reply = ProtoWatchReply.with {
            if response.changes.revision != revision || response.changes.isFull {
                $0.changes = response.changes
            }
        }
        return Changes(value: response.changes, encoded: ByteBuffer(message: reply))
    }

    /// - Returns: The caller's next mark; `nil` for a coordinator.
    /// - Throws: If the caller's binary is too old, it has seen a newer catalogue, or the cluster
    ///   is below the floor.
    private func admit(
        _ request: ProtoWatchRequest, from role: NodeRole, to changes: ProtoChanges
    ) async throws -> ProtoCatalogueMark? {
        // Heartbeats refuse an old binary too, but with that check alone an old gateway would serve
        // for a moment at each start.
        let version = max(FeatureVersion.firstRelease, Int(request.featureVersion))
        if let refusal = nodes.refusal(ofVersion: version) {
            throw WireFailure(.forbidden, refusal)
        }
        let mark = role == .coordinator ? nil : try await review(request.seen, changes)
        // After the review, which must detect a rollback at once. The refusal also stops the nodes
        // of older releases, which would accept the state, and tells them what to do.
        guard changes.featureVersion >= FeatureVersion.floor else {
            throw WireFailure(.forbidden, await nodes.floorProblem ?? "the leader is starting")
        }
        return mark
    }

    /// Waits until each gateway has either applied `revision` or stopped serving because its view
    /// is stale. After that, no gateway serves requests by an older revision. This takes at most
    /// `ClusterViewLimits.staleAfterMilliseconds`.
    private func barrier(_ revision: UInt64, _ call: ServerCall) async -> ByteBuffer {
        let end = clocks.monotonic.milliseconds + ClusterViewLimits.staleAfterMilliseconds
        while clocks.monotonic.milliseconds < end {
            let generation = progressed.generation
            guard !call.isOver, let liveness = await nodes.currentEntries else {
                return await notLeader()
            }
            let expected = mirror.state.nodes(of: .gateway).filter { node in
                let state = liveness[node.id]?.state
                return node.isMember && state != .down && state != .stopped
            }.map(\.id)
            let now = clocks.monotonic
            if gateways.withLock({ $0.haveApplied(revision, expected: expected, at: now) }) {
                break
            }
            await progressed.wait(past: generation, atMost: .milliseconds(100), on: call.eventLoop)
        }
        return ByteBuffer(message: ProtoWatchReply.with { $0.status = .done })
    }

    private func isNew(_ request: ProtoWatchRequest, _ version: UInt64, _ term: UInt64) -> Bool {
        mirror.state.revision > request.revision || version != request.livenessVersion
            || term != request.leaderTerm
    }

    private func notLeader() async -> ByteBuffer {
        let leader = await consensus.state(of: .system)?.leader
        let address = leader.flatMap { mirror.state.nodes[$0]?.address }
        let reply = ProtoWatchReply.with {
            $0.status = .notLeader
            if let leader { $0.leader = leader.data }
            $0.leaderAddress = address ?? ""
        }
        return ByteBuffer(message: reply)
    }
}

extension ProtoNodeLiveness {
    static func of(_ node: NodeID, _ entry: Liveness.Entry) -> Self {
        .with {
            $0.node = node.data
            switch entry.state {
            case .up: $0.state = .up
            case .suspect: $0.state = .suspect
            case .down: $0.state = .down
            case .stopped: $0.state = .stopped
            }
            $0.usedBytes = entry.report.usedBytes
            $0.freeBytes = entry.report.freeBytes
            $0.refusesWrites = entry.report.refusesWrites
            $0.isBehind = entry.report.isBehind
            $0.isBelowReserve = entry.report.isBelowReserve
            $0.isLowOnSpace = entry.report.isLowOnSpace
            ($0.pressure, $0.canEvictChunks) = (entry.report.pressure, entry.report.canEvictChunks)
            $0.replicatedPercent = entry.report.sizeMix.replicatedPercent
            $0.paddingPercent = entry.report.sizeMix.paddingPercent
            $0.isReported = entry.isReported
        }
    }
}

/// The revision of the system range that each gateway has applied, as its watches report it. Pure.
struct GatewayRevisions {
    /// The last watch of each gateway. Stale entries are dropped whenever a gateway is added.
    private var watches: [NodeID: (revision: UInt64, at: MonotonicTime)] = [:]

    /// A gateway asks for changes only after it has applied the earlier ones.
    mutating func record(_ gateway: NodeID, revision: UInt64, at now: MonotonicTime) {
        guard watches.updateValue((revision, now), forKey: gateway) == nil else { return }
        watches = watches.filter { Self.isRecent($0.value.at, now) }
    }

    /// Whether every gateway that may still serve has applied `revision`.
    ///
    /// - Parameter expected: Gateways that may be serving with a view that a former leader
    ///   confirmed. They must report `revision`, even if they have not watched this leader yet.
    func haveApplied(_ revision: UInt64, expected: [NodeID], at now: MonotonicTime) -> Bool {
        expected.allSatisfy { watches[$0]?.revision ?? 0 >= revision }
            && watches.values.allSatisfy { $0.revision >= revision || !Self.isRecent($0.at, now) }
    }

    /// A gateway's view is as old as the watch that confirmed it.
    private static func isRecent(_ time: MonotonicTime, _ now: MonotonicTime) -> Bool {
        now.milliseconds < time.milliseconds + ClusterViewLimits.staleAfterMilliseconds
    }
}
