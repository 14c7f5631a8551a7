import Core
import Foundation
import Messages
import NIOCore

/// Writes the chunks of one body in order, and collects their references for the catalogue. While
/// one chunk is sent, the previous one waits for its acknowledgements, so at most two are in flight
/// whatever the body's size. Used by one task.
struct ChunkSeries {
    private let writing: ChunkWriteContext
    private let keys: KeyRing
    /// The metadata that is stored with each chunk, and identifies its object.
    private var owner: OwnerRecord
    private var current: (upload: ChunkUpload, plainBytes: Int)?
    private var previous: (upload: ChunkUpload, plainBytes: Int)?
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
        current = (upload, plainBytes)
    }

    mutating func send(_ bytes: ByteBuffer, end: Bool) async throws {
        try await current?.upload.send(bytes, end: end)
        guard end else { return }
        try await waitForPrevious()
        previous = current
        current = nil
    }

    /// Waits until all chunks are durable.
    mutating func finish() async throws {
        precondition(current == nil, "the last chunk was sent")
        try await waitForPrevious()
    }

    private mutating func waitForPrevious() async throws {
        guard let lacking = try await previous?.upload.waitForQuorum(), let previous else { return }
        let chunk = previous.upload.chunk
        let id = Data(chunk.bytes)
        refs.append(
            .with {
                $0.id = id
                $0.bytes = UInt32(previous.plainBytes)
            })
        for node in lacking where !Mutation.isOnForTest(.missingCopyForgotten) {
            missing.append(
                .with {
                    $0.chunk = id
                    $0.node = Data(node.bytes)
                })
        }
        durable.append((chunk, previous.upload.nodes))
        self.previous = nil
    }

    /// Cancels and deletes all chunks. Call it only if the catalogue will never reference them.
    func discard() {
        current?.upload.discard()
        previous?.upload.discard()
        writing.discard(durable)
    }

    var chunks: [(id: ChunkID, nodes: [NodeID])] { durable }
}
