import Messages
import ObjectStore

/// A bucket that is being migrated, and its source.
package struct BucketImport: Sendable {
    /// Operations on it do not read through.
    package let bucket: BucketInfo
    package let migration: UInt64
    package let source: any ObjectSource
    /// Known keys and folders that the source hides from its listing. A folder ends in a slash.
    package let hidden: [ProtoVersionName]

    package init(
        bucket: BucketInfo, migration: UInt64, source: any ObjectSource,
        hidden: [ProtoVersionName] = []
    ) {
        self.hidden = hidden
        self.bucket = bucket.local
        self.migration = migration
        self.source = source
    }
}

/// Finds the source of a bucket for requests that read through to it.
package protocol ImportDirectory: Sendable {
    /// - Parameter migration: As the bucket's range reports it.
    func source(
        of bucket: BucketInfo, migration: UInt64
    ) async throws(ObjectStoreError) -> any ObjectSource

    /// Adds to ``BucketImport/hidden`` of later passes, durably.
    func remember(
        hidden names: [ProtoVersionName], in bucket: BucketInfo, migration: UInt64
    ) async throws(ObjectStoreError)

    /// What has been remembered.
    func hiddenNames(in bucket: BucketInfo) async throws(ObjectStoreError) -> [ProtoVersionName]
}

extension ImportDirectory {
    /// For sources that hide nothing.
    package func remember(
        hidden names: [ProtoVersionName], in bucket: BucketInfo, migration: UInt64
    ) async throws(ObjectStoreError) {
        throw .source("keys that the source does not list cannot be migrated")
    }

    package func hiddenNames(in bucket: BucketInfo) -> [ProtoVersionName] { [] }
}
