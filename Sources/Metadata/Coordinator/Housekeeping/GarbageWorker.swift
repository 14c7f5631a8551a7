import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Placement
import Wire

/// Deletes the chunks of overwritten and deleted objects, which each range lists in its garbage
/// queue. It works on the ranges that this node leads. A row first waits for a grace period, so
/// that reads of the old object can finish (``GarbageCursor``).
///
/// A row leaves the queue only when every replica node of its chunks has confirmed the deletion,
/// and their partitions have not moved meanwhile. A row with a node that is down, or that was still
/// copying the partition, is retried after all other rows.
struct GarbageWorker: Sendable {
    let consensus: any Consensus
    /// Has a second catalogue replica confirm a query result before anything is deleted.
    let witnesses: any Witnessing
    /// This node's in-memory copy of the system range, with the cluster map. It may lag.
    let mirror: SystemMirror
    let pool: WirePool
    let clocks: any Clocks
    let logger: Logger
    /// The grace period (`GARBAGE_GRACE`).
    let graceMilliseconds: Int64

    static let callDeadline = TimeAmount.seconds(10)

    private var leaderState: LeaderStateReader {
        LeaderStateReader(consensus: consensus, mirror: mirror, pool: pool, clocks: clocks)
    }

    /// Processes the next pages of the queue. It continues where the previous round ended, so that
    /// blocked rows, however many, do not hold up later ones. A second catalogue replica must
    /// confirm each page before any of its chunks is deleted.
    ///
    /// - Returns: The number of rows that left the queue.
    func round(_ range: RangeID, _ cursor: inout GarbageCursor) async throws -> Int {
        let agedRow = try await lastAgedRow(of: range, &cursor)
        guard consensus.isLeader(range) else { return 0 }
        var unresponsive: Set<NodeID> = []
        var removed = 0
        for _ in 0..<CoordinatorLimits.garbagePagesPerRound {
            let query = ProtoRangeQuery.with {
                // No upper limit on the row number: the rows are filtered by age below.
                $0.listGarbage.knownRow = .max
                $0.listGarbage.afterRow = cursor.after
                $0.listGarbage.limit = UInt32(CoordinatorLimits.garbageRowsPerPage)
            }
            let list =
                try await consensus.queryAsLeader(range, query)?.garbage ?? ProtoGarbageList()
            let rows = list.rows.prefix {
                $0.row <= agedRow || $0.isPastGrace || isPastGrace($0, by: list.fenceS)
            }
            guard let last = rows.last else {
                cursor.after = 0
                return removed
            }
            try await witnesses.confirm(query, of: range) { $0.garbage.rows.starts(with: rows) }
            removed += try await remove(Array(rows), of: range, &unresponsive)
            cursor.after = last.row
        }
        return removed
    }

    /// Whether the sweep fence, the cut-off time before which the range accepts no new chunks,
    /// proves that the row is older than the grace period. This keeps garbage collection going when
    /// coordinators restart more often than once per grace period.
    ///
    /// - Parameter fence: The range's sweep fence in seconds, which lies `SWEEP_AGE` before the
    ///   earlier of two nodes' clocks. A gateway whose clock is that far behind cannot overwrite
    ///   anything, which limits how wrong a row's timestamp can be. A fence in the future comes
    ///   from clocks that have since been corrected, and proves nothing.
    private func isPastGrace(_ row: ProtoGarbageRow, by fence: UInt32) -> Bool {
        let fence = Int64(fence) * 1000
        return fence <= clocks.wall.milliseconds && row.queuedMs < fence - graceMilliseconds
    }

    /// Samples the end of the queue in the local replica, if a sample is due.
    ///
    /// - Returns: The last row that this node has seen queued for the grace period; 0 if none.
    private func lastAgedRow(
        of range: RangeID, _ cursor: inout GarbageCursor
    ) async throws -> UInt64 {
        if cursor.isSampleDue(at: clocks.monotonic, grace: graceMilliseconds) {
            let query = ProtoRangeQuery.with { $0.listGarbage.limit = 1 }
            let response = try ProtoRangeResponse(
                serializedBytes: try await consensus.localQuery(
                    range, try query.serializedBytes()))
            cursor.recordSample(response.garbage.newestRow, at: clocks.monotonic)
        }
        return cursor.lastAgedRow(at: clocks.monotonic, grace: graceMilliseconds)
    }

    /// Deletes the rows' chunks on the storage nodes, then dequeues the rows that are complete.
    ///
    /// - Parameter unresponsive: Nodes that failed to confirm a deletion in this round. They get no
    ///   further requests in it.
    /// - Returns: The number of rows that left the queue.
    private func remove(
        _ rows: [ProtoGarbageRow], of range: RangeID, _ unresponsive: inout Set<NodeID>
    ) async throws -> Int {
        let before = mirror.state
        var chunksByNode: [NodeID: [ChunkID]] = [:]
        for chunk in rows.flatMap(\.chunks).compactMap({ ChunkID(bytes: $0) }) {
            for node in replicaNodes(of: chunk, in: before) where !unresponsive.contains(node) {
                chunksByNode[node, default: []].append(chunk)
            }
        }
        let failed = unresponsive.union(await delete(chunksByNode))
        unresponsive = failed
        // If a partition moved meanwhile, a new replica node may have a copy that was not deleted.
        let after = try await leaderState.state(since: before)
        let done = rows.filter { row in
            row.chunks.compactMap { ChunkID(bytes: $0) }.allSatisfy { chunk in
                let now = replicaNodes(of: chunk, in: after)
                return now == replicaNodes(of: chunk, in: before) && now.isDisjoint(with: failed)
            }
        }
        // A multipart upload's parts are listed in batches. Its row stays until the last one.
        let whole = done.filter { $0.upload.isEmpty || $0.isLastBatch }.map(\.row)
        for row in done where !row.upload.isEmpty && !row.isLastBatch {
            _ = await SystemProposal.propose(range, consensus, clocks, logger) {
                $0.garbagePartsDone.row = row.row
                $0.garbagePartsDone.upToPart = row.upToPart
            }
        }
        guard !whole.isEmpty else { return 0 }
        let result = await SystemProposal.propose(range, consensus, clocks, logger) {
            $0.garbageDone.rows = whole
        }
        return result == nil ? 0 : whole.count
    }

    /// - Returns: The nodes that did not confirm all of their deletions.
    private func delete(_ chunksByNode: [NodeID: [ChunkID]]) async -> Set<NodeID> {
        await withTaskGroup(of: NodeID?.self) { group in
            for (node, chunks) in chunksByNode {
                group.addTask { await delete(chunks, on: node) ? nil : node }
            }
            return await group.reduce(into: []) { if let node = $1 { $0.insert(node) } }
        }
    }

    private func delete(_ chunks: [ChunkID], on node: NodeID) async -> Bool {
        for start in stride(from: 0, to: chunks.count, by: CoordinatorLimits.chunksPerDelete) {
            let request = ProtoDeleteChunksRequest.with {
                $0.chunks = chunks[start...].prefix(CoordinatorLimits.chunksPerDelete).map(\.data)
            }
            do {
                let reply = try await pool.call(
                    .chunkDelete, to: node, request, deadline: pool.now + Self.callDeadline,
                    as: ProtoDeleteChunksReply.self)
                guard reply.status == .done else { return false }
            } catch {
                logger.debug(
                    "chunks could not be removed yet",
                    metadata: ["node": "\(node)", "error": "\(error)"])
                return false
            }
        }
        return true
    }

    /// The chunk's replica nodes and the destinations of a move in progress, except for nodes that
    /// are lost or have left.
    private func replicaNodes(of chunk: ChunkID, in state: ClusterState) -> Set<NodeID> {
        let place = state.place(of: chunk)
        return Set(place.nodes + place.next).filter {
            let membership = state.nodes[$0]?.membership
            return membership == .member || membership == .draining
        }
    }
}

extension Consensus {
    /// Queries a range that this node leads.
    ///
    /// - Returns: `nil` if this node no longer leads the range, or the query did not complete.
    func queryAsLeader(_ range: RangeID, _ query: ProtoRangeQuery) async throws
        -> ProtoRangeResponse?
    {
        let outcome = await self.query(
            range, try query.serializedBytes(), deadline: now + GarbageWorker.callDeadline)
        guard case .done(let bytes) = outcome else { return nil }
        return try ProtoRangeResponse(serializedBytes: bytes)
    }
}
