import Core
import Foundation
import Messages
import SQLite

/// Appends a bucket's changes to the queues of its consumers, in the transaction of the change.
extension BucketChange {
    var consumers: [ConsumerQueue] {
        get throws(SQLiteError) { settings.hasConsumers_p ? try range.queues.all(of: bucket) : [] }
    }

    /// Logs a new version or delete marker, or an edit. Call it before `head` is stored and before
    /// the key's other rows move: it updates the replication state in both.
    ///
    /// - Parameters:
    ///   - tags: The version's, after the change.
    ///   - isFromPeer: Another site has replicated the change. It is not replicated again, unless
    ///     it edits one of this site's own versions.
    func log(
        _ kind: ProtoChangeKind, key: Data, head: inout ProtoObjectHead, tags: ProtoTagSet,
        isFromPeer: Bool = false
    ) throws(SQLiteError) {
        guard settings.hasConsumers_p || settings.isReplicated else { return }
        let isEdit = ProtoChangeKind.edits.contains(kind)
        if isEdit, settings.isReplicated, !isFromPeer {
            head.replication.stamp(kind, at: range.time)
        }
        var isOwed: Bool = !isFromPeer
        if isEdit, replicationTables != nil, isOwed || head.replication.forwardsPeerChanges {
            isOwed = true
            for index in head.replication.destinations.indices {
                head.replication.destinations[index].noteEdit(kind)
            }
        }
        var record = record(kind, key: key)
        (record.version, record.size, record.etag) = (head.version, head.size, head.etag)
        record.isMarker = kind == .deleteMarker || kind == .expireMarker
        record.isFromPeer = isFromPeer
        var queued: [UInt64] = []
        for queue in try consumers {
            if !queue.isReplication {
                try notify(queue, of: record, head: record.isMarker ? nil : head)
            } else if isOwed,
                let rule = queue.spec.replicationRule(
                    for: kind, key: key, tags: tags.tags, state: head.replication)
            {
                let isNext = isEdit ? true : try queueHistory(of: key, for: queue)
                record.rule = rule.id
                let sequence = isNext ? try range.queues.append(record, to: queue) : nil
                if sequence == nil { range.queues.scanAfterOverflow(queue, at: key) }
                try markPending(&head, for: queue, sequence: sequence ?? 0)
                queued.append(queue.spec.id)
            }
        }
        guard settings.isReplicated, isOwed else { return }
        try markSkipped(kind, key: key, head: &head, tags: tags, queued: queued)
    }

    /// Call it before the version is removed.
    func logRemoval(
        _ kind: ProtoChangeKind, of version: StoredVersion, isFromPeer: Bool = false
    ) throws(SQLiteError) {
        let tables = kind == .delete && settings.isReplicated ? replicationTables : nil
        if let tables { try logDeletion(of: version, isFromPeer: isFromPeer, in: tables) }
        for queue in try consumers where tables == nil || !queue.isReplication {
            var record = record(kind, of: version)
            record.isFromPeer = isFromPeer
            if !queue.isReplication {
                try notify(queue, of: record)
            } else if !isFromPeer, let rule = try rule(of: queue, for: kind, version) {
                record.rule = rule.id
                record.remoteVersion = version.state.replication[queue.spec.id]?.remoteVersion ?? ""
                try appendOrCountGap(record, to: queue)
            }
        }
    }

    func record(_ kind: ProtoChangeKind, of version: StoredVersion) -> ProtoChangeRecord {
        var record = record(kind, key: version.key)
        (record.version, record.etag) = (version.id, version.etag)
        (record.size, record.isMarker) = (UInt64(clamping: version.size), version.isMarker)
        return record
    }

    func record(_ kind: ProtoChangeKind, key: Data) -> ProtoChangeRecord {
        var record = ProtoChangeRecord()
        (record.kind, record.key, record.timeMs) = (kind, key, range.time)
        record.isVersioned = settings.versioning != .never
        return record
    }

    /// - Parameter head: Of the version, unless the change removes it or adds a delete marker.
    private func notify(
        _ queue: ConsumerQueue, of record: ProtoChangeRecord, head: ProtoObjectHead? = nil
    ) throws(SQLiteError) {
        guard let rule = queue.spec.notificationRule(for: record.kind, key: record.key) else {
            return
        }
        var record = record
        record.rule = rule.id
        if let requester = range.requester { record.requester = requester }
        if range.writer.featureVersion >= FeatureVersion.integrity {
            record.clock = tickEventClock()
            if let head, queue.spec.isAuthorized {
                record.metadata.headers = head.headers
                record.metadata.userMetadata = head.userMetadata
            }
        }
        try appendOrCountGap(record, to: queue)
    }

    /// Advances the clock that orders events. It never decreases, and is not behind any version
    /// that the bucket has received from a peer.
    private func tickEventClock() -> UInt64 {
        let time = max(range.writer.registers[.eventClock], HybridClock.reading(at: range.clocks))
        range.writer.registers[.eventClock] = time
        return UInt64(max(time, usage?.lastSequence ?? 0))
    }

    private func appendOrCountGap(
        _ record: consuming ProtoChangeRecord, to queue: ConsumerQueue
    ) throws(SQLiteError) {
        if try range.queues.append(record, to: queue) == nil { range.queues.countGap(of: queue) }
    }
}
