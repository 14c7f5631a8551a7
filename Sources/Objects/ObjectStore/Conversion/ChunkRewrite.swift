import Core
import Messages
import NIOCore
import Placement

/// Streams one chunk into a new chunk with another layout (copies, or an erasure code) but the same
/// ciphertext and owner record, the stored metadata that identifies its object. The new chunk is
/// unreferenced until ``Conversion`` swaps it into the catalogue.
struct ChunkRewrite {
    struct Written {
        let chunk: ChunkID
        let nodes: [NodeID]
        /// The nodes that did not acknowledge the chunk.
        let lacking: [NodeID]
    }

    /// The old chunk cannot be read, and a retry will not help until a node or a key returns.
    struct Unreadable: Error {
        let reason: String
    }

    let objects: ObjectService
    let owners: any SalvageClient
    let old: ChunkID
    let plainBytes: Int
    /// The chunk's index in its body.
    let position: Int
    let key: ProtoWrappedKey

    /// - Throws: ``Unreadable`` or ``ObjectStoreError``. The new chunk is discarded then.
    func write(as profile: ErasureProfile?) async throws -> Written {
        let reservation = try await objects.budget.reserve(
            objects.memoryForCopy, for: objects.caller)
        defer { withExtendedLifetime(reservation) {} }
        let reader = try objects.ciphertextReader(
            of: .with {
                $0.id = old.data
                $0.bytes = UInt32(plainBytes)
            }, at: position, key: key
        )
        var next = try await reading { try await reader.next() }
        var left = Limits.encryptedBytes(ofPlain: plainBytes)
        var upload = try ChunkUpload(
            objects.writer.writing, encryptedBytes: left, owner: try await reading(ownerRecord),
            layout: .exactly(profile))
        do {
            while left > 0 {
                guard let blocks = next.take(), (1...left).contains(blocks.readableBytes) else {
                    throw Unreadable(reason: "chunk \(old) does not have its recorded length")
                }
                left -= blocks.readableBytes
                try await upload.send(blocks, end: left == 0)
                if left > 0 { next = try await reading { try await reader.next() } }
            }
            let lacking = try await upload.waitForQuorum()
            let written = Written(chunk: upload.chunk, nodes: upload.nodes, lacking: lacking)
            try checkRedundancy(of: written)
            return written
        } catch {
            upload.discard()
            throw error
        }
    }

    /// Throws if the new chunk lacks copies or fragments and tolerates fewer losses than the old
    /// one.
    private func checkRedundancy(of written: Written) throws(ObjectStoreError) {
        let snapshot = objects.cluster.snapshot
        let new = Redundancy(
            of: written.chunk, available: written.nodes.count - written.lacking.count)
        let current = snapshot.place(of: old).redundancy {
            snapshot.health[$0].map { !$0.hasLeft && $0.state != .down } ?? false
        }
        if new.isShort(of: snapshot.replicationFactor),
            new.lossesTolerated < current.lossesTolerated
        {
            throw .slowDown("not every storage node acknowledged a converted chunk")
        }
    }

    /// Reads the old chunk's owner record. It is copied unchanged, because salvage, which recovers
    /// objects that the catalogue has lost, groups a body's chunks by the write id in their
    /// records.
    private func ownerRecord() async throws -> [UInt8] {
        let snapshot = objects.cluster.snapshot
        let nodes = ReadOrder.candidates(
            snapshot, snapshot.place(of: old), avoiding: [], spread: old.low)
        var failure = ObjectStoreError.damaged("chunk \(old) has no readable owner record")
        for node in nodes where snapshot.health[node]?.state ?? .down != .down {
            do {
                guard let record = try await owners.owners(of: [old], on: node)[old],
                    (try? OwnerRecord(decrypting: record, by: objects.keys)) != nil
                else { continue }
                return record
            } catch {
                failure = .slowDown("cannot read the owner record of chunk \(old): \(error)")
            }
        }
        throw failure
    }

    /// Runs a read, and throws ``Unreadable`` for lost data, as opposed to a temporary failure.
    private func reading<Value>(_ body: () async throws -> Value) async throws -> Value {
        do {
            return try await body()
        } catch ObjectStoreError.damaged(let reason) {
            throw Unreadable(reason: reason)
        } catch ObjectStoreError.slowDown(let cause) where hasNodeDown {
            // A reader throws SlowDown, not damage, while a node that is down might have the data.
            throw Unreadable(reason: cause.description)
        }
    }

    private var hasNodeDown: Bool {
        objects.cluster.snapshot.health.values.contains { $0.state == .down && !$0.hasLeft }
    }
}

extension ObjectService {
    /// Returns a reader for a chunk's encrypted blocks. They are verified with GCM unless that
    /// needs a customer's key.
    func ciphertextReader(
        of chunk: ProtoChunkRef, at position: Int, key: ProtoWrappedKey
    ) throws(ObjectStoreError) -> BodyReader {
        var reading = readContext(BucketID(rawValue: 0))
        reading.keepsCiphertext = true
        var body = ProtoBody()
        body.chunked.key = key
        // Nonces depend on the chunk's position, so pad with empty chunks, which the cursor skips.
        body.chunked.chunks = Array(repeating: ProtoChunkRef(), count: position) + [chunk]
        let size = Int(chunk.bytes)
        return BodyReader(
            reading, try ReadCursor(body, size: size, range: 0..<size),
            blocksMax: ObjectStoreLimits.fetchBlocksMax)
    }
}
