/// A bucket that is being migrated, and its source.
package struct BucketImport: Sendable {
    /// Operations on it do not read through.
    package let bucket: BucketInfo
    package let migration: UInt64
    package let source: any ObjectSource

    package init(bucket: BucketInfo, migration: UInt64, source: any ObjectSource) {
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
}
