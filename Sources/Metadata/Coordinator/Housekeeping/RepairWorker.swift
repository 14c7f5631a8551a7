import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Placement
import Wire

/// `RepairWorker`'s state for one range between rounds. Times are monotonic milliseconds.
struct RepairCursor {
    /// The pass covers the rows after this one: 0 unless the queue is too long for one pass.
    var after: UInt64 = 0
    /// Where the next pass begins.
    var nextAfter: UInt64 = 0
    var pass = RepairPass()
    /// When the pass last read the queue; `nil` between passes.
    var loadedAt: UInt64?
    /// The next pass does not begin before this time.
    var pausedUntil: UInt64 = 0
    /// Rows whose own node has confirmed an intact copy, while other replica nodes have yet to.
    /// Each confirmation costs a chunk read, so retries go only to those other nodes.
    var present: Set<UInt64> = []
    /// Nodes that did not respond, or whose disks refuse writes. They get no further requests until
    /// the queue is reloaded.
    var failedNodes: Set<NodeID> = []
    /// The number of rows in this pass whose chunk no replica node could supply.
    var noSourceCount = 0
}

/// Restores copies that a write could not store, or that a census (the periodic check of all
/// referenced chunks) found missing. It works through the repair queues of the ranges that this
/// node leads. Each row names a chunk and a storage node that lacks it, and that node is told to
/// pull the chunk from the other replica nodes.
///
/// A row leaves the queue only when all replica nodes in the current cluster map have their copies,
/// or when the chunk is no longer referenced.
struct RepairWorker: Sendable {
    let consensus: any Consensus
    /// This node's in-memory copy of the system range, with the cluster map. It may lag.
    let mirror: SystemMirror
    let backlog: RepairBacklog
    let pool: WirePool
    let clocks: any Clocks
    let logger: Logger
    /// Nodes without a recent heartbeat.
    var down: @Sendable () -> Set<NodeID> = { [] }

    private var leaderState: LeaderStateReader {
        LeaderStateReader(consensus: consensus, mirror: mirror, pool: pool, clocks: clocks)
    }

    /// The result of repairing one batch.
    struct Outcome: Sendable {
        /// Jobs whose chunk is on all of its replica nodes.
        var completed: [RepairJob] = []
        /// Rows whose own node has confirmed an intact copy.
        var present: [UInt64] = []
        var failedNodes: Set<NodeID> = []
        var noSourceCount = 0
    }

    /// A storage node did not respond, or refused the request as a whole.
    struct NodeFailure: Error {
        let node: NodeID
        let reason: String
    }

    private var now: UInt64 { clocks.monotonic.milliseconds }

    /// Continues the range's pass until rows leave the queue, the pass ends, or the round's time is
    /// up and another range gets its turn.
    ///
    /// - Returns: The number of rows that left the queue.
    func round(_ range: RangeID, _ cursor: inout RepairCursor) async throws -> Int {
        let copies = try await RepairCount.read(range, consensus, now: clocks.wall).copies
        backlog.update(range) { $0.copies = copies }
        if cursor.loadedAt == nil, now < cursor.pausedUntil { return 0 }
        if cursor.loadedAt.map({ now - $0 >= CoordinatorLimits.repairReloadMilliseconds }) ?? true {
            try await load(range, &cursor)
        }
        let end = now + CoordinatorLimits.repairRoundMilliseconds
        var count = 0
        while count == 0, !cursor.pass.isFinished, now < end {
            count = try await repairNextRows(range, &cursor, until: end)
        }
        backlog.update(range) { queue in
            queue.copies -= min(queue.copies, UInt64(count))
            queue.lastCopies = UInt64(cursor.pass.lastCopyCount)
            queue.failedNodes = cursor.failedNodes.sorted().map(\.data)
            let noSource = UInt64(cursor.noSourceCount)
            queue.noSource = cursor.pass.isFinished ? noSource : max(queue.noSource, noSource)
        }
        if cursor.pass.isFinished { finish(&cursor) }
        return count
    }

    private func finish(_ cursor: inout RepairCursor) {
        // Pause for each 1,000 rows left, so that a long, unrepairable queue is not read
        // constantly.
        let pause = cursor.pass.triedCount / 1_000 * CoordinatorLimits.repairPauseMilliseconds
        cursor = RepairCursor(
            after: cursor.nextAfter, nextAfter: cursor.nextAfter, pausedUntil: now + UInt64(pause),
            present: cursor.present.count > CoordinatorLimits.repairRowsPerPass
                ? [] : cursor.present)
    }

    private func load(_ range: RangeID, _ cursor: inout RepairCursor) async throws {
        var jobs: [RepairJob] = []
        var last = cursor.after
        var isAtEnd = false
        for _ in 0..<CoordinatorLimits.repairPagesPerPass where !isAtEnd {
            let query = ProtoRangeQuery.with {
                $0.listRepairs.afterRow = last
                $0.listRepairs.limit = UInt32(CoordinatorLimits.repairRowsPerPage)
            }
            let rows = try await consensus.queryAsLeader(range, query)?.repairs.rows ?? []
            isAtEnd = rows.count < CoordinatorLimits.repairRowsPerPage
            last = rows.last?.row ?? last
            jobs += rows.compactMap { row in
                guard let chunk = ChunkID(bytes: row.chunk), let node = NodeID(bytes: row.node)
                else { return nil }
                return RepairJob(
                    row: row.row, chunk: chunk, node: node, isUnreferenced: row.isUnreferenced)
            }
        }
        cursor.nextAfter = isAtEnd ? 0 : last
        cursor.pass.load(jobs, map: mirror.state, down: down())
        cursor.loadedAt = now
        cursor.failedNodes = []
    }

    /// Repairs the next rows of the pass.
    ///
    /// - Returns: The number of rows that left the queue.
    private func repairNextRows(
        _ range: RangeID, _ cursor: inout RepairCursor, until end: UInt64
    ) async throws -> Int {
        let jobs = cursor.pass.next(CoordinatorLimits.repairRowsPerPage)
        let before = mirror.state
        let wanted = jobs.filter { job in
            guard !job.isUnreferenced else { return false }
            let partition = before.place(of: job.chunk)
            // `PartitionMover` copies what a moving partition has. The row is retried afterwards.
            return partition.next.isEmpty && !partition.nodes.isEmpty
        }
        let repaired = await repair(
            RepairPass.batches(of: wanted, map: before), before, &cursor, end)
        // Rows of unreferenced chunks need no confirmation. A node that joined the partition after
        // a chunk's deletion has no tombstone (record of the deletion) for it, and could never
        // report it as deleted.
        let done = try await (jobs.filter(\.isUnreferenced) + unmoved(repaired, by: before)).map(
            \.row)
        guard !done.isEmpty else { return 0 }
        let result = await SystemProposal.propose(range, consensus, clocks, logger) {
            $0.repairDone.rows = done
        }
        guard result != nil else { return 0 }
        cursor.present.subtract(done)
        cursor.pass.remove(done)
        return done.count
    }

    /// - Returns: The jobs whose partitions have not moved since `before`. After a move, a new
    ///   replica node may still lack the chunk.
    private func unmoved(_ jobs: [RepairJob], by before: ClusterState) async throws -> [RepairJob] {
        guard !jobs.isEmpty else { return [] }
        let after = try await leaderState.state(since: before)
        return jobs.filter { before.place(of: $0.chunk) == after.place(of: $0.chunk) }
    }

    /// Runs the batches in order, several per node at a time. No batch begins after `end`.
    ///
    /// - Returns: The jobs whose chunk is on all of its replica nodes.
    private func repair(
        _ batches: [[RepairJob]], _ map: ClusterState, _ cursor: inout RepairCursor, _ end: UInt64
    ) async -> [RepairJob] {
        var rest = batches
        var repaired: [RepairJob] = []
        await withTaskGroup(of: (NodeID, Outcome).self) { group in
            var running: [NodeID: Int] = [:]
            repeat {
                rest.removeAll { batch in
                    let node = batch[0].node
                    guard running[node, default: 0] < CoordinatorLimits.repairPullsPerNode else {
                        return false
                    }
                    running[node, default: 0] += 1
                    let present = Set(batch.map(\.row).filter(cursor.present.contains))
                    group.addTask { [failedNodes = cursor.failedNodes] in
                        (node, await repair(batch, by: map, present, without: failedNodes))
                    }
                    return true
                }
                while let (node, outcome) = await group.next() {
                    running[node, default: 0] -= 1
                    repaired += outcome.completed
                    cursor.present.formUnion(outcome.present)
                    cursor.failedNodes.formUnion(outcome.failedNodes)
                    cursor.noSourceCount += outcome.noSourceCount
                    if now < end, !rest.isEmpty { break }
                }
            } while now < end && !rest.isEmpty || !group.isEmpty
        }
        cursor.pass.putBack(rest.flatMap { $0 })
        return repaired
    }

    /// - Parameters:
    ///   - jobs: One batch from ``RepairPass/batches(of:map:)``.
    ///   - present: Rows whose own node has already confirmed its copy.
    ///   - failedNodes: Nodes that have failed recently, and get no requests.
    private func repair(
        _ jobs: [RepairJob], by map: ClusterState, _ present: Set<UInt64>,
        without failedNodes: Set<NodeID>
    ) async -> Outcome {
        var outcome = Outcome()
        let node = jobs[0].node
        let replicaNodes = map.place(of: jobs[0].chunk).nodes
        // A gateway with an outdated map queues the repair for a former replica node, and does not
        // know of the node that replaced it.
        let isReplicaNode = replicaNodes.contains(node)
        if isReplicaNode, failedNodes.contains(node) { return outcome }
        do {
            var repaired = jobs
            if isReplicaNode {
                let new = jobs.filter { !present.contains($0.row) }
                let copied = try await pull(new, to: node, of: replicaNodes)
                outcome.present = copied.map(\.row)
                outcome.noSourceCount = new.count - copied.count
                repaired = jobs.filter { present.contains($0.row) } + copied
            }
            if jobs[0].chunk.profile != nil {
                try await completeFragments(of: repaired, by: map, without: failedNodes, &outcome)
                return outcome
            }
            // Other replica nodes may lack the chunk too: the gateway's map may have been outdated,
            // or a newer replica node may have copied the partition from the row's node (decision
            // 15).
            let others = replicaNodes.filter { $0 != node }
            if others.contains(where: failedNodes.contains) { return outcome }
            for replicaNode in others {
                let verified = try await pull(repaired, to: replicaNode, of: replicaNodes)
                outcome.noSourceCount += repaired.count - verified.count
                repaired = verified
            }
            outcome.completed = repaired
        } catch {
            if Mutation.isOnForTest(.repairForgetsFailure) { outcome.completed = jobs }
            logger.debug(
                "repair of a missing copy failed; retrying",
                metadata: [
                    "chunk": "\(jobs[0].chunk)", "node": "\(error.node)",
                    "error": "\(error.reason)",
                ])
            outcome.failedNodes.insert(error.node)
        }
        return outcome
    }

    /// Has `node` fetch the chunks that it lacks from the other replica nodes.
    ///
    /// - Returns: The jobs for whose chunk the node has an intact copy afterwards, or a record that
    ///   it was deleted.
    func pull(
        _ jobs: [RepairJob], to node: NodeID, of replicaNodes: [NodeID]
    ) async throws(NodeFailure) -> [RepairJob] {
        guard let first = jobs.first else { return [] }
        let request = ProtoPullChunksRequest.with {
            $0.chunks = Set(jobs.map(\.chunk)).sorted().map(\.data)
            $0.sources = replicaNodes.filter { $0 != node }.map(\.data)
            $0.isLastCopy = first.isLastCopy
        }
        let reply: ProtoPullChunksReply
        do {
            reply = try await pool.call(
                .chunkPull, to: node, request, deadline: pool.now + CoordinatorLimits.pullDeadline)
        } catch {
            throw NodeFailure(node: node, reason: "\(error)")
        }
        switch reply.status {
        case .done:
            let failed = Set(reply.failed)
            return jobs.filter { !failed.contains($0.chunk.data) }
        // A single chunk can fail the whole batch, so retry the chunks one by one.
        case .invalid, .corrupt, .notFound:
            guard jobs.count > 1 else { return [] }
            var repaired: [RepairJob] = []
            for job in jobs { repaired += try await pull([job], to: node, of: replicaNodes) }
            return repaired
        default: throw NodeFailure(node: node, reason: reply.status.summary(reply.detail))
        }
    }
}
