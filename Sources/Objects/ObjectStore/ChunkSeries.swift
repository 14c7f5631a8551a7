import Core
import Foundation
import Messages
import NIOCore

/// Writes the chunks of one body in order, and collects their references for the catalogue. While
/// one chunk is sent, the previous one waits for its acknowledgements. If those are slow and the
/// gateway has memory to spare, a few more chunks wait with it, so that the sending does not pause
/// for each sync. Used by one task.
struct ChunkSeries {
    private struct Chunk {
        var upload: ChunkUpload
        let plainBytes: Int
        /// For a chunk beyond the two that the request has reserved memory for.
        var memory: MemoryBudget.Reservation?
    }

    private let writing: ChunkWriteContext
    private let keys: KeyRing
    /// The metadata that is stored with each chunk, and identifies its object.
    private var owner: OwnerRecord
    private var current: Chunk?
    /// The chunks that were sent and are not known to be durable, oldest first.
    private var sent: [Chunk] = []
    private var durable: [(id: ChunkID, nodes: [NodeID])] = []
    private(set) var refs: [ProtoChunkRef] = []
    /// The copies that were not acknowledged. The commit queues them for repair.
    private(set) var missing: [ProtoMissingCopy] = []

    init(_ writing: ChunkWriteContext, keys: KeyRing, owner: OwnerRecord) {
        self.writing = writing
        self.keys = keys
        self.owner = owner
    }

    /// Starts the next chunk.
    ///
    /// - Parameters:
    ///   - index: The chunk's position in the body.
    ///   - bodyBytes: The length of the whole body; 0 if it is not known yet.
    mutating func begin(index: Int, plainBytes: Int, bodyBytes: Int) async throws {
        precondition(current == nil)
        try await writing.waitForEviction()
        owner.chunk = index
        owner.chunkBytes = plainBytes
        owner.bodyBytes = bodyBytes
        let upload = try ChunkUpload(
            writing, encryptedBytes: Limits.encryptedBytes(ofPlain: plainBytes),
            owner: owner.encrypted(by: keys, random: writing.random),
            layout: .preferring(writing.cluster.snapshot.erasureProfile(of: owner.bucket)))
        current = Chunk(upload: upload, plainBytes: plainBytes)
    }

    mutating func send(_ bytes: ByteBuffer, end: Bool) async throws {
        try await current?.upload.send(bytes, end: end)
        guard end, let chunk = current.take() else { return }
        sent.append(chunk)
        while sent.count > 1, !leavesPending(sent.count - 2) { try await waitForOldest() }
    }

    /// Whether the next chunk may begin before the oldest one is durable. Every sent chunk but the
    /// last then needs memory of its own.
    private mutating func leavesPending(_ index: Int) -> Bool {
        guard sent.count < ObjectStoreLimits.chunksInFlightMax, !sent[0].upload.isDecided,
            writing.budget.isPlentiful
        else { return false }
        let bytes = ObjectService.memoryForWrite(
            of: sent[index].plainBytes, sent[index].upload.chunk.profile)
        sent[index].memory = writing.budget.reserveNow(bytes, isLarge: true)
        return sent[index].memory != nil
    }

    /// Waits until all chunks are durable.
    mutating func finish() async throws {
        precondition(current == nil, "the last chunk was sent")
        while !sent.isEmpty { try await waitForOldest() }
    }

    private mutating func waitForOldest() async throws {
        let lacking = try await sent[0].upload.waitForQuorum()
        let oldest = sent.removeFirst()
        let chunk = oldest.upload.chunk
        let id = Data(chunk.bytes)
        refs.append(
            .with {
                $0.id = id
                $0.bytes = UInt32(oldest.plainBytes)
            })
        for node in lacking where !Mutation.isOnForTest(.missingCopyForgotten) {
            missing.append(
                .with {
                    $0.chunk = id
                    $0.node = Data(node.bytes)
                })
        }
        durable.append((chunk, oldest.upload.nodes))
    }

    /// Cancels and deletes all chunks. Call it only if the catalogue will never reference them.
    func discard() {
        current?.upload.discard()
        for chunk in sent { chunk.upload.discard() }
        writing.discard(durable)
    }

    var chunks: [(id: ChunkID, nodes: [NodeID])] { durable }
}
