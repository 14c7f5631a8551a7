import Core
import Foundation
import Messages
import ObjectStore

// Deletes with a condition, a version id or a notification, which depend on what the source has.
extension ImportService {
    private struct PlannedDelete: Sendable {
        var target: ProtoDeleteTarget
        /// The named version is a delete marker, which the range may not have.
        var isMarker = false
    }

    private typealias DeletePlan = Result<PlannedDelete, ObjectStoreError>

    /// - Returns: In the order of `entries`; `nil` where the range alone decides.
    func deleteMigrating(
        _ entries: [DeleteEntry], in bucket: BucketInfo, owner: String?
    ) async throws(ObjectStoreError) -> [DeleteOutcome]? {
        let settings = try await importSettings(of: bucket.id)
        guard
            settings.hasConsumers_p && settings.versioning == .never
                || entries.contains(where: {
                    $0.version != nil || $0.conditions != WriteConditions()
                })
        else { return nil }
        var outcomes = entries.map { _ in DeleteOutcome.failure(.versionChanged) }
        for batch in Self.batches(of: entries) {
            for _ in 0..<ObjectStoreLimits.conflictAttemptsMax {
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
        _ entries: [DeleteEntry], in bucket: BucketInfo, _ settings: ProtoBucketSettings,
        owner: String?
    ) async throws(ObjectStoreError) -> [DeleteOutcome] {
        var outcomes = entries.map { _ in DeleteOutcome.success(DeleteResult()) }
        var accepted: [(index: Int, plan: PlannedDelete)] = []
        var planned = await plans(for: entries, in: bucket, settings)
        if settings.versioning != .never {
            let both = MigratingBucket(
                service: objects, bucket: bucket, migration: settings.migration)
            await Self.addUncovered(to: &planned, in: both)
        }
        for (index, plan) in planned.enumerated() {
            switch plan {
            case .success(let plan): accepted.append((index, plan))
            case .failure(let error): outcomes[index] = .failure(error)
            }
        }
        guard !accepted.isEmpty else { return outcomes }
        let results = try await objects.delete(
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

    /// If what a key's deletes would uncover cannot be kept, none of them goes ahead.
    private static func addUncovered(to plans: inout [DeletePlan], in both: MigratingBucket) async {
        typealias Uncovered = (key: Data, result: Result<Data?, ObjectStoreError>)
        var named: [Data: Set<Data>] = [:]
        for case .success(let plan) in plans where plan.target.hasVersion {
            named[plan.target.key, default: []].insert(plan.target.version)
        }
        let keys = named.sorted { $0.key.precedes($1.key) }
        let found = await withTaskGroup(of: Uncovered.self) { group in
            var done: [Data: Result<Data?, ObjectStoreError>] = [:]
            for (index, (key, versions)) in keys.enumerated() {
                if index >= ReadThroughLimits.deleteLookupsMax, let next = await group.next() {
                    done[next.key] = next.result
                }
                group.addTask {
                    do throws(ObjectStoreError) {
                        let id = try await both.uncover(key, deleting: versions)
                        return (key, .success(id))
                    } catch { return (key, .failure(error)) }
                }
            }
            for await next in group { done[next.key] = next.result }
            return done
        }
        for index in plans.indices {
            guard case .success(var plan) = plans[index], plan.target.hasVersion,
                let result = found[plan.target.key]
            else { continue }
            if case .success(let id?) = result { plan.target.uncovered = id }
            plans[index] = result.map { _ in plan }
        }
    }

    private func plans(
        for entries: [DeleteEntry], in bucket: BucketInfo, _ settings: ProtoBucketSettings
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
        _ entry: DeleteEntry, in bucket: BucketInfo, _ settings: ProtoBucketSettings
    ) async throws(ObjectStoreError) -> PlannedDelete {
        var plan = PlannedDelete(target: entry.target)
        let isConditional = entry.conditions != WriteConditions()
        if !isConditional {
            let isVersioned = settings.versioning != .never
            guard let version = entry.version ?? (isVersioned ? nil : .null) else { return plan }
            if settings.hasConsumers_p || isVersioned && !settings.isLockEnabled,
                let listed = try await uncopied(entry.key, version, in: bucket)
            {
                plan.isMarker = isVersioned && listed.isMarker
                if settings.hasConsumers_p { plan.target.uncopied = listed }
            }
            guard settings.isLockEnabled else { return plan }
        }
        let visible = try await importVisible(entry.key, version: entry.version, in: bucket) {
            visible, _ throws(ObjectStoreError) in
            if let info = visible.info { try entry.conditions.check(info) }
            if entry.version != nil {
                // The source may have set or released a lock since the version was copied.
                if isLocked(visible.response.object.head, against: entry) {
                    throw .objectLocked("")
                }
                if isLocked(visible.stored.object.head, against: entry) {
                    return .versionAndMetadata
                }
            }
            return isConditional ? .version : .nothing
        }
        if isConditional { plan.target.expected = visible.expected }
        plan.isMarker = entry.version != nil && visible.response.hasMarker
        return plan
    }

    private func isLocked(_ head: ProtoObjectHead, against entry: DeleteEntry) -> Bool {
        let retention = head.retention
        let binds = retention.mode != .none && retention.untilMs > objects.clocks.wall.milliseconds
        return head.legalHold == .on
            || binds && !(entry.bypassesGovernance && retention.mode == .governance)
    }

    /// The source's version of this name, if the range has no copy of it. Only the response and
    /// the notification depend on it, so the delete goes ahead while the source is down.
    private func uncopied(
        _ key: ObjectKey, _ version: VersionID, in bucket: BucketInfo
    ) async throws(ObjectStoreError) -> ProtoListedVersion? {
        var lookup = ProtoGetObject()
        (lookup.bucket, lookup.key, lookup.version) = (bucket.id.rawValue, key.data, version.data)
        let stored = try await objects.query(.getObject(lookup), bucket: bucket.id)
        // The source can replace a null version with a delete marker.
        guard !stored.isFinal(for: lookup), stored.foundID == nil || version.isNull else {
            return nil
        }
        let both = MigratingBucket(service: objects, bucket: bucket, migration: stored.migration)
        let result = await both.call(.optional) { source throws(SourceError) in
            try await source.head(key, version: version)
        }
        var listed = ProtoListedVersion.with { $0.version = version.data }
        switch result {
        case .success(let object):
            listed.size = object.head.size
            let etag = object.head.etag
            if etag.utf8.count <= ObjectStoreLimits.etagBytesMax { listed.etag = etag }
        case .failure(.deleteMarker): listed.isMarker = true
        case .failure(.notFound): return nil
        // It may exist, and a surplus event does less harm than a lost one.
        case .failure: break
        }
        let isDeleted = try await both.unlessEnded { () throws(ObjectStoreError) in
            try await both.isOverridden(key.data, version: version.data)
        }
        return isDeleted == false ? listed : nil
    }
}
