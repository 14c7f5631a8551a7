import ChunkStore
import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Wire

/// The storage node's RPC service for gateways, coordinators and other storage nodes. Handlers run
/// on the connection's event loop and never block it: work that may wait for the disk goes to the
/// store's threads.
package struct ChunkService: WireService {
    let store: ChunkStore
    /// Has the cluster map, and admits writes according to it.
    let gate: WriteGate
    /// Copies chunks from other storage nodes to this one.
    let puller: ChunkPuller
    let logger: Logger
    /// Separate connections to gateways, over which large reads go straight from the file. `nil`
    /// without `DIRECT_READS`.
    var direct: DirectSessions?

    package static let methods: [Method] = [
        .chunkWrite, .chunkRead, .chunkDelete, .chunkList, .chunkPull, .partitionPull, .chunkProbe,
        .chunkOwners, .repairStatus, .poolProbe, .directOffer,
    ]

    package func receive(_ call: ServerCall) {
        switch call.method {
        case .chunkWrite:
            puller.budget.noteClient()
            ChunkReceiver.receive(call, store: store, gate: gate, logger: logger)
        case .chunkRead where call.peer.role == .storage:
            CopySender(store: store, budget: puller.budget).send(call)
        case .chunkRead:
            puller.budget.noteClient()
            ChunkSender.send(call, store: store, direct: direct)
        case .directOffer:
            guard let direct else {
                return call.fail(WireFailure(.forbidden, "DIRECT_READS is off on this node"))
            }
            direct.offer(call)
        case .repairStatus: call.reply(ProtoRepairStatusReply.with { $0.copies = copyStatus })
        case .chunkDelete: delete(call)
        case .chunkList: call.respond { try await list(try $0.decode()) }
        case .chunkPull: call.respond { try await puller.pull(try $0.decode()) }
        case .partitionPull: call.respond { try await puller.pullPartition(try $0.decode()) }
        case .chunkProbe: call.respond { try await inventory.probe(try $0.decode()) }
        case .chunkOwners: call.respond { try await inventory.owners(try $0.decode()) }
        case .poolProbe: call.respond { try await probePool(try $0.decode()) }
        default: call.fail(WireFailure(.unknownMethod))
        }
    }

    private var inventory: ChunkInventory { ChunkInventory(store: store, clocks: puller.clocks) }

    private var copyStatus: ProtoCopyStatus {
        let usage = store.usage
        let statistics = puller.budget.statistics
        let me = puller.pool.identity.node
        let assigned = gate.map.allPlaces.count { $0.nodes.contains(me) }
        return .with {
            $0.storedChunks = UInt64(usage.chunkCount)
            $0.storedBytes = UInt64(usage.usedBytes)
            $0.storedPartitions = UInt64(max(assigned, store.partitions.count))
            $0.pulls = UInt64(statistics.pulls)
            $0.pullChunks = UInt64(statistics.pullChunks)
            $0.ownChunks = UInt64(statistics.localBacklogChunks)
            $0.ownBytes = UInt64(statistics.localBacklogBytes)
            $0.receivedBytesPerS = statistics.receivedBytesPerSecond
            $0.limitBytesPerS = UInt64(statistics.limitBytesPerSecond)
            $0.allowedBytesPerS = UInt64(statistics.allowedBytesPerSecond)
        }
    }

    private func delete(_ call: ServerCall) {
        do throws(WireFailure) {
            // A hold is a cluster-wide pause of background deletion, for when the catalogue may be
            // an older copy. Gateways are exempt: they discard only their own uncommitted chunks,
            // which does not depend on the catalogue's state.
            if call.peer.role != .gateway, gate.map.hold.isSet {
                throw WireFailure(.unavailable, "the cluster is on hold")
            }
            let request: ProtoDeleteChunksRequest = try call.decode()
            let chunks = request.chunks.compactMap { ChunkID(bytes: $0) }
            guard chunks.count == request.chunks.count else {
                throw WireFailure(.badRequest, "a chunk id has sixteen bytes")
            }
            store.delete(chunks) { result in
                call.reply(
                    ProtoDeleteChunksReply.with {
                        switch result {
                        case .success: $0.status = .done
                        case .failure(let error):
                            let status = ChunkStatus(error)
                            $0.status = status.status
                            $0.detail = status.detail
                        }
                    })
            }
        } catch {
            call.fail(error)
        }
    }

    /// Handles `chunk.list`. A move sets `atEpoch`: the listing then waits until this node's map
    /// has reached that epoch and earlier writes have ended, so that it misses no chunk.
    private func list(_ request: ProtoListChunksRequest) async throws -> ProtoListChunksReply {
        guard let partition = PartitionID(rawValue: UInt16(clamping: request.partition)) else {
            throw WireFailure(.badRequest, "there is no partition \(request.partition)")
        }
        if request.atEpoch > 0 {
            let epoch = Epoch(rawValue: request.atEpoch)
            let isFenced = await gate.fence(
                partition, at: epoch, atMost: StorageNodeLimits.fenceWait)
            guard isFenced else {
                return .with {
                    $0.status = .staleEpoch
                    $0.detail =
                        "this node's cluster map is at epoch \(gate.epoch), or writes are in flight"
                }
            }
        }
        let after = ChunkID(bytes: request.after)
        let result = await store.onRepairThread { () throws(ChunkStoreError) in
            try store.list(partition, after: after, limit: Int(request.limit))
        }
        return .with { reply in
            switch result {
            case .success(let page):
                reply.status = .done
                reply.chunks = page.chunks.map(\.data)
                reply.isTruncated = page.isTruncated
            case .failure(let error):
                let status = ChunkStatus(error)
                reply.status = status.status
                reply.detail = status.detail
            }
        }
    }

    /// Handles `pool.probe`: reports whether this node has no fragment of an erasure profile. If
    /// the request gives an epoch at which the pool is fenced (closed to writes), an empty pool
    /// stays empty.
    func probePool(_ request: ProtoProbePoolRequest) async throws -> ProtoProbePoolReply {
        guard let profile = ErasureProfile(code: request.profile) else {
            throw WireFailure(.badRequest, "there is no erasure profile \(request.profile)")
        }
        let epoch = Epoch(rawValue: request.atEpoch)
        for partition in PartitionID.all(of: profile) where request.atEpoch > 0 {
            guard await gate.fence(partition, at: epoch, atMost: StorageNodeLimits.fenceWait) else {
                return .with { $0.status = .staleEpoch }
            }
        }
        let result = await store.onRepairThread { () throws(ChunkStoreError) in
            for partition in PartitionID.all(of: profile)
            where try !store.list(partition, after: nil, limit: 1).chunks.isEmpty {
                return false
            }
            return true
        }
        switch result {
        case .success(let isEmpty):
            return .with {
                $0.status = .done
                $0.isEmpty = isEmpty
            }
        case .failure(let error):
            let status = ChunkStatus(error)
            return .with {
                $0.status = status.status
                $0.detail = status.detail
            }
        }
    }
}

extension ChunkStore {
    /// Runs `body` on one of the store's reading threads and waits for it.
    func onReadThread<Value: Sendable>(
        _ body: @escaping @Sendable () throws(ChunkStoreError) -> Value
    ) async -> Result<Value, ChunkStoreError> {
        await withCheckedContinuation { continuation in
            let isTaken = onReadThread {
                continuation.resume(
                    returning: Result { () throws(ChunkStoreError) in try body() })
            }
            if !isTaken { continuation.resume(returning: .failure(.overloaded)) }
        }
    }

    /// Runs `body` on a repair thread, where it does not delay a client's read, and waits for it.
    func onRepairThread<Value: Sendable>(
        _ body: @escaping @Sendable () throws(ChunkStoreError) -> Value
    ) async -> Result<Value, ChunkStoreError> {
        await withCheckedContinuation { continuation in
            let isTaken = onRepairThread {
                continuation.resume(
                    returning: Result { () throws(ChunkStoreError) in try body() })
            }
            if !isTaken { continuation.resume(returning: .failure(.overloaded)) }
        }
    }

    /// Runs `body` on the thread that writes `chunk`, and waits for it.
    func onWriteThread<Value: Sendable>(
        for chunk: ChunkID, _ body: @escaping @Sendable () throws(ChunkStoreError) -> Value
    ) async -> Result<Value, ChunkStoreError> {
        await withCheckedContinuation { continuation in
            let isTaken = onWriteThread(for: chunk) {
                continuation.resume(
                    returning: Result { () throws(ChunkStoreError) in try body() })
            }
            if !isTaken { continuation.resume(returning: .failure(.overloaded)) }
        }
    }
}
