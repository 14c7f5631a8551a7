import Core
import Messages

extension ObjectService {
    /// DeleteObject. Succeeds whether or not the key exists, unless `If-Match` requires it.
    package func delete(
        _ address: ObjectAddress, conditions: WriteConditions = WriteConditions()
    ) async throws(ObjectStoreError) {
        try await delete([address.key], in: address.bucket, conditions)
    }

    /// DeleteObjects, at most 1,000 keys in one command: all of them are gone afterwards, or none.
    package func deleteMany(
        bucket: String, keys: [ObjectKey]
    ) async throws(ObjectStoreError) {
        guard keys.count <= ObjectStoreLimits.pageEntriesMax else {
            throw .invalidRequest("At most 1,000 keys can be deleted at once.")
        }
        guard !keys.isEmpty else { return }
        try await delete(keys, in: bucket, WriteConditions())
    }

    /// DeleteObjects with conditions. Each key is a command of its own; they are sent concurrently,
    /// so that the range commits them in groups. After a failure of the cluster, the keys not yet
    /// tried get the same error.
    ///
    /// - Returns: For each entry, why it was not deleted, or `nil`.
    package func deleteEach(
        bucket: String, _ entries: [(key: ObjectKey, conditions: WriteConditions)]
    ) async -> [ObjectStoreError?] {
        await withTaskGroup(of: (Int, ObjectStoreError?).self) { group in
            var errors = [ObjectStoreError?](repeating: nil, count: entries.count)
            var outage: ObjectStoreError?
            for (index, entry) in entries.enumerated() {
                if index >= ObjectStoreLimits.deletesInFlightMax,
                    let (done, error) = await group.next()
                {
                    errors[done] = error
                    switch error {
                    case .slowDown, .uncertain, .noSuchBucket: outage = error
                    default: break
                    }
                }
                guard outage == nil else {
                    errors[index] = outage
                    continue
                }
                group.addTask {
                    do throws(ObjectStoreError) {
                        try await self.delete([entry.key], in: bucket, entry.conditions)
                        return (index, nil)
                    } catch { return (index, error) }
                }
            }
            for await (done, error) in group { errors[done] = error }
            return errors
        }
    }

    private func delete(
        _ keys: [ObjectKey], in name: String, _ conditions: WriteConditions
    ) async throws(ObjectStoreError) {
        try await withBucket(name) { bucket throws(ObjectStoreError) in
            var command = ProtoDeleteObjects()
            command.bucket = bucket.id.rawValue
            command.keys = keys.map(\.data)
            command.precondition = conditions.proto
            do throws(ObjectStoreError) {
                _ = try await commit(
                    .deleteObjects(command), bucket: bucket.id, conditions: conditions)
            } catch .preconditionFailed(let condition) where conditions.ifMatch != nil {
                // The catalogue refuses a missing key like another ETag; S3 tells them apart.
                _ = try await find(keys[0], bucket, withBody: false)
                throw .preconditionFailed(condition: condition)
            }
        }
    }
}
