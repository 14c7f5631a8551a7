import ChunkStore
import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Placement
import Wire

/// Copies chunks from other storage nodes to this one: single chunks for repair (`chunk.pull` and
/// this node's own jobs), and whole partitions for moves (`partition.pull`).
///
/// ``ChunkTransfer`` copies a replicated chunk, and ``FragmentPull`` fetches this node's fragment
/// of an erasure-coded one.
package struct ChunkPuller: Sendable {
    let store: ChunkStore
    /// Has this node's cluster map, and tracks the writes in flight.
    let gate: WriteGate
    let pool: WirePool
    /// See ``StorageNode/Disk/sharedPool``.
    var sharedPool: @Sendable () -> WirePool? = { nil }
    let clocks: any Clocks
    let logger: Logger
    /// Limits the concurrent transfers of all requests together.
    let slots: CopySlots
    let budget: RepairBudget
    /// The chunks that moves have recently written or verified, which a repeated pull need not
    /// read.
    let readBack: ReadBackChunks

    /// - Parameter budget: `nil` means no rate limit.
    package init(
        store: ChunkStore, gate: WriteGate, pool: WirePool, slots: CopySlots = CopySlots(),
        budget: RepairBudget? = nil, clocks: any Clocks, logger: Logger
    ) {
        self.store = store
        self.gate = gate
        self.pool = pool
        self.clocks = clocks
        self.logger = logger
        self.slots = slots
        self.budget = budget ?? RepairBudget(bytesPerSecond: .max, clocks: clocks)
        readBack = ReadBackChunks(clocks: clocks)
    }

    /// The result of pulling one chunk.
    enum Outcome: Equatable {
        /// The chunk is now stored here, or is known to be deleted.
        case settled
        /// A good copy was already here.
        case present
        /// Every source was asked, and none has a good copy.
        case failed
        /// Too few fragments exist, but nothing indicates a loss: the chunk's write was aborted or
        /// is in flight, or the node that this one replaces lacks it too.
        case partial
        /// No source delivered the chunk, but the given node was unreachable and may have a good
        /// copy.
        case unreachable(NodeID)
        /// This node cannot store the chunk, for example because its disk is full.
        case refused(ProtoChunkStatus, String)

        /// The outcome of a local write that failed with `error`.
        init(_ error: ChunkStoreError) {
            let status = ChunkStatus(error)
            self = status.status == .deleted ? .settled : .refused(status.status, status.detail)
        }
    }

    // MARK: Single chunks

    /// Handles `chunk.pull`: copies each chunk unless a good copy is already here.
    func pull(_ request: ProtoPullChunksRequest) async throws -> ProtoPullChunksReply {
        let chunks = request.chunks.compactMap { ChunkID(bytes: $0) }
        guard chunks.count == request.chunks.count,
            chunks.count <= StorageNodeLimits.chunksPerPull
        else { throw WireFailure(.badRequest, "at most 100 chunks, of sixteen bytes each") }
        let sources = request.sources.compactMap { NodeID(bytes: $0) }
        let map = gate.map
        // If the caller has disconnected or will resend the request, do not occupy copy slots for
        // it.
        try Task.checkCancellation()
        let outcomes = await forEach(Set(chunks).sorted()) { chunk in
            let kind = request.isLastCopy ? .lastCopy : Self.kind(of: chunk, from: sources, map)
            return await pull(chunk, from: sources, kind)
        }
        try Task.checkCancellation()
        var reply = ProtoPullChunksReply.with { $0.status = .done }
        for chunk in chunks {
            switch outcomes[chunk] {
            case .settled: break
            case .present: reply.present += 1
            case .failed, .partial, .unreachable, nil: reply.failed.append(chunk.data)
            case .refused(let status, let detail):
                reply.status = status
                reply.detail = detail
            }
        }
        return reply
    }

    /// Pulls chunks for this node's own repair, given the source nodes of each.
    ///
    /// - Returns: No entry for chunks that were not tried, after a refusal or a cancellation.
    func repair(_ replicaNodes: [ChunkID: [NodeID]]) async -> [ChunkID: Outcome] {
        await forEach(Self.fewestSourcesFirst(replicaNodes)) { chunk in
            let sources = replicaNodes[chunk] ?? []
            return await pull(chunk, from: sources, Self.kind(of: chunk, from: sources, gate.map))
        }
    }

    /// Returns the chunks that are absent here. An erasure-coded chunk also counts if its fragment
    /// here is of a slot (position) that the map does not assign to this node, because the assigned
    /// fragment is then missing.
    ///
    /// - Returns: `nil` if the store is overloaded, closed or has failed.
    func missing(among chunks: [ChunkID]) async -> [ChunkID]? {
        let map = gate.map
        var missing: [ChunkID] = []
        for start in stride(from: 0, to: chunks.count, by: StorageNodeLimits.chunksPerProbe) {
            let batch = Array(chunks[start...].prefix(StorageNodeLimits.chunksPerProbe))
            let lookup = await store.onRepairThread { () throws(ChunkStoreError) in
                try store.lookUp(batch)
            }
            guard case .success(let found) = lookup else { return nil }
            for (chunk, (presence, slot)) in zip(batch, found) {
                let isMisplaced = slot != nil && slot != map.place(of: chunk).slot(of: gate.me)
                if presence == .absent || isMisplaced { missing.append(chunk) }
            }
        }
        return missing
    }

    private static func fewestSourcesFirst(_ replicaNodes: [ChunkID: [NodeID]]) -> [ChunkID] {
        replicaNodes.map { (Redundancy(of: $0, available: $1.count).lossesTolerated, $0) }
            .sorted { $0 < $1 }.map(\.1)
    }

    /// Returns the priority of a transfer. A chunk is a *last copy*, and has priority, if no more
    /// of its sources are up than a read needs. With a replication factor of 1 that is the normal
    /// state, so it gives no priority.
    static func kind(
        of chunk: ChunkID, from sources: some Collection<NodeID>, _ map: ClusterState
    ) -> RepairPacer.Class {
        let upCount = sources.count { map.liveness[$0].map { $0.state == .up } ?? true }
        let redundancy = Redundancy(of: chunk, available: upCount)
        return redundancy.isExhausted(of: map.replicationFactor) ? .lastCopy : .other
    }

    /// Runs `body` for the chunks in order, several at a time, until this node refuses one.
    private func forEach(
        _ chunks: [ChunkID], _ body: @escaping @Sendable (ChunkID) async -> Outcome
    ) async -> [ChunkID: Outcome] {
        await withTaskGroup(of: (ChunkID, Outcome).self) { group in
            var rest = chunks[...]
            var outcomes: [ChunkID: Outcome] = [:]
            func addNext() {
                guard let chunk = rest.popFirst() else { return }
                group.addTask { (chunk, await body(chunk)) }
            }
            for _ in 0..<CopyLimits.slotsPerRequest { addNext() }
            for await (chunk, outcome) in group {
                outcomes[chunk] = outcome
                // A full or failed disk will not take the rest either.
                if case .refused = outcome { rest = [] }
                if Task.isCancelled { rest = [] }
                addNext()
            }
            return outcomes
        }
    }

    /// Pulls one chunk, trying the sources in order. An existing local copy is verified first, and
    /// replaced if it is corrupt.
    ///
    /// - Parameter isKnownGood: Accepts a local copy by its header, without reading its blocks.
    private func pull(
        _ chunk: ChunkID, from sources: [NodeID], _ kind: RepairPacer.Class,
        isKnownGood: Bool = false, isMove: Bool = false
    ) async -> Outcome {
        if chunk.profile != nil {
            var pull = FragmentPull(chunk, from: sources, kind, isMove: isMove, puller: self)
            return await pull?.run(isKnownGood: isKnownGood) ?? FragmentPull.staleMap
        }
        await slots.acquire(kind)
        defer { slots.release(kind) }
        // Cancelled while waiting for the slot. The caller ignores the outcome.
        if Task.isCancelled { return .failed }
        var replacing = false
        let isTrusted = isKnownGood || Mutation.isOnForTest(.repairTrustsHeader)
        switch await checkLocalCopy(chunk, kind, verifying: !isTrusted) {
        case .good: return .present
        case .deleted: return .settled
        case .corrupt: replacing = true
        case .absent: break
        case .cancelled: return .failed
        case .refused(let status, let detail): return .refused(status, detail)
        }
        var unreachableSource: NodeID?
        for (index, source) in sources.enumerated() {
            // Once all other sources have failed, the last one gets the priority of a last copy.
            let untried = Redundancy(of: chunk, available: sources.count - index)
            let transfer = ChunkTransfer(
                store: store, pool: pool, budget: budget, logger: logger, chunk: chunk,
                kind: untried.isLastCopy(of: sources.count) ? .lastCopy : kind, replacing: replacing
            )
            switch await transfer.run(from: source) {
            case .settled, .present: return .settled
            case .failed, .partial: continue
            case .unreachable(let node): unreachableSource = node
            case .refused(let status, let detail): return .refused(status, detail)
            }
        }
        return unreachableSource.map { .unreachable($0) } ?? .failed
    }

    /// The state of this node's own copy of a chunk.
    enum LocalCopy {
        case good(slot: Int?)
        case corrupt, absent, deleted, cancelled
        case refused(ProtoChunkStatus, String)
    }

    /// - Parameter verifying: Reads all blocks and checks them. Otherwise a valid header is enough.
    func checkLocalCopy(
        _ chunk: ChunkID, _ kind: RepairPacer.Class, verifying: Bool
    ) async -> LocalCopy {
        do {
            let reader = try await store.openForRepair(chunk)
            if verifying { try await verify(reader, kind) }
            return .good(slot: reader.fragment?.slot)
        } catch let error as ChunkStoreError {
            switch error {
            case .notFound: return .absent
            case .deleted: return .deleted
            case .corrupt: return .corrupt
            default:
                let status = ChunkStatus(error)
                return .refused(status.status, status.detail)
            }
        } catch {
            return .cancelled
        }
    }

    /// - Throws: ``ChunkStoreError`` or `CancellationError`.
    private func verify(_ reader: ChunkReader, _ kind: RepairPacer.Class) async throws {
        let reservation = budget.reserve(reader.bytes / CopyLimits.readBackDivisor, kind)
        defer { budget.release(reservation) }
        let size = StorageNodeLimits.blocksPerPiece
        for first in stride(from: 0, to: reader.blockCount, by: size) {
            let piece = first..<min(first + size, reader.blockCount)
            try await budget.wait(
                until: Double(piece.upperBound) / Double(reader.blockCount), of: reservation)
            try await store.onRepairThread { () throws(ChunkStoreError) in
                _ = try reader.read(piece)
            }.get()
        }
        store.clearCorrupt(reader.chunk)
    }

    // MARK: Partitions

    /// Handles `partition.pull`: copies every chunk that any source has of a partition.
    ///
    /// The coordinator commits the move on the basis of the response, and the sources then drop
    /// their copies. Copies that are already here are therefore read in full, not only looked up.
    /// That costs one read of what this node has of the partition.
    func pullPartition(
        _ request: ProtoPullPartitionRequest
    ) async throws -> ProtoPullPartitionReply {
        guard let partition = PartitionID(rawValue: UInt16(clamping: request.partition)) else {
            throw WireFailure(.badRequest, "there is no partition \(request.partition)")
        }
        // The partition may have been here before, and its leftover copies may be being dropped.
        // Wait for that, so that the response does not confirm a copy that is about to vanish.
        let isFenced = await gate.fence(
            partition, at: Epoch(rawValue: request.epoch), atMost: StorageNodeLimits.fenceWait)
        guard isFenced else {
            return .with {
                $0.status = .staleEpoch
                $0.detail =
                    "this node's cluster map is at epoch \(gate.epoch), or old copies are being dropped"
            }
        }
        let sources = request.sources.compactMap { NodeID(bytes: $0) }
        var reply = ProtoPullPartitionReply.with { $0.status = .done }
        budget.count { $0.pulls += 1 }
        defer { budget.count { $0.pulls -= 1 } }
        var replicaNodes: [ChunkID: [NodeID]] = [:]
        for source in sources {
            switch await list(partition, on: source, epoch: request.epoch) {
            case .chunks(let chunks):
                for chunk in chunks { replicaNodes[chunk, default: []].append(source) }
            case .notYet(let detail):
                reply.status = .staleEpoch
                reply.detail = "\(source) cannot list the partition yet: \(detail)"
            case .unreachable: reply.unreachable.append(source.data)
            }
        }
        let outcomes = await copyAll(replicaNodes)
        // If the caller has disconnected, the next request covers the whole partition again.
        try Task.checkCancellation()
        reply.chunksCopied = UInt64(outcomes.count { $0.value == .settled })
        for (chunk, outcome) in outcomes {
            switch outcome {
            case .settled, .present, .partial: break
            case .failed:
                reply.failedCount += 1
                if reply.failed.count < StorageNodeLimits.failedNamesMax {
                    reply.failed.append(chunk.data)
                }
            case .unreachable(let node):
                if !reply.unreachable.contains(node.data) { reply.unreachable.append(node.data) }
            case .refused(let status, let detail):
                reply.status = status
                reply.detail = detail
            }
        }
        if reply.status == .done, reply.unreachable.isEmpty {
            budget.count { $0.uncopiedChunks += reply.failedCount }
        }
        return reply
    }

    /// Pulls the chunks of a move, given the source nodes of each. A copy that was already here is
    /// reported as `settled`, not as `present`.
    func copyAll(_ replicaNodes: [ChunkID: [NodeID]]) async -> [ChunkID: Outcome] {
        let chunks = Self.fewestSourcesFirst(replicaNodes)
        budget.count { $0.pullChunks += chunks.count }
        let outcomes = await forEach(chunks) { chunk in
            defer { budget.count { $0.pullChunks -= 1 } }
            // Spreads the reads over the sources.
            let sources = replicaNodes[chunk] ?? []
            let first = Int(chunk.low % UInt64(max(1, sources.count)))
            return await pullForMove(chunk, from: Array(sources[first...] + sources[..<first]))
        }
        budget.count { $0.pullChunks -= chunks.count - outcomes.count }
        return outcomes
    }

    /// Pulls one chunk of a move, without rereading a copy that was verified recently.
    private func pullForMove(_ chunk: ChunkID, from sources: [NodeID]) async -> Outcome {
        let isKnownGood = readBack.contains(chunk)
        let kind = Self.kind(of: chunk, from: sources, gate.map)
        var outcome = await pull(chunk, from: sources, kind, isKnownGood: isKnownGood, isMove: true)
        if outcome == .present { outcome = .settled }
        if outcome != .settled {
            readBack.remove(chunk)
        } else if !isKnownGood {
            readBack.insert(chunk)
        }
        return outcome
    }

    /// The result of listing a partition on another node.
    enum Listing {
        case chunks([ChunkID])
        /// The node has not reached the epoch, or still has writes in flight from before it.
        case notYet(String)
        /// The node does not respond, or cannot read its index.
        case unreachable
    }

    /// Lists all chunks of a partition on `node`, page by page.
    ///
    /// - Parameter epoch: The map epoch that `node` must have reached first; 0 lists without
    ///   waiting.
    func list(_ partition: PartitionID, on node: NodeID, epoch: UInt64) async -> Listing {
        let pool = sharedPool().flatMap { $0.identity.node == node ? nil : $0 } ?? pool
        var chunks: [ChunkID] = []
        while true {
            let request = ProtoListChunksRequest.with {
                $0.partition = UInt32(partition.rawValue)
                $0.limit = UInt32(StorageNodeLimits.chunksPerList)
                $0.atEpoch = epoch
                if let last = chunks.last { $0.after = last.data }
            }
            do {
                let reply = try await pool.call(
                    .chunkList, to: node, request,
                    deadline: pool.now + StorageNodeLimits.listDeadline,
                    as: ProtoListChunksReply.self)
                guard reply.status == .done else {
                    return reply.status == .staleEpoch ? .notYet(reply.detail) : .unreachable
                }
                chunks += reply.chunks.compactMap { ChunkID(bytes: $0) }
                if !reply.isTruncated || reply.chunks.isEmpty { return .chunks(chunks) }
            } catch {
                return .unreachable
            }
        }
    }
}
