import Core
import Foundation
import Messages

// Cleans up the state that a migration or an incoming replica leaves in a bucket, chiefly the
// multipart uploads of unfinished copies ("import uploads"). DeleteBucket uses it too.
extension ObjectService {
    /// Closes the bucket for imports and aborts unfinished copies. Unless the outcome is
    /// `interrupted`, it also drops the record of keys that clients changed during the migration.
    /// Idempotent.
    package func endImport(
        _ bucket: BucketID, migration: UInt64, outcome: ProtoEndImport.Outcome = .unknown
    ) async throws(ObjectStoreError) {
        var command = ProtoEndImport()
        command.bucket = bucket.rawValue
        command.migration = migration
        command.outcome = outcome
        while try await commit(.endImport(command), bucket: bucket).deletedCount > 0 {
            if Task.isCancelled { throw .slowDown("cancelled") }
        }
        await shared.readThrough.withLock({ $0 })?.stopCopies(in: bucket)
        do {
            try await abortImportUploads(in: bucket, begunBefore: WallTime(milliseconds: .max))
        } catch .noSuchBucket {
            // Deleting the bucket has already aborted them.
        }
    }

    /// Aborts the uploads of copies that were interrupted and never continued.
    package func abortImportUploads(
        in bucket: BucketID, begunBefore time: WallTime
    ) async throws(ObjectStoreError) {
        var page = ProtoUploadList()
        repeat {
            page = try await importUploads(in: bucket, after: page)
            for upload in page.uploads where upload.initiatedMs < time.milliseconds {
                try await abortImportUpload(upload.id, of: upload.key, in: bucket)
            }
        } while page.isTruncated
    }

    /// Returns the page of import uploads that follows `page`.
    package func importUploads(
        in bucket: BucketID, prefix: Data = Data(), after page: ProtoUploadList = .init()
    ) async throws(ObjectStoreError) -> ProtoUploadList {
        var query = ProtoListUploads()
        query.bucket = bucket.rawValue
        query.prefix = prefix
        query.listsImports = true
        query.afterKey = page.nextAfterKey
        query.afterUpload = page.nextAfterUpload
        query.limit = UInt32(ObjectStoreLimits.pageEntriesMax)
        return try await ask(.listUploads(query), bucket: bucket).uploads
    }

    package func abortImportUpload(
        _ id: Data, of key: Data, in bucket: BucketID
    ) async throws(ObjectStoreError) {
        var command = ProtoAbortUpload()
        command.bucket = bucket.rawValue
        command.key = key
        command.upload = id
        do {
            _ = try await commit(.abortUpload(command), bucket: bucket)
        } catch .noSuchUpload {
            // Another gateway has completed or aborted it.
        }
    }
}
