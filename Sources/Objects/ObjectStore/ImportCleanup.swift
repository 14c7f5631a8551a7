import Core
import Foundation
import Messages

/// Removes what a migration from another store, or bucket replication from another site, leaves in
/// a bucket: its import state and its unfinished uploads. DeleteBucket needs this too, so it is
/// here and not in the module `Migration`.
package struct ImportCleanup: Sendable {
    private let objects: ObjectService

    package init(_ objects: ObjectService) { self.objects = objects }

    /// Closes the bucket for imports and aborts unfinished copies. Unless the outcome is
    /// `interrupted`, it also drops the record of keys that clients changed during the migration.
    /// Idempotent.
    ///
    /// - Parameter migration: The migration's id. It fails if another migration has the bucket.
    package func endImport(
        _ bucket: BucketID, migration: UInt64, outcome: ProtoEndImport.Outcome = .unknown
    ) async throws(ObjectStoreError) {
        var command = ProtoEndImport()
        command.bucket = bucket.rawValue
        command.migration = migration
        command.outcome = outcome
        // Each command drops a limited number of records.
        while try await objects.commit(.endImport(command), bucket: bucket).deletedCount > 0 {
            if Task.isCancelled { throw .slowDown("cancelled") }
        }
        await objects.shared.readThrough.withLock({ $0 })?.stopCopies(in: bucket)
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
        return try await objects.checkedQuery(.listUploads(query), bucket: bucket).uploads
    }

    package func abortImportUpload(
        _ id: Data, of key: Data, in bucket: BucketID
    ) async throws(ObjectStoreError) {
        var command = ProtoAbortUpload()
        command.bucket = bucket.rawValue
        command.key = key
        command.upload = id
        do {
            _ = try await objects.commit(.abortUpload(command), bucket: bucket)
        } catch .noSuchUpload {
            // Another gateway has completed or aborted it.
        }
    }
}
