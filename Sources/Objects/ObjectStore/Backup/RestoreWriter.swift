import Core
import Foundation
import Messages
import NIOCore

/// Stores the ciphertext and catalogue rows of a backup. Chunks get new ids and the layout of their
/// new bucket. Data keys stay the same, so SSE-C and SSE-KMS objects need no customer key.
package struct RestoreWriter: Sendable {
    private let objects: ObjectService

    package init(_ objects: ObjectService) { self.objects = objects }

    private static let restoredChunksAtOnce = 16

    /// Applies one step of a restore. The rows arrive with plaintext data keys (marked by an empty
    /// nonce), which are wrapped with this cluster's key first.
    package func restore(_ command: ProtoRestoreBucket) async throws -> ProtoRestoreState {
        var command = command
        if case .append(var batch) = command.step {
            for index in batch.rows.indices {
                // A key that the sender could not decrypt stays as it is, and fsck reports it.
                try batch.rows[index].replaceDataKey { $0.nonce.isEmpty ? try wrapped($0) : $0 }
            }
            command.append = batch
        }
        do throws(ObjectStoreError) {
            let bucket = BucketID(rawValue: command.bucket)
            return try await objects.commit(.restoreBucket(command), bucket: bucket).restore
        } catch {
            guard case .damaged(let reason) = error else { throw error }
            throw ObjectStoreError.invalidRequest(reason)
        }
    }

    /// Writes chunks, which stay unreferenced until their rows are restored. After an error, all of
    /// them are discarded.
    package func restore(
        _ chunks: [ProtoChunkToRestore], into bucket: BucketInfo
    ) async throws -> [ProtoRestoredChunk] {
        let bytes = chunks.reduce(0) { $0 + $1.ciphertext.count }
        let reservation = try await objects.reserveMemory(objects.memoryForCopy + bytes)
        defer { withExtendedLifetime(reservation) {} }
        var written: [Int: ChunkRewrite.Written] = [:]
        var failure: (any Error)?
        await withThrowingTaskGroup(of: (Int, ChunkRewrite.Written).self) { group in
            var waiting = chunks.indices
            while true {
                while failure == nil,
                    waiting.lowerBound - written.count < Self.restoredChunksAtOnce,
                    let index = waiting.popFirst()
                {
                    group.addTask {
                        let chunk = try await self.store(chunks[index], in: bucket)
                        return (index, chunk)
                    }
                }
                switch await group.nextResult() {
                case .success(let (index, chunk)): written[index] = chunk
                case .failure(let error): failure = failure ?? error
                case nil: return
                }
            }
        }
        if let failure {
            objects.writer.writing.discard(written.values.map { ($0.chunk, $0.nodes) })
            throw failure
        }
        return chunks.indices.compactMap { written[$0] }.map { chunk in
            .with {
                $0.id = chunk.chunk.data
                $0.lacking = chunk.lacking.map(\.data)
            }
        }
    }

    private func store(
        _ chunk: ProtoChunkToRestore, in bucket: BucketInfo
    ) async throws -> ChunkRewrite.Written {
        guard (1...Limits.chunkBytesMax).contains(Int(chunk.plainBytes)),
            chunk.ciphertext.count == Limits.encryptedBytes(ofPlain: Int(chunk.plainBytes))
        else { throw ObjectStoreError.invalidRequest("A chunk does not have its recorded length.") }
        try await objects.writer.writing.waitForEviction()
        var upload = try ChunkUpload(
            objects.writer.writing, encryptedBytes: chunk.ciphertext.count,
            owner: try owner(of: chunk, in: bucket).encrypted(
                by: objects.keys, random: objects.random),
            layout: .preferring(objects.cluster.snapshot.erasureProfile(of: bucket.id)))
        do {
            var rest = chunk.ciphertext
            while !rest.isEmpty {
                let piece = rest.prefix(
                    ObjectStoreLimits.sendBlocksMax * Limits.encryptedBlockBytes)
                rest = rest.dropFirst(piece.count)
                try await upload.send(
                    piece.withUnsafeBytes { ByteBuffer(bytes: $0) }, end: rest.isEmpty)
            }
            let lacking = try await upload.waitForQuorum()
            return ChunkRewrite.Written(chunk: upload.chunk, nodes: upload.nodes, lacking: lacking)
        } catch {
            upload.discard()
            throw error
        }
    }

    /// Builds the owner record: the metadata, stored with a chunk, that identifies its object.
    private func owner(of chunk: ProtoChunkToRestore, in bucket: BucketInfo) throws -> OwnerRecord {
        let key = try wrapped(chunk.dataKey)
        // Salvage, which recovers objects from owner records, groups a body's chunks by this id.
        let digest = Digest.of(bucket.id.rawValue.bigEndianBytes + key.nonce, .sha256)
        guard OwnerRecord.fits(key), let write = CommandID(bytes: digest.prefix(16)) else {
            throw ObjectStoreError.invalidRequest("A data key's SSE parameters are malformed.")
        }
        var record = OwnerRecord(
            bucket: bucket.id, key: try ObjectKey(Array(chunk.key)), write: write,
            bodyBytes: Int(clamping: chunk.bodyBytes), written: objects.clocks.wall, wrappedKey: key
        )
        record.upload = UploadID(bytes: chunk.upload)
        record.part = Int(chunk.part)
        record.chunk = Int(chunk.position)
        record.chunkBytes = Int(chunk.plainBytes)
        record.bucketName = bucket.name
        record.contentType = chunk.contentType
        return record
    }

    /// Wraps a plaintext data key, deterministically. The nonce is derived from the data key, so a
    /// body's row and its chunks' owner records, which arrive in separate requests, get the same
    /// wrapped key. A nonce therefore repeats only with the same plaintext.
    private func wrapped(_ plain: ProtoWrappedKey) throws -> ProtoWrappedKey {
        guard plain.ciphertext.count == BlockCipher.keyBytes else {
            throw ObjectStoreError.invalidRequest("A data key does not have 32 bytes.")
        }
        let secret = Array(plain.ciphertext)
        let nonce = HMACSHA256.derive(
            from: secret, info: "dstorage restore v1 nonce", byteCount: BlockCipher.nonceBytes)
        var key = objects.keys.wrap(secret, nonce: nonce)
        if plain.hasCustomerKey { key.customerKey = plain.customerKey }
        return key
    }
}
