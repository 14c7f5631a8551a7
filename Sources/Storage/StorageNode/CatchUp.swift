import ChunkStore
import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Placement
import Synchronization
import Wire

/// The storage node's part of `/ready?redundancy`, the health check that a rolling restart waits
/// for before it stops the next node. Once per process, it fetches the copies that the node missed
/// while it was down, and reports what it is still waiting for. The first such request starts the
/// work.
package final class CatchUp: Sendable {
    /// Time for gateways to learn that the node is up and to connect. Until then, writes skip it.
    private static let reconnectPause = Duration.seconds(2)
    private static let pollPause = Duration.milliseconds(500)
    private static let queueWaitMillisecondsMax: UInt64 = 30_000
    private static let queueTimeout = TimeAmount.seconds(2)

    private let node: StorageNode
    private let pending = Mutex<String?>("checking for copies that this node missed")
    private let requests = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))

    package init(_ node: StorageNode) { self.node = node }

    private var me: NodeID { node.configuration.node }
    private var clocks: any Clocks { node.dependencies.clocks }

    /// Returns what a node that already serves requests is still waiting for, or `nil` once it has
    /// caught up. The first call lets ``run()`` begin. The only storage node of a cluster has
    /// nothing to catch up with.
    package func blocker() -> String? {
        if node.map.nodes(of: .storage).map(\.id) == [me] { return nil }
        requests.continuation.yield()
        return pending.withLock { $0 }
    }

    /// Returns once the node has caught up.
    ///
    /// - Throws: `CancellationError`.
    package func run() async throws {
        for await _ in requests.stream { break }
        try await wait { $0.rejoinBlocker(of: me) }
        try await clocks.sleep(for: Self.reconnectPause)
        try await wait { $0.rebuildBlocker(of: me, startedBlank: node.dependencies.cluster == nil) }
        try await fetchMissingCopies()
        try await waitForRepairQueues()
        report(nil)
    }

    private func report(_ blocker: String?) { pending.withLock { $0 = blocker } }

    /// Waits until the node can serve requests and `blocker` returns `nil`.
    private func wait(for blocker: (ClusterState) -> String?) async throws {
        while let reason = await node.unreadiness() ?? blocker(node.follower.state) {
            report(reason)
            try await clocks.sleep(for: Self.pollPause)
        }
    }

    private func fetchMissingCopies() async throws {
        var partitions = node.map.allPartitions
        var copied = 0
        var skipped = 0
        var backoff = Backoff(
            from: StorageNodeLimits.comparisonRetryMin, to: StorageNodeLimits.repairRetryMax)
        while true {
            if let store = node.openStore, node.isAcceptedAndFresh {
                let pass = CatchUpPass(me: me, puller: node.makePuller(for: store))
                let outcome = await pass.run(over: partitions) {
                    report("fetching the copies that this node missed: \($0) partitions left")
                }
                try Task.checkCancellation()
                copied += outcome.copiedCount
                skipped += outcome.skippedCount
                node.recovered.add(outcome.copiedCount)
                // A store that was opened again may have lost chunks of any partition.
                partitions = node.openStore === store ? outcome.incomplete : node.map.allPartitions
                if partitions.isEmpty { break }
                if let peer = outcome.unresponsive.min().flatMap({ node.map.nodes[$0] }) {
                    report("cannot compare copies with \(peer.name): it does not respond")
                }
            }
            try await clocks.sleep(for: backoff.next())
        }
        node.dependencies.logger.log(
            level: skipped == 0 ? .info : .warning,
            skipped == 0
                ? "caught up with the other replica nodes"
                : "caught up except for chunks that are unreadable or do not fit: run dstnode fsck",
            metadata: ["copied": "\(copied)", "skipped": "\(skipped)"])
    }

    /// Waits for the coordinators' repair queues to empty. The copies are here, but `dstnode
    /// status` counts them as missing until the coordinators have verified them, which needs every
    /// replica node. The wait is bounded because the queues also hold the repairs of other nodes
    /// and of new writes.
    private func waitForRepairQueues() async throws {
        let end = clocks.monotonic.milliseconds + Self.queueWaitMillisecondsMax
        while clocks.monotonic.milliseconds < end, !node.follower.state.hasUnavailableReplica,
            await !areQueuesEmpty()
        {
            report("waiting for the coordinators to verify the repaired copies")
            try await clocks.sleep(for: Self.pollPause)
        }
    }

    /// Whether the repair queue of every catalogue range is empty, apart from chunks that no node
    /// could supply (`noSource`).
    private func areQueuesEmpty() async -> Bool {
        let state = node.follower.state
        let pool = node.dependencies.pool
        var ranges = Set(state.ranges.map(\.range.rawValue))
        for peer in state.nodes(of: .coordinator) where state.liveness[peer.id]?.state == .up {
            // The ranges of a leader that does not respond count as not empty.
            let reply = try? await pool.call(
                .repairStatus, to: peer.id, ProtoRepairStatusRequest(),
                deadline: pool.now + Self.queueTimeout, as: ProtoRepairStatusReply.self)
            ranges.subtract((reply?.queues ?? []).filter { $0.copies <= $0.noSource }.map(\.range))
        }
        return ranges.isEmpty
    }
}
