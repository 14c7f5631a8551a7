import Core
import Messages
import NIOCore
import Placement

/// Streams one chunk into a new one with the same ciphertext and owner record. Nothing references
/// the result yet.
struct ChunkRewrite {
    struct Written {
        let chunk: ChunkID
        let nodes: [NodeID]
        let lacking: [NodeID]
    }

    /// Trying again will not help before a node or a key returns.
    struct Unreadable: Error {
        let reason: String
    }

    let objects: ObjectService
    let owners: any SalvageDoor
    let old: ChunkID
    let plainBytes: Int
    /// In its body.
    let position: Int
    let key: ProtoWrappedKey

    /// - Throws: ``Unreadable`` or ``ObjectStoreError``; nothing is left behind then.
    func write(as profile: ErasureProfile?) async throws -> Written {
        let reservation = try await objects.budget.reserve(objects.memoryForCopy)
        defer { withExtendedLifetime(reservation) {} }
        let reader = try objects.ciphertextReader(
            of: .with {
                $0.id = old.data
                $0.bytes = UInt32(plainBytes)
            }, at: position, key: key
        )
        var next = try await reading { try await reader.next() }
        var left = Limits.sealedBytes(ofPlain: plainBytes)
        var upload = try ChunkUpload(
            objects.writer.writing, sealedBytes: left, owner: try await reading(ownerRecord),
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
            let lacking = try await upload.settle()
            let written = Written(chunk: upload.chunk, nodes: upload.nodes, lacking: lacking)
            try checkRedundancy(of: written)
            return written
        } catch {
            upload.discard()
            throw error
        }
    }

    /// An incomplete chunk replaces only one that survives no more losses than it does.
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

    /// It is copied, because salvage groups a body's chunks by the write that their records name.
    private func ownerRecord() async throws -> [UInt8] {
        let snapshot = objects.cluster.snapshot
        let nodes = ReadOrder.candidates(
            snapshot, snapshot.place(of: old), avoiding: [], spread: old.low)
        var failure = ObjectStoreError.damaged("chunk \(old) has no readable owner record")
        for node in nodes where snapshot.health[node]?.state ?? .down != .down {
            do {
                guard let record = try await owners.owners(of: [old], on: node)[old],
                    (try? OwnerRecord(opening: record, by: objects.keys)) != nil
                else { continue }
                return record
            } catch {
                failure = .slowDown("cannot read the owner record of chunk \(old): \(error)")
            }
        }
        throw failure
    }

    /// Separates lost data from a temporary failure.
    private func reading<Value>(_ body: () async throws -> Value) async throws -> Value {
        do {
            return try await body()
        } catch ObjectStoreError.damaged(let reason) {
            throw Unreadable(reason: reason)
        } catch ObjectStoreError.slowDown(let reason) where hasNodeDown {
            // A reader reports no damage while a lost node might still have the data.
            throw Unreadable(reason: reason)
        }
    }

    private var hasNodeDown: Bool {
        objects.cluster.snapshot.health.values.contains { $0.state == .down && !$0.hasLeft }
    }
}

extension ObjectService {
    /// Returns a chunk's encrypted blocks, verified with GCM unless that needs a customer's key.
    func ciphertextReader(
        of chunk: ProtoChunkRef, at position: Int, key: ProtoWrappedKey
    ) throws(ObjectStoreError) -> BodyReader {
        var reading = reading(BucketID(rawValue: 0))
        reading.keepsCiphertext = true
        var body = ProtoBody()
        body.chunked.key = key
        // Nonces depend on the position. A cursor passes over empty chunks.
        body.chunked.chunks = Array(repeating: ProtoChunkRef(), count: position) + [chunk]
        let size = Int(chunk.bytes)
        return BodyReader(
            reading, try ReadCursor(body, size: size, range: 0..<size),
            blocksMax: ObjectStoreLimits.fetchBlocksMax)
    }
}
