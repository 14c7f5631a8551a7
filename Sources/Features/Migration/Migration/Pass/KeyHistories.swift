import ObjectStore

/// Merges the source's version listing with ours, key by key. It holds a page of each, and a batch
/// of keys that share one query for overrides.
package struct KeyHistories: Sendable {
    private let objects: ObjectService
    private let target: BucketImport
    private var source: SourceKeys
    private var local: VersionStream
    private var batch: ArraySlice<KeyHistory> = []

    /// - Parameter after: Empty: from the beginning.
    package init(_ objects: ObjectService, _ target: BucketImport, after: [UInt8]) {
        self.objects = objects
        self.target = target
        source = SourceKeys(objects, target, after: after)
        local = VersionStream(objects, bucket: target.bucket.id, after: after)
    }

    /// - Returns: Keys in byte order; `nil` after the last.
    /// - Throws: `SourceError` or `ObjectStoreError`. It cannot be used afterwards.
    package mutating func next() async throws -> KeyHistory? {
        if batch.isEmpty {
            var histories: [KeyHistory] = []
            var count = 0
            while count < ImportBounds.overridesPerQueryMax, let history = try await merge() {
                histories.append(history)
                count += max(1, history.source.count, history.local.count)
            }
            batch = try await ImportService(objects).withOverrides(histories, in: target.bucket.id)[
                ...]
        }
        return batch.popFirst()
    }

    private mutating func merge() async throws -> KeyHistory? {
        let next = try await local.peek()
        guard let key = try await source.peek(stored: next) else { return nil }
        let stored = try await local.take(key)
        return try await source.take(key, stored: stored)
    }
}
