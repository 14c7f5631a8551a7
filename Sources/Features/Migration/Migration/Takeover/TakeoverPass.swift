import Core
import Foundation
import Messages
import ObjectStore

/// What a pass does in addition when its source is the volume of a stopped MinIO.
package struct TakeoverPass: Sendable {
    package typealias Admission =
        @Sendable (_ bytes: Int, _ copy: () async throws -> Void)
        async throws -> Void

    /// The source got any later version during a rollback, so clients here may not have seen it.
    package var seenUntilMs = Int64.max
    /// Whether a copy stays although the source lacks its version.
    package var keepsCopies: @Sendable () -> Bool = { true }
    /// Whether the key's files have changed during a rollback from a finished take-over.
    package var wasRewritten: @Sendable ([UInt8]) async throws -> Bool = { _ in false }
    /// Whether the copies of a key are read back.
    package var verifies: @Sendable ([UInt8]) -> Bool = { _ in false }
    /// Called before a key is reported for a failed verification.
    package var willFail: @Sendable ([UInt8]) async throws -> Void = { _ in }
    /// Runs a copy once there is space for it.
    package var admit: Admission = { try await $1() }

    package init() {}

    /// - Parameter copy: Brings the key up to date, and returns whether nothing failed.
    /// - Returns: A failure that `copy` has not reported.
    func run(
        _ listed: KeyHistory, _ context: ImportContext, copy: (KeyHistory) async throws -> Bool
    ) async throws -> ObjectFailure? {
        let objects = context.objects
        let target = context.target
        var history = listed
        if case let orphans = history.orphans, !orphans.isEmpty, keepsCopies() {
            try await ImportService(objects).detach(orphans, in: target)
            history = try await ImportService(objects).refreshed(history, in: target)
        }
        if try await reattach(history, context) {
            history = try await ImportService(objects).refreshed(history, in: target)
        }
        let uncopied = VersionPair.all(of: history).filter { $0.copy == nil && !$0.isOverridden }
        let bytes = uncopied.compactMap(\.source).reduce(0) {
            $0 + max(1, min(Int(clamping: $1.size), Limits.objectBytesMax))
        }
        var isCopied = false
        try await admit(bytes) { isCopied = try await copy(history) }
        guard isCopied else { return nil }
        if let failure = history.unknownVersions { return failure }
        if let conflict = history.conflict(after: seenUntilMs) { return conflict }
        if let deletion = history.presumedDeletion, try await wasRewritten(history.key) {
            return deletion
        }
        if !keepsCopies(), let revived = history.revivedVersion { return revived }
        guard verifies(history.key) else { return nil }
        if !uncopied.isEmpty {
            history = try await ImportService(objects).refreshed(history, in: target)
        }
        let result = try await CopyCheck(objects: objects, target: target).run(history)
        guard case .differs(let failure) = result else { return nil }
        try await willFail(history.key)
        return failure
    }

    /// An earlier merge has marked every copy as edited. Those that ``BucketAdoption`` has now left
    /// without an override lose that mark, by a move to the place that they have.
    ///
    /// - Returns: Whether there were any.
    private func reattach(_ history: KeyHistory, _ context: ImportContext) async throws -> Bool {
        guard seenUntilMs != .max else { return false }
        let copies = VersionPair.all(of: history).filter(\.isOutdatedCopy).compactMap(\.local)
            .filter(\.origin.isEdited)
        let overrides = try await ImportService(context.objects).overrides(
            copies.map(\.name), in: context.bucket.id)
        for (copy, isOverridden) in zip(copies, overrides) where !isOverridden {
            let step = ImportStep(
                action: .move, listed: copy, stored: copy, sequence: copy.origin.sequence)
            do {
                _ = try await VersionCopy(context, step).run()
            } catch let error where ImportFault.of(error) != nil {
                // A client has just changed it, and it stays that client's.
                continue
            }
        }
        return overrides.contains(false)
    }
}

extension KeyHistory {
    /// A client that replaces the listed entry has not replaced the versions that it stands for.
    var unknownVersions: ObjectFailure? {
        guard source.contains(where: { $0.etag == SourcePage.unreadableETag }) else { return nil }
        return ObjectFailure(
            key: key, version: nil,
            reason: "its metadata cannot be read, so it may have versions without a copy. Repair "
                + "or delete its files on MinIO's drives")
    }

    /// After a finish, an old version without a copy counts as deleted here. But a replica or an
    /// extracted file that MinIO received later has an old time too.
    var presumedDeletion: ObjectFailure? {
        let pair = VersionPair.all(of: self).first {
            $0.source != nil && $0.isOverridden && $0.copy == nil && $0.local?.hasOrigin != false
        }
        return pair.map {
            ObjectFailure(
                key: key, version: VersionID(bytes: $0.id),
                reason: "it was either deleted here, or written to MinIO with an earlier time "
                    + "after the take-over began. If it is needed, download it from MinIO. Then "
                    + "accept the failure")
        }
    }

    /// A copy that no longer follows the source, which lacks its version after a rollback. It is
    /// not deleted, because the version's files may also have been removed by hand, to free space.
    var revivedVersion: ObjectFailure? {
        let listed = Set(source.lazy.map(\.version))
        return local.first { $0.hasOrigin && $0.origin.isEdited && !listed.contains($0.version) }
            .map {
                ObjectFailure(
                    key: key, version: VersionID(bytes: $0.version),
                    reason:
                        "it was deleted in MinIO after the take-over began, and its copy is still "
                        + "served. Delete it here too, or accept the failure")
            }
    }

    /// Copies that follow a version which the source lacks.
    var orphans: [ProtoListedVersion] {
        let listed = Set(source.lazy.map(\.version))
        return local.filter { $0.hasOrigin && !$0.origin.isEdited && !listed.contains($0.version) }
    }

    /// A write to MinIO during a rollback that a change here hides. A later write here resolves it.
    func conflict(after seenUntilMs: Int64) -> ObjectFailure? {
        guard source.contains(where: { $0.modifiedMs > seenUntilMs }) else { return nil }
        let written = local.first { !$0.hasOrigin }
        let hidden = VersionPair.all(of: self).first { pair in
            guard let time = pair.source?.modifiedMs, time > seenUntilMs else { return false }
            return written.map { $0.modifiedMs < time && $0.etag != pair.source?.etag }
                ?? (pair.isOverridden && pair.copy == nil)
        }
        return hidden.map {
            ObjectFailure(
                key: key, version: VersionID(bytes: $0.id),
                reason: "MinIO wrote it after the take-over began, and a change made here hides "
                    + "it. Upload the content that the key should have, or accept the failure")
        }
    }
}

extension ImportService {
    /// Passes and read-through then keep these copies, whatever the source has.
    func detach(_ copies: [ProtoListedVersion], in target: BucketImport) async throws {
        let step = ImportBounds.overridesPerQueryMax
        for start in stride(from: 0, to: copies.count, by: step) {
            try await adopt(copies[start...].prefix(step).map(\.name), in: target, isLast: false)
        }
    }

    /// Detaches each copy of the bucket that the source lacks.
    package func detachOrphans(in target: BucketImport) async throws {
        var histories = KeyHistories(objects, target, after: [])
        var orphans: [ProtoListedVersion] = []
        while let history = try await histories.next() {
            orphans += history.orphans
            guard orphans.count >= ImportBounds.overridesPerQueryMax else { continue }
            try await detach(orphans, in: target)
            orphans = []
        }
        try await detach(orphans, in: target)
    }

    /// Reads the local side again.
    func refreshed(_ history: KeyHistory, in target: BucketImport) async throws -> KeyHistory {
        let stored = try await storedVersions(of: history.key, in: target.bucket.id)
        var fresh = KeyHistory(key: history.key, source: history.source, local: stored.versions)
        fresh.isTruncated = history.isTruncated || stored.isTruncated
        return try await withOverrides([fresh], in: target.bucket.id)[0]
    }
}
