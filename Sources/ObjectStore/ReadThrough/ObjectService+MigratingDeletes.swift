import Core
import Foundation
import Messages

// Deletes with a condition or a version id, which depend on what the source has.
extension ObjectService {
    private struct PlannedDelete: Sendable {
        var target: ProtoDeleteTarget
        /// The named version is a delete marker, which the range may not have.
        var isMarker = false
    }

    private typealias DeletePlan = Result<PlannedDelete, ObjectStoreError>

    /// - Returns: In the order of `entries`; `nil` where the range alone decides.
    func deleteVisible(
        _ entries: [DeleteEntry], in bucket: BucketInfo, owner: String?
    ) async throws(ObjectStoreError) -> [DeleteOutcome]? {
        guard bucket.readsThrough,
            entries.contains(where: { $0.version != nil || $0.conditions != WriteConditions() })
        else { return nil }
        let settings = try await settings(of: bucket)
        var outcomes = entries.map { _ in DeleteOutcome.failure(.versionChanged) }
        for batch in Self.batches(of: entries) {
            for _ in 0..<ObjectStoreLimits.headAttemptsMax {
                let open = batch.filter { outcomes[$0] == .failure(.versionChanged) }
                if open.isEmpty { break }
                do throws(ObjectStoreError) {
                    let results = try await attempt(
                        open.map { entries[$0] }, in: bucket, settings, owner: owner)
                    for (index, outcome) in zip(open, results) { outcomes[index] = outcome }
                } catch {
                    return outcomes.map { $0 == .failure(.versionChanged) ? .failure(error) : $0 }
                }
            }
        }
        return outcomes.map {
            $0 == .failure(.versionChanged) ? .failure(.conditionalConflict) : $0
        }
    }

    /// Entries apply in order, so one with a condition waits for earlier entries of its key.
    private static func batches(of entries: [DeleteEntry]) -> [Range<Int>] {
        var starts = [0]
        var keys: Set<ObjectKey> = []
        for (index, entry) in entries.enumerated() {
            let waits = entry.conditions != WriteConditions() && keys.contains(entry.key)
            if waits || index - starts[starts.count - 1] == ReadThroughLimits.deletesPerCommand {
                starts.append(index)
                keys = []
            }
            keys.insert(entry.key)
        }
        return zip(starts, starts.dropFirst() + [entries.count]).map { $0..<$1 }
    }

    private func attempt(
        _ entries: [DeleteEntry], in bucket: BucketInfo, _ settings: BucketSettings, owner: String?
    ) async throws(ObjectStoreError) -> [DeleteOutcome] {
        var outcomes = entries.map { _ in DeleteOutcome.success(DeleteResult()) }
        var accepted: [(index: Int, plan: PlannedDelete)] = []
        for (index, plan) in await plans(for: entries, in: bucket, settings).enumerated() {
            switch plan {
            case .success(let plan): accepted.append((index, plan))
            case .failure(let error): outcomes[index] = .failure(error)
            }
        }
        guard !accepted.isEmpty else { return outcomes }
        let results = try await delete(
            accepted.map { entries[$0.index] }, as: accepted.map(\.plan.target), in: bucket,
            owner: owner)
        for ((index, plan), result) in zip(accepted, results) {
            outcomes[index] = result.map {
                DeleteResult(
                    version: $0.version, isDeleteMarker: $0.isDeleteMarker || plan.isMarker)
            }
        }
        return outcomes
    }

    private func plans(
        for entries: [DeleteEntry], in bucket: BucketInfo, _ settings: BucketSettings
    ) async -> [DeletePlan] {
        await withTaskGroup(of: (Int, DeletePlan).self) { group in
            var done: [(Int, DeletePlan)] = []
            for (index, entry) in entries.enumerated() {
                if index >= ReadThroughLimits.deleteLookupsMax, let next = await group.next() {
                    done.append(next)
                }
                group.addTask {
                    do throws(ObjectStoreError) {
                        let plan = try await self.plan(entry, in: bucket, settings)
                        return (index, .success(plan))
                    } catch { return (index, .failure(error)) }
                }
            }
            for await next in group { done.append(next) }
            return done.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    private func plan(
        _ entry: DeleteEntry, in bucket: BucketInfo, _ settings: BucketSettings
    ) async throws(ObjectStoreError) -> PlannedDelete {
        var plan = PlannedDelete(target: entry.target)
        let isConditional = entry.conditions != WriteConditions()
        if !isConditional {
            guard let version = entry.version, settings.versioning != .unversioned else {
                return plan
            }
            guard settings.isLockEnabled else {
                plan.isMarker = try await isUncopiedMarker(entry.key, version, in: bucket)
                return plan
            }
        }
        let visible = try await importVisible(entry.key, version: entry.version, in: bucket) {
            visible, _ throws(ObjectStoreError) in
            if let info = visible.info { try entry.conditions.check(info) }
            if entry.version != nil {
                // The source may have set or released a lock since the version was copied.
                if isLocked(visible.answer.object.head, against: entry) { throw .objectLocked("") }
                if isLocked(visible.stored.object.head, against: entry) {
                    return .versionAndMetadata
                }
            }
            return isConditional ? .version : .nothing
        }
        if isConditional { plan.target.expected = visible.expected }
        plan.isMarker = entry.version != nil && visible.answer.hasMarker
        return plan
    }

    private func isLocked(_ head: ProtoObjectHead, against entry: DeleteEntry) -> Bool {
        let retention = head.retention
        let binds = retention.mode != .none && retention.untilMs > clocks.wall.milliseconds
        return head.legalHold == .on
            || binds && !(entry.bypassesGovernance && retention.mode == .governance)
    }

    /// Only the response depends on this, so the delete goes ahead while the source is down.
    private func isUncopiedMarker(
        _ key: ObjectKey, _ version: VersionID, in bucket: BucketInfo
    ) async throws(ObjectStoreError) -> Bool {
        var lookup = ProtoGetObject()
        (lookup.bucket, lookup.key, lookup.version) = (bucket.id.rawValue, key.data, version.data)
        let stored = try await query(.getObject(lookup), bucket: bucket.id)
        // The source can replace a null version with a delete marker.
        guard !stored.isFinal(for: lookup), stored.foundID == nil || version.isNull else {
            return false
        }
        let both = MigratingBucket(service: self, bucket: bucket, migration: stored.migration)
        let result = await both.call(.optional) { source throws(SourceError) in
            try await source.head(key, version: version)
        }
        guard case .failure(.deleteMarker) = result else { return false }
        let isDeleted = try await both.unlessEnded { () throws(ObjectStoreError) in
            try await both.isOverridden(key.data, version: version.data)
        }
        return isDeleted == false
    }
}
