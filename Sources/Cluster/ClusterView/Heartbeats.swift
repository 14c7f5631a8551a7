import Core
import Logging
import Messages
import NIOCore
import Placement
import Synchronization
import Wire

/// Sends this node's heartbeat to the system range's leader every second, with its disk usage and
/// problems. The first heartbeat registers the node.
package final class Heartbeats: Sendable {
    /// What changes from one heartbeat to the next.
    package struct Report: Sendable {
        /// Of a storage node.
        package var capacityBytes: UInt64?
        package var usedBytes: UInt64 = 0
        package var freeBytes: UInt64 = 0
        package var refusesWrites = false
        /// Of a coordinator: it is far behind the committed log.
        package var isBehind = false
        /// Of a coordinator: its disk has too little free space for more objects.
        package var isBelowReserve = false
        /// The node requested a drain because its machine was about to be terminated, but it is
        /// still running.
        package var cancelsDrain = false
        /// Of a storage node: it has lost copies. Set until a reply says `isCensusRequested`.
        package var wantsCensus = false
        /// Of a storage node: a durable counter that rises as it stores chunks.
        package var diskMark: UInt64 = 0
        /// Of a gateway: the identifiers of its encryption keys, the preferred one first.
        package var encryptionKeys: [UInt64] = []
        /// Of a storage node: its copy of a key ring with keys that the cluster lacks.
        package var missingKeyRing: ProtoWrappedKeyRing?
        /// Of a coordinator: its REPAIR_DELAY setting.
        package var repairDelayMilliseconds: Int64 = 0
        /// Of a coordinator: its UNDO_WINDOW setting, how urgently its disk needs the history's
        /// space, and whether the history has chunks to give up.
        package var undoWindowMilliseconds: Int64?
        package var pressure: ProtoSpacePressure = .none
        package var canEvictChunks: Bool = false
        /// Of a storage node: the free space of its file system, whatever its capacity.
        package var fileSystemFreeBytes: UInt64?
        package var sizeMix = SizeMix()
        /// Shown by `dstnode status`, but not as problems.
        package var notes: [String] = []
        package var problems: [String] = []
        /// Further problems, of the kinds that decide the advice of `dstnode status`.
        package var typedProblems: [ProtoNodeProblem] = []
        package init(problems: [String] = []) { self.problems = problems }
    }

    private let node: ProtoNode
    private let pool: WirePool
    private let follower: ClusterFollower
    private let logger: Logger
    private let report: @Sendable () -> Report
    private let onAccepted: @Sendable (MonotonicTime) -> Void
    private let onReply: @Sendable (ProtoHeartbeatRequest, ProtoHeartbeatReply) -> Void
    private let process: UInt64
    private let startedAt: MonotonicTime
    private let isLeaving = Atomic(false)
    private let wantsDrain = Atomic(false)
    private let status = Mutex<NodeStatus>(NodeStatus())
    /// The leader that last failed to respond in time to a request for a census. That request needs
    /// a commit, which may be slow.
    private let lateLeader: Mutex<NodeID?> = Mutex(nil)

    /// - Parameters:
    ///   - onAccepted: Called with the send time of each heartbeat that the leader has accepted.
    ///   - onReply: Called with each heartbeat that the leader has accepted, and its reply.
    package init(
        node: ProtoNode, pool: WirePool, follower: ClusterFollower, logger: Logger,
        report: @escaping @Sendable () -> Report,
        onAccepted: @escaping @Sendable (MonotonicTime) -> Void = { _ in },
        onReply: @escaping @Sendable (ProtoHeartbeatRequest, ProtoHeartbeatReply) -> Void = {
            _, _ in
        }
    ) {
        self.node = node
        self.pool = pool
        self.follower = follower
        self.logger = logger
        self.report = report
        self.onAccepted = onAccepted
        self.onReply = onReply
        var random = Randomness.system
        process = UInt64.random(in: 1 ... .max, using: &random)
        startedAt = follower.clocks.monotonic
    }

    /// This node's status according to the leader's last reply.
    package struct NodeStatus: Sendable, Equatable {
        /// Unknown before the first reply.
        package var membership = ProtoMembership.unknown
        /// Partitions of which it holds a copy, or will. The leader reports them only to a node
        /// that requests a drain.
        package var partitions = 0
        /// Whether the heartbeat requested a drain. Otherwise a count of 0 partitions means
        /// nothing.
        package var wasDrainRequested = false
        /// Why it is not drained although it asked; may be empty.
        package var drainRefusal = ""
    }

    package var lastStatus: NodeStatus { status.withLock { $0 } }

    /// Whether the leader has accepted a heartbeat of this process, which is then not a clone.
    package var isAccepted: Bool { lastStatus.membership != .unknown }

    private var uptimeMilliseconds: UInt64 {
        follower.clocks.monotonic.milliseconds - startedAt.milliseconds
    }

    /// Requests a drain in all further heartbeats, because this machine is about to be terminated.
    package func drain() { wantsDrain.store(true, ordering: .relaxed) }

    /// Runs until cancelled, also after ``sendShutdownNotice()``.
    ///
    /// - Throws: ``HeartbeatRefused`` or ``DuplicateNode`` if the cluster refuses this node, which
    ///   must then exit.
    package func run() async throws {
        var leader: NodeID?
        while !Task.isCancelled {
            leader = try await sendHeartbeat(leader)
            let isStarting =
                !isAccepted && uptimeMilliseconds < ClusterViewLimits.startingMilliseconds
            try? await follower.clocks.tick(
                every: isStarting
                    ? ClusterViewLimits.startingPause(after: uptimeMilliseconds)
                    : ClusterViewLimits.heartbeatPause)
        }
    }

    /// Like ``run()`` for a node that cannot serve yet. Each heartbeat is a shutdown notice, so the
    /// cluster counts the node as stopped, but does not mark it lost.
    package func runAsStopped() async throws {
        isLeaving.store(true, ordering: .relaxed)
        try await run()
    }

    /// Sends a shutdown notice, so that other nodes do not wait for this one. Best effort. Later
    /// heartbeats, while the node finishes its requests in flight, repeat the notice: otherwise
    /// they would mark it up again.
    package func sendShutdownNotice() async {
        isLeaving.store(true, ordering: .relaxed)
        // A node that was the leader itself a moment ago may have to wait for the next leader.
        let end =
            follower.clocks.monotonic.milliseconds + ClusterViewLimits.shutdownNoticeMilliseconds
        while true {
            if (try? await sendHeartbeat(nil)) != nil { return }
            guard follower.clocks.monotonic.milliseconds < end,
                (try? await follower.clocks.sleep(for: ClusterViewLimits.shutdownNoticePause))
                    != nil
            else { return }
        }
    }

    private var request: ProtoHeartbeatRequest {
        let isLeaving = isLeaving.load(ordering: .relaxed)
        let report = self.report()
        let texts = report.problems + (follower.mark?.problem.map { [$0] } ?? [])
        let problems = texts.map { ProtoNodeProblem(.other, $0) } + report.typedProblems
        return .with {
            $0.node = node
            if let bytes = report.capacityBytes { $0.node.capacityBytes = bytes }
            $0.process = process
            $0.uptimeMs = uptimeMilliseconds
            $0.usedBytes = report.usedBytes
            $0.freeBytes = report.freeBytes
            $0.refusesWrites = report.refusesWrites || isLeaving
            $0.isLeaving = isLeaving
            $0.isBehind = report.isBehind
            $0.isBelowReserve = report.isBelowReserve
            $0.cancelsDrain = report.cancelsDrain
            $0.wantsCensus = report.wantsCensus
            $0.notes = report.notes
            if let bytes = report.fileSystemFreeBytes { $0.fileSystemFreeBytes = bytes }
            $0.replicatedPercent = report.sizeMix.replicatedPercent
            $0.paddingPercent = report.sizeMix.paddingPercent
            $0.diskMark = report.diskMark
            $0.encryptionKeys = report.encryptionKeys
            if let ring = report.missingKeyRing { $0.missingKeyRing = ring }
            $0.repairDelayMs = report.repairDelayMilliseconds
            if let window = report.undoWindowMilliseconds { $0.undoWindowMs = window }
            ($0.pressure, $0.canEvictChunks) = (report.pressure, report.canEvictChunks)
            $0.timeMs = follower.clocks.wall.milliseconds
            $0.wantsDrain = wantsDrain.load(ordering: .relaxed)
            $0.epoch = follower.state.epoch.rawValue
            $0.typedProblems = problems
            $0.problems = problems.map(\.text)
        }
    }

    /// - Returns: The leader that accepted the heartbeat; `nil` if none did.
    private func sendHeartbeat(_ leader: NodeID?) async throws -> NodeID? {
        var search = LeaderSearch(hint: leader)
        while let next = search.next(among: follower.coordinators), !Task.isCancelled {
            let sent = follower.clocks.monotonic
            // Built for each attempt: a request from before the shutdown notice would mark this
            // node up again.
            let request = self.request
            let timeout: TimeAmount =
                request.wantsCensus && lateLeader.withLock { $0 == next }
                ? ClusterViewLimits.slowHeartbeatDeadline : ClusterViewLimits.heartbeatDeadline
            do {
                let reply = try await pool.call(
                    .heartbeat, to: next, request,
                    deadline: pool.now + timeout,
                    as: ProtoHeartbeatReply.self)
                switch reply.status {
                case .done:
                    if reply.isDuplicate { throw DuplicateNode(refusal: reply.refusal) }
                    if !reply.refusal.isEmpty {
                        throw HeartbeatRefused(
                            reason: reply.refusal, isFinal: reply.membership == .left)
                    }
                    lateLeader.withLock { $0 = nil }
                    onReply(request, reply)
                    onAccepted(sent)
                    status.withLock {
                        $0 = NodeStatus(
                            membership: reply.membership, partitions: Int(reply.partitions),
                            wasDrainRequested: request.wantsDrain,
                            drainRefusal: reply.drainRefusal)
                    }
                    return next
                case .notLeader: search.redirected(from: next, to: NodeID(bytes: reply.leader))
                default: search.failed(next)
                }
            } catch let error as WireError {
                if request.wantsCensus, error.mayHaveRun { lateLeader.withLock { $0 = next } }
                logger.debug(
                    "a heartbeat was not answered",
                    metadata: ["coordinator": "\(next)", "error": "\(error)"])
                search.failed(next)
            }
        }
        return nil
    }
}

/// The cluster refuses this node, because another live node has its name, or because it was
/// removed.
package struct HeartbeatRefused: Error, CustomStringConvertible {
    package let reason: String
    /// The node was removed, and can only join again with an empty data directory. Otherwise the
    /// refusal may be temporary.
    package let isFinal: Bool
    package var description: String { reason }
}

extension ProtoNodeProblem {
    package init(_ kind: Kind, _ text: String, disk: String = "") {
        self.init()
        (self.kind, self.text, self.disk) = (kind, text, disk)
    }
}
