import Access
import Foundation
import Messages
import ObjectStore
import S3

/// Gives a bucket the source's settings, except those that a client has changed here.
package struct SettingsSync: Sendable {
    private let objects: ObjectService
    private let access: AccessStore

    package init(objects: ObjectService, access: AccessStore) {
        self.objects = objects
        self.access = access
    }

    /// Safe to repeat, and commits nothing if nothing has changed.
    ///
    /// - Parameter applied: The result of the previous call for this bucket; empty at first.
    package func apply(
        _ source: SourceSettings, to bucket: BucketInfo, applied: Data
    ) async throws -> Data {
        let (wanted, base) = (SettingsDigests(source), SettingsDigests(stored: applied))
        let stored = try await current(bucket)
        let settings = try await objects.settings(of: bucket)
        let local = SettingsDigests(stored, settings)
        var result = base
        func isOutdated(_ setting: SourceSetting) -> Bool {
            local.state(of: setting, source: wanted, applied: base) == .outdated
        }
        // Neither can be turned off. Locked versions need both, whatever a client has set.
        let needsLock = source.isLockEnabled && !settings.isLockEnabled
        if needsLock
            || isOutdated(.versioning) && wanted.has(.versioning) && !settings.isLockEnabled
        {
            try await objects.setVersioning(enabled: source.versioning == .enabled, of: bucket)
            result[.versioning] = wanted[.versioning]
        }
        if needsLock || source.isLockEnabled && isOutdated(.objectLock) {
            try await objects.enableObjectLock(
                defaultRetention: source.defaultRetention, of: bucket)
            result[.objectLock] = wanted[.objectLock]
        }
        let change = try await change(stored) { try Self.plan(source, $0, settings, applied: base) }
        for setting in SettingsDigests.settings where !source.unknown.contains(setting) {
            let isWritten = setting.kind.map { change.put[$0] != nil || change.delete.contains($0) }
            if isWritten == true || local[setting] == wanted[setting] {
                result[setting] = wanted[setting]
            }
        }
        return result.stored
    }

    /// Disables the imported rules, which must not run on an incomplete history. A configuration
    /// that a client has put stays as it is.
    ///
    /// - Returns: `applied`, by which a later migration enables them again.
    package func disableLifecycle(of bucket: BucketInfo, applied: Data) async throws -> Data {
        var result = applied
        _ = try await change(try await current(bucket)) { bucket in
            result = applied
            guard let document = bucket.content(of: .lifecycle),
                let disabled = try DisabledLifecycle(document, applied: applied)
            else { return DocumentChange() }
            result = disabled.applied
            return disabled.document.map { .put(.lifecycle, $0) } ?? .delete(.lifecycle)
        }
        return result
    }

    /// Leaves only the Deny statements of the bucket's policy.
    package func revokePolicy(of bucket: BucketInfo) async throws {
        _ = try await change(try await current(bucket)) { bucket in
            guard let document = bucket.content(of: .policy) else { return DocumentChange() }
            var policy =
                try JSONSerialization.jsonObject(with: Data(document)) as? [String: Any] ?? [:]
            let statements = policy["Statement"] as? [Any] ?? [policy["Statement"] as Any]
            let denials = statements.filter {
                ($0 as? [String: Any])?["Effect"] as? String == "Deny"
            }
            if denials.isEmpty { return .delete(.policy) }
            if denials.count == statements.count { return DocumentChange() }
            policy["Statement"] = denials
            return .put(
                .policy,
                Array(
                    try JSONSerialization.data(
                        withJSONObject: policy, options: .withoutEscapingSlashes)))
        }
    }

    /// The names of the settings that both sides have changed, in different ways.
    package func conflicts(
        with source: SourceSettings, in bucket: BucketInfo, applied: Data
    ) async throws -> [String] {
        let sides = [
            SettingsDigests(source), SettingsDigests(stored: applied),
            try await digests(of: bucket),
        ]
        return SettingsDigests.settings
            .filter { setting in Set(sides.map { $0[setting] }).count == sides.count }.map(
                \.subject)
    }

    func digests(of bucket: BucketInfo) async throws -> SettingsDigests {
        SettingsDigests(try await current(bucket), try await objects.settings(of: bucket))
    }

    private func current(_ bucket: BucketInfo) async throws -> BucketAccess {
        guard let found = try await access.bucket(named: bucket.name, isCurrent: true),
            found.info.id == bucket.id
        else { throw ObjectStoreError.noSuchBucket }
        return found
    }

    private func change(
        _ bucket: BucketAccess, plan: (BucketAccess) throws -> DocumentChange
    ) async throws -> DocumentChange {
        var change = try plan(bucket)
        guard bucket.isAltered(by: change) else { return change }
        try await access.change(bucket) {
            change = try plan($0)
            return change
        }
        return change
    }

    private static func plan(
        _ source: SourceSettings, _ bucket: BucketAccess, _ settings: BucketSettings,
        applied: SettingsDigests
    ) throws(S3Error) -> DocumentChange {
        let (wanted, local) = (SettingsDigests(source), SettingsDigests(bucket, settings))
        var change = DocumentChange()
        for setting in SettingsDigests.settings where !source.unknown.contains(setting) {
            guard let kind = setting.kind,
                local.state(of: setting, source: wanted, applied: applied) == .outdated
            else { continue }
            change.put[kind] = source.contents[kind]
            if source.contents[kind] == nil { change.delete.insert(kind) }
        }
        // What a client has set here forbids these as it would forbid a request.
        if let policy = change.put[.policy],
            local.state(of: .publicAccessBlock, source: wanted, applied: applied)
                == .changedLocally,
            try bucket.publicAccessBlock?.blockPublicPolicy == true,
            try Policy(policy, kind: .bucket(source.bucket)).isPublic
        {
            change.put[.policy] = nil
        }
        if let ownership = change.put[.ownershipControls], let acl = try bucket.acl,
            (try? ObjectOwnership(document: ownership).check(fits: acl)) == nil
        {
            change.put[.ownershipControls] = nil
        }
        return change
    }
}
