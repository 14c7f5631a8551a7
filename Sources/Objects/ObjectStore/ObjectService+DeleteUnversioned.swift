import Core
import Messages

// Deletes objects while the cluster is below feature version 3. Every object is then a null version
// (it has no version id), and a delete command has a single condition for all of its keys.
extension ObjectService {
    /// Sends one command for all unconditional entries, and one for each conditional entry.
    func deleteUnversioned(
        _ entries: [DeleteEntry], in bucket: BucketInfo
    ) async throws(ObjectStoreError) -> [DeleteOutcome] {
        var outcomes = entries.map { DeleteOutcome.success(DeleteResult(version: $0.version)) }
        let existing = entries.indices.filter { entries[$0].mayExistUnversioned }
        let conditional = existing.filter { entries[$0].conditions != WriteConditions() }
        let plain = existing.filter { entries[$0].conditions == WriteConditions() }
        let results = await deleteEach(conditional.map { entries[$0] }, in: bucket)
        for (index, outcome) in zip(conditional, results) { outcomes[index] = outcome }
        if results.contains(.failure(.noSuchBucket)) { throw .noSuchBucket }
        guard !plain.isEmpty else { return outcomes }
        let result = try await delete(plain.map { entries[$0].key }, in: bucket, WriteConditions())
        // There are outcomes if another gateway has enabled versioning meanwhile.
        for (index, outcome) in zip(plain, result.outcomes) {
            outcomes[index] = entries[index].outcome(outcome)
        }
        return outcomes
    }

    func deleteUnversioned(
        _ entry: DeleteEntry, in bucket: BucketInfo
    ) async throws(ObjectStoreError) -> DeleteResult {
        let plain = DeleteResult(version: entry.version)
        guard entry.mayExistUnversioned else { return plain }
        let result: ProtoRangeResult
        do throws(ObjectStoreError) {
            result = try await delete([entry.key], in: bucket, entry.conditions)
        } catch .preconditionFailed(let condition) where entry.conditions.ifMatch != nil {
            // The catalogue reports a missing key as an ETag mismatch, but S3 distinguishes the
            // two.
            guard try await current(entry.key.data, in: bucket.id) != nil else { throw .noSuchKey }
            throw .preconditionFailed(condition: condition)
        }
        guard let outcome = result.outcomes.first else { return plain }
        return try entry.outcome(outcome).get()
    }

    /// Sends one command per entry, concurrently, so that the range commits them in batches. After
    /// an error that affects the whole cluster or bucket, the remaining entries get the same error
    /// without being sent.
    private func deleteEach(
        _ entries: [DeleteEntry], in bucket: BucketInfo
    ) async -> [DeleteOutcome] {
        await withTaskGroup(of: (Int, DeleteOutcome).self) { group in
            var outcomes = entries.map { _ in DeleteOutcome.success(DeleteResult()) }
            var outage: DeleteOutcome?
            for (index, entry) in entries.enumerated() {
                if index >= ObjectStoreLimits.deletesInFlightMax,
                    let (done, outcome) = await group.next()
                {
                    outcomes[done] = outcome
                    switch outcome {
                    case .failure(.slowDown), .failure(.uncertain), .failure(.noSuchBucket):
                        outage = outcome
                    default: break
                    }
                }
                if let outage {
                    outcomes[index] = outage
                    continue
                }
                group.addTask {
                    do throws(ObjectStoreError) {
                        let result = try await self.deleteUnversioned(entry, in: bucket)
                        return (index, .success(result))
                    } catch { return (index, .failure(error)) }
                }
            }
            for await (done, outcome) in group { outcomes[done] = outcome }
            return outcomes
        }
    }

    private func delete(
        _ keys: [ObjectKey], in bucket: BucketInfo, _ conditions: WriteConditions
    ) async throws(ObjectStoreError) -> ProtoRangeResult {
        var command = ProtoDeleteObjects()
        command.bucket = bucket.id.rawValue
        command.keys = keys.map(\.data)
        command.precondition = conditions.proto
        return try await commit(.deleteObjects(command), bucket: bucket.id, conditions: conditions)
    }
}

extension DeleteEntry {
    /// Only the null version can exist, so deleting any other version succeeds without a command.
    fileprivate var mayExistUnversioned: Bool { version?.isNull ?? true }
}
