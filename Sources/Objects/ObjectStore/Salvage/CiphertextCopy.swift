import Core
import Foundation
import Messages
import NIOCore

/// For ``Salvage``, which recovers objects that the catalogue has lost: copies a body that is
/// encrypted with SSE-C or SSE-KMS, whose key is not available. The copy has the same ciphertext in
/// new chunks, so the same key reads it. It has no checksum, and its ETag is random.
struct CiphertextCopy: Sendable {
    let objects: ObjectService
    let observer: any SalvageObserver
    let address: ObjectAddress
    let attributes: ObjectAttributes
    let encryption: BodyEncryption

    func put(_ piece: SalvagePlan.Piece, if conditions: WriteConditions) async throws {
        let bucket = try await objects.resolve(address.reference)
        let stored = try await store(
            piece, BodyOwner(bucket: bucket, key: address.key, headers: attributes.headers))
        var command = ProtoPutObject()
        command.bucket = bucket.id.rawValue
        command.key = address.key.data
        command.head = encryption.encrypt(objects.head(stored, attributes))
        command.body = stored.body
        command.precondition = conditions.proto
        command.missing = stored.missing
        _ = try await objects.commitBody(
            stored, in: bucket, by: .putObject(command), conditions: conditions)
    }

    func putPart(
        _ piece: SalvagePlan.Piece, as number: Int, of upload: UploadAddress
    ) async throws -> PartInfo {
        let bucket = try await objects.resolve(address.reference)
        let owner = BodyOwner(
            bucket: bucket, key: address.key, headers: attributes.headers, upload: upload.upload,
            part: number)
        return try await objects.commitPart(
            try await store(piece, owner), number: number, of: upload, in: bucket, encryption)
    }

    /// A block's nonce depends on its chunk's position, so every chunk keeps its length.
    private func store(_ piece: SalvagePlan.Piece, _ owner: BodyOwner) async throws -> StoredBody {
        var stored = StoredBody(size: piece.size, etag: Hex.encode(objects.random.bytes(16)))
        guard case .chunked(let lost) = piece.body.kind else {
            stored.body = piece.body
            return stored
        }
        let ring = objects.keys
        var key = ring.wrap(try ring.unwrap(lost.key), random: objects.random)
        key.customerKey = lost.key.customerKey
        var reading = objects.readContext(owner.bucket.id)
        reading.keepsCiphertext = true
        let reader = BodyReader(
            reading, try ReadCursor(piece.body, size: piece.size, range: 0..<piece.size),
            blocksMax: ObjectStoreLimits.sendBlocksMax)
        var series = objects.writer.series(for: owner, key: key)
        do {
            for (index, chunk) in lost.chunks.enumerated() {
                try series.begin(index: index, plainBytes: Int(chunk.bytes), bodyBytes: piece.size)
                try await send(Limits.encryptedBytes(ofPlain: Int(chunk.bytes)), reader, &series)
                observer.note(.copied(bytes: Int(chunk.bytes)))
            }
            try await series.finish()
        } catch {
            series.discard()
            throw error
        }
        stored.setChunks(series, key: key)
        return stored
    }

    private func send(_ count: Int, _ reader: BodyReader, _ series: inout ChunkSeries) async throws
    {
        var left = count
        while left > 0 {
            try observer.checkRunning()
            guard let blocks = try await reader.next(), (1...left).contains(blocks.readableBytes)
            else { throw ObjectStoreError.damaged("a body does not match its chunks") }
            left -= blocks.readableBytes
            try await series.send(blocks, end: left == 0)
        }
    }
}
