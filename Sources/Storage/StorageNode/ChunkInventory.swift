import ChunkStore
import Core
import Foundation
import Messages
import Wire

/// Handles `chunk.probe` and `chunk.owners`, which report what this node stores without sending
/// chunk data.
struct ChunkInventory: Sendable {
    let store: ChunkStore
    let clocks: any Clocks

    /// Reports for each chunk whether it is present, absent or deleted, and for an erasure-coded
    /// one the slot (position) of the fragment that is here.
    func probe(_ request: ProtoProbeChunksRequest) async throws -> ProtoProbeChunksReply {
        let chunks = try Self.ids(request.chunks, atMost: StorageNodeLimits.chunksPerProbe)
        // The lifecycle job sends an empty probe to read this node's clock, which must not wait for
        // the disk.
        if chunks.isEmpty {
            return .with {
                $0.status = .done
                $0.timeMs = clocks.wall.milliseconds
            }
        }
        let result = await store.onRepairThread { () throws(ChunkStoreError) in
            try store.lookUp(chunks)
        }
        return .with { reply in
            switch result {
            case .success(let found):
                reply.status = .done
                reply.presence = found.map {
                    switch $0.presence {
                    case .stored: .present
                    case .deleted: .tombstone
                    // A copy that is known to be corrupt adds no redundancy.
                    case .absent, .corrupt: .absent
                    }
                }
                if chunks.contains(where: { $0.profile != nil }) {
                    reply.slots = found.map { $0.presence == .stored ? UInt32($0.slot ?? 0) : 0 }
                }
            case .failure(let error):
                let status = ChunkStatus(error)
                reply.status = status.status
                reply.detail = status.detail
            }
        }
    }

    /// Returns the owner records (encrypted notes of the object that a chunk belongs to) of the
    /// given chunks. A request without chunks lists a page of chunk ids instead.
    func owners(_ request: ProtoChunkOwnersRequest) async throws -> ProtoChunkOwnersReply {
        let chunks = try Self.ids(request.chunks, atMost: Limits.ownerRecordsPerRequest)
        let after = try Self.ids(request.after.isEmpty ? [] : [request.after], atMost: 1).first
        do throws(ChunkStoreError) {
            return try await chunks.isEmpty ? list(after: after) : records(of: chunks)
        } catch {
            let status = ChunkStatus(error)
            return .with {
                $0.status = status.status
                $0.detail = status.detail
            }
        }
    }

    /// Lists a page of chunk ids. An id begins with its partition, so the partitions in order give
    /// the ids in order.
    private func list(after: ChunkID?) async throws(ChunkStoreError) -> ProtoChunkOwnersReply {
        try await store.onReadThread { () throws(ChunkStoreError) in
            var reply = ProtoChunkOwnersReply.with { $0.status = .done }
            for (partition, start) in store.partitions(from: after) {
                let page = try store.list(
                    partition, after: start,
                    limit: StorageNodeLimits.chunksPerInventoryPage - reply.chunks.count)
                reply.chunks += page.chunks.map { chunk in .with { $0.chunk = chunk.data } }
                reply.isTruncated =
                    page.isTruncated
                    || reply.chunks.count >= StorageNodeLimits.chunksPerInventoryPage
                if reply.isTruncated { break }
            }
            return reply
        }.get()
    }

    private func records(
        of chunks: [ChunkID]
    ) async throws(ChunkStoreError) -> ProtoChunkOwnersReply {
        var reply = ProtoChunkOwnersReply.with { $0.status = .done }
        // One job per chunk, so that clients' reads can run in between.
        for chunk in chunks {
            let result = await store.onReadThread { () throws(ChunkStoreError) in
                try store.open(chunk).owner
            }
            switch result {
            case .success(let owner):
                reply.chunks.append(
                    .with {
                        $0.chunk = chunk.data
                        $0.owner = Data(owner)
                    })
            case .failure(.notFound), .failure(.deleted), .failure(.corrupt): continue
            case .failure(let error): throw error
            }
        }
        return reply
    }

    private static func ids(_ bytes: [Data], atMost limit: Int) throws(WireFailure) -> [ChunkID] {
        let chunks = bytes.compactMap { ChunkID(bytes: $0) }
        guard chunks.count == bytes.count, chunks.count <= limit else {
            throw WireFailure(.badRequest, "at most \(limit) chunk ids, of sixteen bytes each")
        }
        return chunks
    }
}
