import Core
import Foundation
import Messages

/// Carries out a step whose bytes have another owner: a version that stays, or another bucket's
/// history. It copies the ciphertext, so the ETag, the checksums and the parts stay the same, and
/// SSE-C and SSE-KMS need no key.
struct UndoCopy: Sendable {
    /// Marks the hidden uploads of this copy, so that it can abort those of an interrupted run.
    private static let uploadOwner: String = "dstnode undo"

    let objects: ObjectService
    let source: BucketID
    let into: BucketInfo

    func run(_ step: ProtoUndoStep) async throws {
        var command = ProtoCommitCopy()
        (command.bucket, command.step) = (into.id.rawValue, step)
        let owner = BodyOwner(
            bucket: into, key: try ObjectKey(Array(step.key)), headers: step.head.headers)
        guard case .multipart(let body) = step.body.kind else {
            let stored: StoredBody = try await copy(step.body, size: step.head.size, owner)
            (command.step.body, command.missing) = (stored.body, stored.missing)
            _ = try await objects.commitBody(stored, in: into, by: .commitCopy(command))
            return
        }
        let cleanup = ImportCleanup(objects)
        for earlier in try await cleanup.importUploads(in: into.id, prefix: step.key).uploads
        where earlier.key == step.key && earlier.owner == Self.uploadOwner && isIdle(earlier) {
            try await cleanup.abortImportUpload(earlier.id, of: step.key, in: into.id)
        }
        let upload: UploadID = try await createUpload(of: step.key)
        do {
            command.parts = try await copyParts(of: body, to: upload, owner)
            command.step.body.multipart.upload = upload.data
            _ = try await objects.commit(.commitCopy(command), bucket: into.id)
        } catch {
            // If this fails too, the next run or STALE_UPLOADS_EXPIRY aborts the upload.
            try? await cleanup.abortImportUpload(upload.data, of: step.key, in: into.id)
            throw error
        }
    }

    /// A newer upload may be another gateway's, which a load balancer has sent the same page.
    private func isIdle(_ upload: ProtoUpload) -> Bool {
        upload.initiatedMs + ObjectStoreLimits.undoUploadMilliseconds
            < objects.clocks.wall.milliseconds
    }

    private func createUpload(of key: Data) async throws -> UploadID {
        let id: UploadID = objects.nextUploadID()
        var command = ProtoCreateUpload()
        command.bucket = into.id.rawValue
        (command.upload.id, command.upload.key) = (id.data, key)
        (command.upload.owner, command.upload.isImport) = (Self.uploadOwner, true)
        _ = try await objects.commit(.createUpload(command), bucket: into.id)
        return id
    }

    private func copyParts(of body: ProtoMultipartBody, to upload: UploadID, _ object: BodyOwner)
        async throws -> [ProtoCompletedPart]
    {
        var copied: [ProtoCompletedPart] = []
        var query = ProtoReadParts()
        (query.bucket, query.upload) = (source.rawValue, body.upload)
        query.limit = UInt32(ObjectStoreLimits.readPartsMax)
        while copied.count < body.partCount {
            let parts: [ProtoPart] = try await objects.checkedQuery(
                .readParts(query), bucket: source
            ).parts.parts.filter { $0.number > copied.last?.number ?? 0 }
            guard !parts.isEmpty else { throw ObjectStoreError.damaged("a part is missing") }
            for part in parts {
                var owner: BodyOwner = object
                (owner.upload, owner.part) = (upload, Int(part.number))
                let stored: StoredBody = try await copy(part.body, size: part.size, owner)
                var command = ProtoPutPart()
                (command.bucket, command.key) = (into.id.rawValue, object.key.data)
                (command.upload, command.part) = (upload.data, part)
                (command.part.body, command.missing) = (stored.body, stored.missing)
                _ = try await objects.commitBody(stored, in: into, by: .putPart(command))
                copied.append(.with { ($0.number, $0.etag) = (part.number, part.etag) })
                query.offset = part.offset + part.size
            }
        }
        return copied
    }

    private func copy(_ body: ProtoBody, size: UInt64, _ owner: BodyOwner) async throws
        -> StoredBody
    {
        let length = Int(clamping: size)
        let reservation: MemoryBudget.Reservation? =
            body.chunked.chunks.isEmpty
            ? nil : try await objects.reserveMemory(min(objects.memoryForCopy, 3 * length))
        defer { withExtendedLifetime(reservation) {} }
        return try await objects.copyCiphertext(of: body, size: length, for: owner) { _ in
            try Task.checkCancellation()
        }
    }
}
