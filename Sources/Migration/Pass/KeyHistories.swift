import ObjectStore

/// Merges the source's version listing with ours, key by key. It holds a page of each, and a batch
/// of keys that share one query for overrides.
package struct KeyHistories: Sendable {
    private let objects: ObjectService
    private let target: BucketImport
    private var source: VersionStream
    private var local: VersionStream
    private var last: [UInt8]
    private var batch: ArraySlice<KeyHistory> = []

    /// - Parameter after: Empty: from the beginning.
    package init(_ objects: ObjectService, _ target: BucketImport, after: [UInt8]) {
        (self.objects, self.target, last) = (objects, target, after)
        source = VersionStream(target.source, after: after)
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
                count += max(history.source.count, history.local.count)
            }
            batch = try await objects.withOverrides(histories, in: target.bucket.id)[...]
        }
        return batch.popFirst()
    }

    private mutating func merge() async throws -> KeyHistory? {
        let keys = [try await local.peek(), try await source.peek()].compactMap { $0 }
        guard let key = keys.min(by: { $0.lexicographicallyPrecedes($1) }) else { return nil }
        // A cursor in such a listing would skip keys.
        guard last.isEmpty || last.lexicographicallyPrecedes(key) else {
            let names = [key, last].map { String(decoding: $0, as: UTF8.self).debugDescription }
            throw SourceError.unavailable(
                "the source's listing is out of order: \(names[0]) follows \(names[1])")
        }
        last = key
        let stored = try await local.take(key)
        return KeyHistory(key: key, source: try await source.take(key), local: stored)
    }
}
