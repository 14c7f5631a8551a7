import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Wire

/// Where the repair of a range has got to.
struct RepairPlace {
    /// The last row looked at; 0 once the end of the queue was reached.
    var after: UInt64 = 0
    /// Rows whose nodes have good copies since they were asked, while others did not answer.
    /// Each such question costs the reading of a chunk: it is those others that are asked again.
    var present: Set<UInt64> = []
}

/// Makes good the copies that a write could not place: of the ranges that this node leads, each row
/// of the repair queue names a chunk and the node that lacks it.
///
/// A row leaves the queue only when the copies are where the newest map wants them, or when nothing
/// names the chunk any more.
struct RepairWorker: Sendable {
    let consensus: any Consensus
    let mirror: SystemMirror
    let backlog: RepairBacklog
    let pool: WirePool
    let clocks: any Clocks
    let logger: Logger

    static let pullDeadline = TimeAmount.seconds(60)

    private var newest: NewestMap {
        NewestMap(consensus: consensus, mirror: mirror, pool: pool, clocks: clocks)
    }

    private struct Job: Sendable {
        let row: UInt64
        let chunk: ChunkID
        let node: NodeID
    }

    /// What came of a node's rows.
    private struct Outcome: Sendable {
        /// Those whose copies are where the map wants them.
        var good: [Job] = []
        /// Rows whose nodes have good copies.
        var present: [UInt64] = []
        /// Nodes that did not answer, or whose disks take nothing: not asked again in this round.
        /// Each question costs the reading of a chunk at another node.
        var unable: Set<NodeID>
    }

    private struct Unable: Error {
        let node: NodeID
        let reason: String
    }

    /// Rows that can't be made good now don't stand in the way of those behind them: a round goes
    /// on where the one before it has stopped, and begins again after the last row.
    ///
    /// - Returns: Rows that left the queue.
    func round(_ range: RangeID, _ place: inout RepairPlace) async throws -> Int {
        let count = try await RepairCount.read(range, consensus, now: clocks.wall)
        backlog.set(count.copies, of: range)
        var unable: Set<NodeID> = []
        for _ in 0..<CoordinatorLimits.repairPagesPerRound {
            let query = ProtoRangeQuery.with {
                $0.listRepairs.afterRow = place.after
                $0.listRepairs.limit = UInt32(CoordinatorLimits.repairRowsPerPage)
            }
            guard let rows = try await consensus.ask(range, query)?.repairs.rows,
                let last = rows.last
            else {
                if !Mutation.isOn(.repairPassesOnce) { place.after = 0 }
                return 0
            }
            let count = try await makeGood(rows, of: range, &place.present, &unable)
            place.after = last.row
            if count > 0 { return count }
        }
        return 0
    }

    /// - Returns: Rows that left the queue.
    private func makeGood(
        _ rows: [ProtoRepairRow], of range: RangeID, _ present: inout Set<UInt64>,
        _ unable: inout Set<NodeID>
    ) async throws -> Int {
        let jobs = rows.compactMap { row -> Job? in
            guard !row.isUnnamed, let chunk = ChunkID(bytes: row.chunk),
                let node = NodeID(bytes: row.node)
            else { return nil }
            return Job(row: row.row, chunk: chunk, node: node)
        }
        let before = mirror.state
        let outcomes = await withTaskGroup(of: Outcome.self) { group in
            for (node, jobs) in Dictionary(grouping: jobs, by: \.node) {
                group.addTask { [present, unable] in
                    await repair(jobs, of: node, by: before, present, without: unable)
                }
            }
            return await group.reduce(into: []) { $0.append($1) }
        }
        if present.count > CoordinatorLimits.repairRowsKnownMax { present = [] }
        for outcome in outcomes {
            unable.formUnion(outcome.unable)
            present.formUnion(outcome.present)
        }
        let good = try await stillHeld(outcomes.flatMap(\.good), by: before)
        // Who holds the partition now has no tombstone of a chunk that went before, and could not
        // say that it is deleted.
        let done = rows.filter(\.isUnnamed).map(\.row) + good.map(\.row)
        guard !done.isEmpty else { return 0 }
        let result = await SystemProposal.propose(range, consensus, clocks, logger) {
            $0.repairDone.rows = done
        }
        guard result != nil else { return 0 }
        present.subtract(done)
        return done.count
    }

    /// - Returns: Those whose partitions have not moved meanwhile.
    private func stillHeld(_ jobs: [Job], by before: ClusterState) async throws -> [Job] {
        guard !jobs.isEmpty else { return [] }
        let after = try await newest.state(since: before)
        return jobs.filter { before[$0.chunk.partition] == after[$0.chunk.partition] }
    }

    private func repair(
        _ jobs: [Job], of node: NodeID, by map: ClusterState, _ present: Set<UInt64>,
        without unable: Set<NodeID>
    ) async -> Outcome {
        var outcome = Outcome(unable: unable)
        for job in jobs {
            let place = map[job.chunk.partition]
            // While it moves, the mover copies what is there; then it is looked at again.
            guard place.next.isEmpty, !place.nodes.isEmpty else {
                if Mutation.isOn(.moveCountsAsRepair) { outcome.good.append(job) }
                continue
            }
            // A writer by an old map names a node that is no holder any more, and knows nothing of
            // the one that took its place.
            let isHolder = place.nodes.contains(node)
            if !isHolder, Mutation.isOn(.repairForgetsMoved) {
                outcome.good.append(job)
                continue
            }
            if isHolder, outcome.unable.contains(node) { continue }
            do {
                let isKnown = !isHolder || present.contains(job.row)
                if !isKnown {
                    guard try await pull(job.chunk, to: node, by: place) else { continue }
                    outcome.present.append(job.row)
                }
                if try await areOthersGood(job, place, without: outcome.unable) {
                    outcome.good.append(job)
                }
            } catch {
                if Mutation.isOn(.repairForgetsFailure) { outcome.good.append(job) }
                logger.debug(
                    "repair of a missing copy failed; retrying",
                    metadata: [
                        "chunk": "\(job.chunk)", "node": "\(error.node)",
                        "error": "\(error.reason)",
                    ])
                outcome.unable.insert(error.node)
            }
        }
        return outcome
    }

    /// The row's node need not be the only one that lacks the chunk: the writer's map may have been
    /// old, or a later holder have copied the partition from that very node (decision 15).
    private func areOthersGood(
        _ job: Job, _ place: ClusterState.Partition, without unable: Set<NodeID>
    ) async throws(Unable) -> Bool {
        let others = place.nodes.filter { $0 != job.node }
        if others.contains(where: unable.contains) { return false }
        for holder in others {
            guard try await pull(job.chunk, to: holder, by: place) else { return false }
        }
        return true
    }

    /// - Returns: Whether the node has a good copy now, or the chunk is deleted.
    private func pull(
        _ chunk: ChunkID, to node: NodeID, by place: ClusterState.Partition
    ) async throws(Unable) -> Bool {
        let request = ProtoPullChunksRequest.with {
            $0.chunks = [chunk.data]
            $0.sources = place.nodes.filter { $0 != node }.map(\.data)
        }
        let reply: ProtoPullChunksReply
        do {
            reply = try await pool.call(
                .chunkPull, to: node, request, deadline: pool.now + Self.pullDeadline)
        } catch {
            throw Unable(node: node, reason: "\(error)")
        }
        if reply.status == .full || reply.status == .diskFailed {
            throw Unable(node: node, reason: reply.status.summary(reply.detail))
        }
        return reply.status == .done && reply.failed.isEmpty || reply.status == .deleted
    }
}
