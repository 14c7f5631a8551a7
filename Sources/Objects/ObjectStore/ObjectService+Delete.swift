import Core
import Messages

package typealias DeleteOutcome = Result<DeleteResult, ObjectStoreError>

// DeleteObject and DeleteObjects. A request is a DeleteVersions command, or goes to `deleteVisible`
// while the bucket is being migrated from another store.
extension ObjectService {
    /// DeleteObject. Succeeds whether or not the key exists, unless `If-Match` requires it.
    ///
    /// - Parameter owner: The user who owns a new delete marker; `nil`: the bucket's owner.
    @discardableResult
    package func delete(
        _ address: ObjectAddress, conditions: WriteConditions = WriteConditions(),
        bypassesGovernance: Bool = false, owner: String? = nil
    ) async throws(ObjectStoreError) -> DeleteResult {
        let entry = DeleteEntry(
            key: address.key, version: address.version, conditions: conditions,
            bypassesGovernance: bypassesGovernance)
        return try await withBucket(address.reference) { bucket throws(ObjectStoreError) in
            if let outcomes = try await deleteVisible([entry], in: bucket, owner: owner) {
                return try outcomes[0].get()
            }
            guard !entry.hasIfNoneMatch else {
                return try await deleteAfterLookup(entry, in: bucket, owner: owner)
            }
            return try await delete([entry], as: [entry.target], in: bucket, owner: owner)[0].get()
        }
    }

    /// DeleteObjects, with at most 1,000 entries. They are committed as one command, or as two if
    /// long keys with version ids or conditions exceed one log entry.
    ///
    /// - Returns: One outcome for each entry, in order.
    /// - Throws: An error that applies to all entries.
    package func delete(
        _ entries: [DeleteEntry], in bucket: some BucketReferring, owner: String? = nil
    ) async throws(ObjectStoreError) -> [DeleteOutcome] {
        guard entries.count <= ObjectStoreLimits.pageEntriesMax else {
            throw .invalidRequest("At most 1,000 keys can be deleted at once.")
        }
        guard !entries.contains(where: \.hasIfNoneMatch) else {
            throw .invalidRequest("If-None-Match applies to the deletion of one key only.")
        }
        guard !entries.isEmpty else { return [] }
        return try await withBucket(bucket.bucketReference) { bucket throws(ObjectStoreError) in
            if let outcomes = try await deleteVisible(entries, in: bucket, owner: owner) {
                return outcomes
            }
            var outcomes: [DeleteOutcome] = []
            while outcomes.count < entries.count {
                let rest = Array(entries[outcomes.count...])
                do throws(ObjectStoreError) {
                    outcomes += try await delete(
                        rest, as: Self.targets(startingWith: rest), in: bucket, owner: owner)
                } catch {
                    // Once a command has committed, its outcomes must reach the client.
                    guard !outcomes.isEmpty else { throw error }
                    outcomes += rest.map { _ in .failure(error) }
                }
            }
            return outcomes
        }
    }

    /// Deletes the current versions of at most 1,000 keys in one command.
    package func deleteMany(
        bucket: some BucketReferring, keys: [ObjectKey]
    ) async throws(ObjectStoreError) {
        for outcome in try await delete(keys.map { DeleteEntry(key: $0) }, in: bucket) {
            _ = try outcome.get()
        }
    }

    /// Returns the longest prefix of `entries` that fits into one command.
    private static func targets(startingWith entries: [DeleteEntry]) -> [ProtoDeleteTarget] {
        var bytes = 0
        return entries.prefix { entry in
            bytes += entry.targetBytesMax
            return bytes <= ObjectStoreLimits.deleteTargetsBytesMax
        }.map(\.target)
    }

    /// Commits one DeleteVersions command. `targets` correspond to a prefix of `entries`.
    ///
    /// - Returns: One outcome for each target.
    package func delete(
        _ entries: [DeleteEntry], as targets: [ProtoDeleteTarget], in bucket: BucketInfo,
        owner: String?
    ) async throws(ObjectStoreError) -> [DeleteOutcome] {
        var command = ProtoDeleteVersions()
        command.bucket = bucket.id.rawValue
        command.targets = targets
        command.owner = owner ?? ""
        let result = try await commit(.deleteVersions(command), bucket: bucket.id)
        if Mutation.isOnForTest(.unknownIsDone), result.outcomes.isEmpty {
            return targets.map { _ in .success(DeleteResult()) }
        }
        guard result.outcomes.count == targets.count else {
            throw .uncertain("the catalogue did not report the outcome of each deletion")
        }
        return zip(entries, result.outcomes).map { $0.outcome($1) }
    }

    /// Deletes under If-None-Match, which the command does not support. The condition is evaluated
    /// here against the version as read, and the commit requires that version.
    private func deleteAfterLookup(
        _ entry: DeleteEntry, in bucket: BucketInfo, owner: String?
    ) async throws(ObjectStoreError) -> DeleteResult {
        let address = ObjectAddress(bucket: bucket, key: entry.key, version: entry.version)
        for _ in 0..<ObjectStoreLimits.conflictAttemptsMax {
            var target = entry.target
            do throws(ObjectStoreError) {
                let info = try await find(address, bucket).info
                try entry.conditions.check(info)
                target.expected = info.expected
            } catch {
                guard error.isAbsence else { throw error }
                target.expected.isAbsent = true
            }
            let outcome = try await delete([entry], as: [target], in: bucket, owner: owner)[0]
            if outcome != .failure(.versionChanged) { return try outcome.get() }
        }
        throw .conditionalConflict
    }
}

extension DeleteEntry {
    fileprivate var hasIfNoneMatch: Bool {
        conditions.ifNoneMatchAny || !conditions.ifNoneMatch.isEmpty
    }

    package var target: ProtoDeleteTarget {
        var target = ProtoDeleteTarget()
        target.key = key.data
        if let version { target.version = version.data }
        target.ifMatch = conditions.proto.ifMatch
        if let size = conditions.size { target.ifSize = UInt64(truncatingIfNeeded: size) }
        if let modified = conditions.modified { target.ifModifiedS = modified.seconds }
        target.bypassesGovernance = bypassesGovernance
        return target
    }

    /// An upper bound on the bytes that ``target`` adds to a command, with protobuf tags and
    /// lengths.
    fileprivate var targetBytesMax: Int {
        let conditionBytes = ObjectStoreLimits.etagBytesMax + 24
        return key.bytes.count + 8 + (version.map { $0.bytes.count + 3 } ?? 0)
            + (conditions == WriteConditions() ? 0 : conditionBytes)
    }

    func outcome(_ proto: ProtoDeleteOutcome) -> DeleteOutcome {
        Result { () throws(ObjectStoreError) in
            if proto.failure == .preconditionFailed { throw conditions.failure }
            if let error = ObjectStoreError(proto.failure, detail: "") { throw error }
            let marker = proto.isMarker ? try VersionID(stored: proto.version) : nil
            return DeleteResult(version: version ?? marker, isDeleteMarker: proto.isMarker)
        }
    }
}
