import Core
import Foundation
import Messages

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

    private func store(_ piece: SalvagePlan.Piece, _ owner: BodyOwner) async throws -> StoredBody {
        try await objects.copyCiphertext(of: piece.body, size: piece.size, for: owner) { bytes in
            try observer.checkRunning()
            if bytes > 0 { observer.note(.copied(bytes: bytes)) }
        }
    }
}
