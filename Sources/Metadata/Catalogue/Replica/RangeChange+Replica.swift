import Core
import Foundation
import Messages
import SQLite

/// Changes that another site has replicated.
extension RangeChange {
    func storeReplica(_ command: ProtoStoreReplica) throws(SQLiteError) -> RangeResult {
        let sent = command.version
        if try isFenced(sent.bucket) { return RangeResult(.noSuchBucket) }
        var change = try BucketChange(self, bucket: sent.bucket)
        guard change.settings.versioning == .enabled, !change.isMigrating else {
            return RangeResult(
                .invalidBucketState,
                "A bucket takes replicas only with versioning enabled and no migration in progress."
            )
        }
        if let refusal = change.clockRefusal { return refusal }
        let refusal: RangeResult?
        if let old = try change.find(sent.key, version: sent.head.version) {
            refusal = try change.apply(command, to: old)
        } else if sent.action != .remove, sent.action != .update || command.reportsDeletion,
            try change.hasDeleted(sent)
        {
            return RangeResult(
                .replicaRefused,
                "This version was deleted at the destination. Delete it here too; to keep it, "
                    + "first copy it to a new version.")
        } else if sent.action == .put || sent.action == .marker {
            refusal = try add(command, in: &change)
        } else {
            guard sent.action == .remove else { return RangeResult(.noSuchVersion) }
            try change.logDeletion(ofAbsent: sent)
            return .done
        }
        try change.finish()
        return refusal ?? .done
    }

    /// - Returns: A refusal, with nothing written.
    private func add(
        _ command: ProtoStoreReplica, in change: inout BucketChange
    ) throws(SQLiteError) -> RangeResult? {
        if let refusal = change.lockRefusal(of: command.version.head) { return refusal }
        guard let place = try change.place(of: command) else {
            return RangeResult(
                .replicaRefused,
                "Both sites have too many versions of this key from before their replication. "
                    + "Delete those of one site.")
        }
        return try replace(nil, by: command.version, in: &change) {
            change, body throws(SQLiteError) in
            try change.insertReplica(command, body: body, at: place)
        }
    }
}

/// Where a replica goes in its key's history. No two versions of a key can share a sequence.
private struct ReplicaPlace {
    /// Of the versions that are passed or displaced.
    static let tiesMax = 1_000

    var sequence: UInt64
    /// Newer versions that each move up by one, oldest first.
    var displaced: [Data] = []
}

extension BucketChange {
    // MARK: New versions

    fileprivate func place(of command: ProtoStoreReplica) throws(SQLiteError) -> ReplicaPlace? {
        let head = command.version.head
        let rank = VersionRank(
            sequence: command.sequence, modifiedMs: head.modifiedMs, id: head.version)
        var place = ReplicaPlace(sequence: command.sequence)
        for _ in 0...ReplicaPlace.tiesMax {
            let needed = place.sequence + UInt64(place.displaced.count)
            guard let next = try table.oldest(bucket, command.version.key, from: needed) else {
                return place
            }
            if place.displaced.isEmpty, next.rank < rank {
                place.sequence = next.sequence + 1
            } else if next.sequence == needed {
                place.displaced.append(next.id)
            } else {
                return place
            }
        }
        return nil
    }

    /// - Parameter body: `nil` for a delete marker.
    fileprivate mutating func insertReplica(
        _ command: ProtoStoreReplica, body: ProtoBody?, at place: ReplicaPlace
    ) throws(SQLiteError) {
        let (key, tags) = (command.version.key, command.version.tags)
        var head = command.version.storedHead
        head.replication.isReplica = true
        let isAtOwnSequence =
            place.sequence == command.sequence
            && (head.version.isEmpty
                || VersionID(nativeBytes: head.version)?.sequence == place.sequence)
        if command.version.head.hasOrigin || !isAtOwnSequence {
            head.origin = try origin(at: place.sequence, assigned: command.sequence)
        } else if head.version.isEmpty {
            head.nullSequence = place.sequence
        }
        if body != nil, head.retention.mode == .none, settings.hasDefaultRetention {
            head.retention = LockRules.retention(by: settings.defaultRetention, at: range.clocks)
        }
        let kind: ProtoChangeKind =
            body == nil ? .deleteMarker : head.partCount > 0 ? .completeUpload : .put
        noteReplica(sequence: place.sequence + UInt64(place.displaced.count))
        try log(kind, key: key, head: &head, tags: tags, isFromPeer: true)
        for id in place.displaced.reversed() { try displace(id, of: key) }
        try insert(head, key: key, tags: tags, body: body, sequence: place.sequence)
    }

    private mutating func displace(_ id: Data, of key: Data) throws(SQLiteError) {
        guard let version = try find(key, version: id) else { return }
        var head = try decode(ProtoObjectHead.self, version.head)
        head.origin = try origin(at: version.sequence + 1, assigned: version.rank.sequence)
        try updateRow(version, head: head, modified: version.modifiedMs)
        try move(version, to: StoredVersion.position(sequence: head.origin.sequence))
    }

    /// Also creates the table of aliases, by which a version with an origin is found.
    private func origin(at sequence: UInt64, assigned: UInt64) throws(SQLiteError) -> ProtoOrigin {
        try range.imports.create()
        return revised(.with { ($0.sequence, $0.displacement) = (sequence, sequence &- assigned) })
    }

    // MARK: Stored versions

    fileprivate mutating func apply(
        _ command: ProtoStoreReplica, to old: StoredVersion
    ) throws(SQLiteError) -> RangeResult? {
        let sent = command.version
        // Each site can have a null version of its own. A delete marker has no ETag.
        let isSame = old.etag.utf8.elementsEqual(sent.head.etag.utf8) && old.size == sent.head.size
        if sent.action == .remove {
            return isSame ? try removeReplica(old, bypassing: command.bypassesGovernance) : nil
        }
        guard isSame else {
            return RangeResult(
                .replicaRefused,
                "The destination has other content under this version id. Delete that version at "
                    + "one of the sites.")
        }
        guard sent.action == .update else { return RangeResult(.versionChanged) }
        return old.isMarker ? nil : try merge(command, into: old)
    }

    private mutating func removeReplica(
        _ old: StoredVersion, bypassing: Bool
    ) throws(SQLiteError) -> RangeResult? {
        guard let removable = LockRules.removable(old, at: range.clocks, bypassing: bypassing)
        else {
            return RangeResult(
                .replicaRefused, "Object lock protects this version at the destination.")
        }
        try logRemoval(.delete, of: old, isFromPeer: true)
        try remove(removable, as: .replicated)
        try recordLocalChange(old.key, overriding: .version(old.id))
        return nil
    }

    /// A refused retention does not hold up the tags and the legal hold.
    private mutating func merge(
        _ command: ProtoStoreReplica, into old: StoredVersion
    ) throws(SQLiteError) -> RangeResult? {
        let merge = ReplicaMerge(
            command, into: try decode(ProtoObjectHead.self, old.head),
            tags: try table.tags(of: old), at: range.clocks)
        var head = merge.head
        if let refusal = lockRefusal(of: head) { return refusal }
        if !settings.isLockEnabled { head.legalHold = .none }
        for kind in merge.changes where kind != .putLegalHold || settings.isLockEnabled {
            try log(kind, key: old.key, head: &head, tags: merge.tags, isFromPeer: true)
        }
        try setTags(merge.tags, key: old.key, id: old.id)
        try updateRow(old, head: head, modified: old.modifiedMs)
        noteReplica(sequence: old.sequence)
        guard merge.isRetentionRefused else { return nil }
        return RangeResult(
            .replicaRefused,
            "This change to a governance retention needs s3:BypassGovernanceRetention at the "
                + "destination.")
    }
}
