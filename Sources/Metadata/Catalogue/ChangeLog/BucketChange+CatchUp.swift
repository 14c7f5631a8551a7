import Core
import Foundation
import Messages
import SQLite

/// Remembers the changes that a destination misses while its rule is off, and the permanent
/// deletions, so that a scan can send them later. Since feature version 5.
extension BucketChange {
    /// `nil` before feature version 5.
    var replicationTables: ReplicationTables? { range.replicationTables(of: bucket) }

    var formerSpecs: [ProtoConsumerSpec] {
        get throws(SQLiteError) {
            settings.hasFormerRules_p ? try replicationTables?.history().specs ?? [] : []
        }
    }

    /// Marks a client's change for the destinations that no rule has queued it for.
    func markSkipped(
        _ kind: ProtoChangeKind, key: Data, head: inout ProtoObjectHead, tags: ProtoTagSet,
        queued: [UInt64]
    ) throws(SQLiteError) {
        guard replicationTables != nil else { return }
        let state = head.replication
        var missed: [UInt64] = try formerSpecs.filter {
            $0.replicationRule(for: kind, key: key, tags: tags.tags, state: state) != nil
        }.map(\.id)
        if ProtoChangeKind.edits.contains(kind), !state.isReplica {
            missed += state.destinations.map(\.consumer)
        }
        for id in missed where !queued.contains(id) {
            var destination = head.replication[id] ?? ProtoDestinationState()
            (destination.status, destination.sequence) = (.skipped, 0)
            head.replication[id] = destination
            if let queue = try consumers.first(where: { $0.spec.id == id }) {
                range.queues.noteSkipped(in: queue)
            }
        }
    }

    // MARK: Deletions

    /// Queues a permanent deletion, and keeps it if any rule, current or former, follows deletions.
    func logDeletion(
        of version: StoredVersion, isFromPeer: Bool, in tables: ReplicationTables
    ) throws(SQLiteError) {
        let state = version.state.replication
        let tags = try table.tags(of: version).tags
        let queues = try consumers.filter(\.isReplication)
        let former = try formerSpecs
        var deleted = ProtoDeletedVersion()
        (deleted.key, deleted.version, deleted.etag) = (version.key, version.id, version.etag)
        (deleted.size, deleted.modifiedMs) = (UInt64(clamping: version.size), version.modifiedMs)
        deleted.isMarker = version.isMarker
        let specs: [ProtoConsumerSpec] = queues.map(\.spec) + former
        for id in specs.map(\.id) where !deleted.destinations.contains(where: { $0.consumer == id })
        {
            let queue = queues.first { $0.spec.id == id }
            if let queue { try dropFailure(of: version, in: queue) }
            let current = queue?.spec.decidingRule(key: version.key, tags: tags, state: state)
            let rule =
                current
                ?? former.first { $0.id == id }?
                .decidingRule(key: version.key, tags: tags, state: state)
            let mayBeThere = state[id] != nil || state.isReplica
            var entry = ProtoDeletedVersion.Destination()
            (entry.consumer, entry.remoteVersion) = (id, state[id]?.remoteVersion ?? "")
            entry.keepsReplica =
                rule.map { !($0.includesKind(.delete) || $0.includesReplicaEdits && mayBeThere) }
                ?? true
            // A rule that release 0.3.0 has stored deletes no more than it did there.
            let forwards: Bool = state.forwardsPeerChanges && queue?.spec.isAuthorized == true
            entry.isOwed = !entry.keepsReplica && (!isFromPeer || forwards)
            if version.state.legalHold == .off,
                !state.isReplica || rule?.includesReplicaEdits == true
            {
                entry.holdLiftedMs = state.legalHoldMs
            }
            if entry.isOwed, let queue {
                if let current {
                    entry.isOwed = try !append(deleted, entry, by: current, to: queue)
                    if entry.isOwed { range.queues.scanForDeletions(queue) }
                } else {
                    range.queues.noteSkipped(in: queue)
                }
            }
            deleted.destinations.append(entry)
        }
        guard deleted.destinations.contains(where: { !$0.keepsReplica }) else { return }
        if let dropped = try tables.append(deleted) { try countLoss(of: dropped, in: tables) }
    }

    /// Keeps a peer's deletion of a version that never arrived, because a restore of that peer
    /// would send it. The request has no time, by which null versions differ.
    func logDeletion(ofAbsent sent: ProtoImportVersion) throws(SQLiteError) {
        guard settings.isReplicated, let tables = replicationTables, !sent.head.version.isEmpty,
            try !hasDeleted(sent)
        else { return }
        var listed = ProtoListedVersion()
        (listed.key, listed.version) = (sent.key, sent.head.version)
        (listed.size, listed.etag) = (sent.head.size, sent.head.etag)
        listed.isMarker = listed.etag.isEmpty
        try logDeletion(
            of: placeholderVersion(for: listed, isReplica: true), isFromPeer: true, in: tables)
    }

    /// Whether a client has deleted this very version, so that another site may not send it back.
    func hasDeleted(_ sent: ProtoImportVersion) throws(SQLiteError) -> Bool {
        guard settings.isReplicated,
            let deleted = try replicationTables?.deletion(of: sent.key, id: sent.head.version)
        else { return false }
        // A key can have several null versions over time.
        return !deleted.version.isEmpty || deleted.modifiedMs == sent.head.modifiedMs
    }

    /// Queues the next deletion if it is due, and moves the scan past it.
    ///
    /// - Returns: `false` if the queue is full; `nil` after the last deletion.
    func scanDeletion(
        at scan: inout ProtoReplicationScan, for queue: ConsumerQueue
    ) throws(SQLiteError) -> Bool? {
        guard let tables = replicationTables,
            let next = try tables.deletion(after: scan.lastDeletion)
        else { return nil }
        var deleted = next.deleted
        let known = deleted.destinations.first { $0.consumer == queue.spec.id }
        var entry = known ?? .with { $0.consumer = queue.spec.id }
        if let rule = queue.spec.deletionRule(of: deleted.key) {
            // A destination that was added later may be an earlier one under a new name.
            let isDue =
                known == nil
                ? rule.includesKind(.delete) && rule.includesExisting && !deleted.version.isEmpty
                : rule.followsDeletions && !entry.keepsReplica && (entry.isOwed || scan.isResync)
            if isDue, try find(deleted.key, version: deleted.version) == nil {
                guard try append(deleted, entry, by: rule, to: queue) else { return false }
            }
            if entry.isOwed || known == nil { (entry.isOwed, entry.keepsReplica) = (false, !isDue) }
        } else if entry.isOwed || (scan.isResync && known?.keepsReplica == false) {
            entry.isOwed = true
            range.queues.noteSkipped(in: queue)
        } else if known == nil {
            entry.keepsReplica = true
        }
        if entry != known {
            let others = deleted.destinations.filter { $0.consumer != entry.consumer }
            deleted.destinations = Array(others.suffix(2 * ChangeLogLimits.consumersMax)) + [entry]
            try tables.write(deleted, number: next.number)
        }
        scan.lastDeletion = next.number
        return true
    }

    /// - Returns: `false` if the queue is full.
    private func append(
        _ deleted: ProtoDeletedVersion, _ entry: ProtoDeletedVersion.Destination,
        by rule: ProtoChangeRule, to queue: ConsumerQueue
    ) throws(SQLiteError) -> Bool {
        var record = record(.delete, key: deleted.key)
        (record.version, record.etag, record.size) = (deleted.version, deleted.etag, deleted.size)
        (record.isMarker, record.remoteVersion) = (deleted.isMarker, entry.remoteVersion)
        (record.rule, record.isUnrequested) = (rule.id, !rule.includesKind(.delete))
        record.holdLiftedMs = entry.holdLiftedMs
        return try range.queues.append(record, to: queue) != nil
    }

    /// Removes a deleted version from the queue's list of refused records.
    private func dropFailure(
        of version: StoredVersion, in queue: ConsumerQueue
    ) throws(SQLiteError) {
        guard let state = version.state.replication[queue.spec.id], state.status == .failed,
            let row = try range.queues.tables.record(of: -queue.number, sequence: state.sequence)
        else { return }
        try range.queues.removeFailed(row, from: queue)
        range.queues.raiseRevision(queue)
    }

    /// Handles a deletion that drops out of the table before it was sent. It counts as a gap: at
    /// once, or when its rule is put back.
    private func countLoss(
        of deleted: ProtoDeletedVersion, in tables: ReplicationTables
    ) throws(SQLiteError) {
        for entry in deleted.destinations where entry.isOwed {
            let queue = try consumers.first { $0.spec.id == entry.consumer }
            if let queue, queue.spec.deletionRule(of: deleted.key) != nil {
                range.queues.countGap(of: queue)
                continue
            }
            if let queue { range.queues.noteSkipped(in: queue) }
            var history = try tables.history()
            if let index = history.destinations.firstIndex(where: { $0.consumer == entry.consumer })
            {
                history.destinations[index].lostDeletions += 1
                try tables.write(history)
            }
        }
    }
}

extension ProtoConsumerSpec {
    /// For a version that is gone, with its tags. A rule with tags replicates no deletions.
    func deletionRule(of key: Data) -> ProtoChangeRule? {
        rules.first { $0.covers(key) && ($0.tags.isEmpty || $0.followsDeletions) }
    }
}

extension ChangeQueues {
    func noteSkipped(in queue: ConsumerQueue) {
        guard !queue.state.progress.hasSkipped_p else { return }
        queue.state.progress.hasSkipped_p = true
        raiseRevision(queue)
    }

    /// Makes sure that a scan sends the deletion. A scan in progress is enough, because it has yet
    /// to reach the newest deletion.
    fileprivate func scanForDeletions(_ queue: ConsumerQueue) {
        guard !queue.state.progress.scan.isOverflow else { return }
        if !queue.state.progress.hasScan {
            queue.state.progress.scan = .with {
                ($0.startedMs, $0.isPastVersions) = (range.time, true)
            }
        }
        queue.state.progress.scan.isOverflow = true
        raiseRevision(queue)
    }
}
