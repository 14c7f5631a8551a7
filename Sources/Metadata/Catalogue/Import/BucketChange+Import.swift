import Core
import Foundation
import Messages
import SQLite

/// Imported versions, which take any place in a key's history below those that clients wrote.
extension BucketChange {
    var isMigrating: Bool { settings.migration != 0 }

    /// Whether clients' changes are recorded. They also are after a migration was interrupted, so
    /// that another can resume it.
    var recordsChanges: Bool { isMigrating || settings.pastMigration.changesLeft > 0 }

    /// A new version or delete marker replaces the null version, unless it gets an id.
    mutating func recordLocalWrite(_ key: Data) throws(SQLiteError) {
        try recordLocalChange(
            key, overriding: settings.versioning == .enabled ? .nothing : .version(Data()))
    }

    /// An imported version stops following the source. The caller stores `head`.
    func detach(_ version: StoredVersion, head: inout ProtoObjectHead) throws(SQLiteError) {
        head.origin.isEdited = true
        try range.imports.record(bucket, version.key, overriding: .version(version.id))
    }

    /// A version that was edited during an earlier migration has lost its override.
    private func detach(_ version: StoredVersion) throws(SQLiteError) {
        var head = try decode(ProtoObjectHead.self, version.head)
        try detach(version, head: &head)
        try updateRow(version, head: head, modified: version.modifiedMs)
    }

    /// After a delete by version id, the version that has become current must outlive its expiry
    /// at the source, where it is still noncurrent. A delete marker keeps following the source.
    func keepUncovered(by target: ProtoDeleteTarget, deleted: StoredVersion?) throws(SQLiteError) {
        guard recordsChanges, range.writer.featureVersion >= FeatureVersion.integrity else {
            return
        }
        var uncovered: StoredVersion?
        if target.hasUncovered {
            uncovered = try find(target.key, version: target.uncovered)
        } else if !isMigrating, deleted?.isCurrent == true {
            uncovered = try find(target.key)
        }
        if let uncovered, uncovered.isImported, !uncovered.isMarker { try detach(uncovered) }
    }

    /// Logs the deletion of a version that only the source has. Call it before that is recorded.
    func logUncopied(_ target: ProtoDeleteTarget) throws(SQLiteError) {
        guard isMigrating, target.hasUncopied,
            range.writer.featureVersion >= FeatureVersion.integrity,
            try !range.imports.isOverridden(bucket, target.key, id: target.uncopied.version)
        else { return }
        var listed = target.uncopied
        listed.key = target.key
        try logRemoval(.delete, of: placeholderVersion(for: listed))
    }

    /// Describes a version that has no row here, for the log of its deletion.
    func placeholderVersion(for listed: ProtoListedVersion, isReplica: Bool = false)
        -> StoredVersion
    {
        var head = ProtoObjectHead()
        (head.version, head.etag) = (listed.version, listed.etag)
        return StoredVersion(
            bucket: bucket, key: listed.key, position: 0, noncurrentMs: 0,
            size: Int64(clamping: listed.size), modifiedMs: listed.modifiedMs, etag: listed.etag,
            kind: listed.isMarker ? .marker : .inline, bodyRow: nil, head: encode(head), body: nil,
            state: .with { ($0.version, $0.replication.isReplica) = (listed.version, isReplica) })
    }

    /// Records a version as if a client had just written, edited or deleted it.
    mutating func adopt(_ name: ProtoVersionName) throws(SQLiteError) {
        guard let found = try table.find(bucket, name.key, version: name.version) else {
            return try recordLocalChange(name.key, overriding: .version(name.version))
        }
        if found.isImported { return try detach(found) }
        try recordLocalChange(name.key, overriding: found.id.isEmpty ? .version(Data()) : .nothing)
        guard found.isInHeads, found.sequence == 0 else { return }
        // Without a sequence, this null version would be older than every import.
        var head = try decode(ProtoObjectHead.self, found.head)
        head.nullSequence = VersionID.importedSequenceEnd
        try updateRow(found, head: head, modified: found.modifiedMs)
    }

    func refusal(
        of command: ProtoImportVersion, over old: StoredVersion?
    ) throws(SQLiteError) -> RangeResult? {
        let head = command.head
        guard settings.migration == command.migration, !settings.pastMigration.needsAdoption else {
            return RangeResult(.invalidBucketState, "the bucket is not part of this migration")
        }
        let isOverridden = try range.imports.isOverridden(bucket, command.key, id: head.version)
        if isOverridden || old?.isImported == false { return RangeResult(.overridden) }
        guard old?.state.origin.revision ?? 0 == command.ifRevision else {
            return RangeResult(.versionChanged)
        }
        guard command.action != .remove else { return clockRefusal }
        if settings.versioning == .never, !head.version.isEmpty || command.action == .marker {
            var result = ProtoRangeResult()
            (result.failure, result.detail) = (.invalidBucketState, CatalogueDetail.neverVersioned)
            result.isNeverVersioned = range.writer.featureVersion >= FeatureVersion.typedCauses
            return RangeResult(result)
        }
        let position = StoredVersion.position(sequence: head.origin.sequence)
        if position != old?.sortPosition {
            let taken = [
                try table.head(bucket, command.key)?.sortPosition,
                try table.next(bucket, command.key, after: position - 1)?.position,
            ]
            if taken.contains(position) { return RangeResult(.versionChanged) }
        }
        return clockRefusal ?? lockRefusal(of: head)
    }

    /// - Parameter body: `nil` for a delete marker.
    mutating func insertImported(
        _ command: ProtoImportVersion, body: ProtoBody?
    ) throws(SQLiteError) {
        var head = command.storedHead
        head.origin = revised(command.head.origin)
        try insert(
            head, key: command.key, tags: command.tags, body: body, sequence: head.origin.sequence)
    }

    /// Adds a version or delete marker at a sequence that no other version of its key has.
    mutating func insert(
        _ head: ProtoObjectHead, key: Data, tags: ProtoTagSet, body: ProtoBody?, sequence: UInt64
    ) throws(SQLiteError) {
        var head = head
        let position = StoredVersion.position(sequence: sequence)
        let current = try find(key)
        try supersede(current, replacing: nil)
        if let current, current.isInHeads { try deleteRow(of: current) }
        if let body {
            head.tagCount = UInt32(tags.tags.count)
            if !settings.isLockEnabled { head.legalHold = .none }
            try insertHead(head, stored: encode(head), key: key, body: body)
            if head.tagCount > 0 { try setTags(tags, key: key, id: head.version) }
        } else {
            try insertMarkerRow(head, key: key, position: position)
        }
        if head.hasOrigin {
            try range.imports.setAlias(bucket, key, id: head.version, position: position)
        }
        guard current != nil else { return }
        try demoteHead(key)
        try restoreOrder(key, around: position)
    }

    /// - Returns: A refusal, with nothing written.
    mutating func updateImported(
        _ old: StoredVersion, by command: ProtoImportVersion
    ) throws(SQLiteError) -> RangeResult? {
        let new = command.head
        var head = try decode(ProtoObjectHead.self, old.head)
        if command.action == .update, !old.isMarker {
            guard
                LockRules.allows(
                    new.retention, after: head.retention, at: range.clocks, bypassing: true)
            else { return RangeResult(.objectLocked) }
            (head.headers, head.userMetadata) = (new.headers, new.userMetadata)
            head.clearRetention()
            if new.retention.mode != .none { head.retention = new.retention }
            head.legalHold = settings.isLockEnabled ? new.legalHold : .none
            head.tagCount = UInt32(command.tags.tags.count)
            try setTags(command.tags, key: old.key, id: old.id)
        }
        if command.action == .update { head.origin.fingerprint = new.origin.fingerprint }
        head.origin.sequence = new.origin.sequence
        head.origin = revised(head.origin)
        try updateRow(old, head: head, modified: old.modifiedMs)
        let position = StoredVersion.position(sequence: head.origin.sequence)
        if position != old.sortPosition { try move(old, to: position) }
        return nil
    }

    /// Its head has the new sequence already.
    mutating func move(_ old: StoredVersion, to position: Int64) throws(SQLiteError) {
        if let current = try find(old.key), current.isMarker {
            try supersede(current, replacing: nil)
        }
        if !old.isInHeads {
            try statement(
                """
                UPDATE versions SET position = ?4 WHERE bucket = ?1 AND key = ?2 AND position = ?3
                """, old.key
            ).bind(3, old.position).bind(4, position).run()
        }
        try demoteHead(old.key)
        try range.imports.setAlias(bucket, old.key, id: old.id, position: position)
        try restoreOrder(old.key, around: position)
    }

    private mutating func demoteHead(_ key: Data) throws(SQLiteError) {
        guard let head = try table.head(bucket, key) else { return }
        try supersede(head, replacing: nil)
        try deleteRow(of: head)
    }

    /// With all of the key's versions in `versions`, makes the newest one current. The version at
    /// `position` and the next older one count as noncurrent since their successors were written,
    /// so lifecycle rules see the ages that the source had.
    ///
    /// Replicas count by this site's clock instead, or a backdated one would let lifecycle rules
    /// remove its predecessor at once.
    private mutating func restoreOrder(_ key: Data, around position: Int64) throws(SQLiteError) {
        guard isMigrating else {
            if let row = try table.next(bucket, key, after: position - 1), row.isCurrent {
                try supersede(row, replacing: nil)
            }
            return try promoteNewest(key)
        }
        let older = try table.next(bucket, key, after: position)?.position ?? position
        try statement(
            """
            UPDATE versions SET noncurrent = max(1, coalesce((
                SELECT newer.modified FROM versions AS newer
                WHERE newer.bucket = ?1 AND newer.key = ?2 AND newer.position < versions.position
                ORDER BY newer.position DESC LIMIT 1
            ), 1)) WHERE bucket = ?1 AND key = ?2 AND position IN (?3, ?4)
            """, key
        ).bind(3, position).bind(4, older).run()
        try promoteNewest(key)
    }

    func revised(_ origin: ProtoOrigin) -> ProtoOrigin {
        var origin = origin
        (origin.revision, origin.isEdited) = (max(1, range.random), false)
        return origin
    }
}

extension ProtoImportVersion {
    /// Without its place in the key's history.
    var storedHead: ProtoObjectHead {
        var stored = action == .marker ? ProtoObjectHead() : head
        (stored.version, stored.modifiedMs, stored.nullSequence) = (
            head.version, head.modifiedMs, 0
        )
        stored.clearOrigin()
        return stored
    }
}
