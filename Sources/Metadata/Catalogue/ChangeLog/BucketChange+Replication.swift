import Core
import Foundation
import Messages
import SQLite

/// The replication state of versions, and the scan that queues those without a change record.
extension BucketChange {
    /// Versions that one scan command examines.
    private static var scanRowsMax: Int { ProcessOverrides.limit(500, tight: 3) }
    /// A scan waits at this backlog, because new changes queue behind its records.
    private static let scanBacklogMax: UInt64 = 1_000
    /// Older versions that a write queues ahead of the scan.
    private static let historyMax = 16

    func rule(
        of queue: ConsumerQueue, for kind: ProtoChangeKind, _ version: StoredVersion
    ) throws(SQLiteError) -> ProtoChangeRule? {
        queue.spec.replicationRule(
            for: kind, key: version.key, tags: try table.tags(of: version).tags,
            state: version.state.replication)
    }

    /// Whether a destination still lacks the version, so that lifecycle rules must keep it.
    func awaitsReplication(_ version: StoredVersion) throws(SQLiteError) -> Bool {
        for queue in try consumers where queue.isReplication {
            if let state = version.state.replication[queue.spec.id], state.isOutstanding {
                return true
            }
            let progress = queue.state.progress
            let isResync = progress.scan.isResync && !progress.scan.hasPassed(version)
            if progress.hasScan, try isDue(version, for: queue, isResync: isResync) { return true }
        }
        return false
    }

    /// Also forgets the destinations that the bucket has forgotten, which bounds the head's size.
    func markPending(
        _ head: inout ProtoObjectHead, for queue: ConsumerQueue, sequence: UInt64
    ) throws(SQLiteError) {
        var state = head.replication[queue.spec.id] ?? ProtoDestinationState()
        (state.status, state.sequence) = (.pending, sequence)
        head.replication[queue.spec.id] = state
        guard head.replication.destinations.count > 1 else { return }
        let current = try consumers.map(\.spec.id) + formerSpecs.map(\.id)
        head.replication.destinations.removeAll { !current.contains($0.consumer) }
    }

    func markPending(
        _ version: StoredVersion, for queue: ConsumerQueue, sequence: UInt64
    ) throws(SQLiteError) {
        var head = try decode(ProtoObjectHead.self, version.head)
        try markPending(&head, for: queue, sequence: sequence)
        try updateRow(version, head: head, modified: version.modifiedMs)
    }

    /// Keeps a new version from overtaking the older ones that the scan has yet to queue.
    ///
    /// - Returns: `false` if the queue is full.
    func queueHistory(of key: Data, for queue: ConsumerQueue) throws(SQLiteError) -> Bool {
        guard queue.state.progress.hasScan else { return true }
        var history: [StoredVersion] = []
        var next = try find(key)
        while let version = next, history.count < Self.historyMax {
            history.append(version)
            next = try table.next(bucket, key, after: version.position)
        }
        for version in history.reversed() {
            guard try queueIfDue(version, for: queue, isResync: false) else { return false }
        }
        return true
    }

    /// - Returns: How many versions it examined.
    func advanceScan(of queue: ConsumerQueue) throws(SQLiteError) -> Int {
        guard queue.state.progress.hasScan else { return 0 }
        var scan = queue.state.progress.scan
        var count = 0
        // A new scan sets the flag again for any version that it has to skip.
        if !scan.hasBegun { queue.state.progress.hasSkipped_p = false }
        while count < Self.scanRowsMax, queue.state.backlog < Self.scanBacklogMax {
            if !scan.isPastVersions, let version = try version(at: scan) {
                guard try queueIfDue(version, for: queue, isResync: scan.isResync) else { break }
                (scan.key, scan.nextSequence) = (version.key, version.sequence &+ 1)
            } else if let isQueued = try scanDeletion(at: &scan, for: queue) {
                scan.isPastVersions = true
                guard isQueued else { break }
            } else {
                range.queues.finishScan(of: queue)
                if scan.isResync { try range.updateResyncing(of: bucket) }
                return count
            }
            count += 1
        }
        scan.examined += UInt64(count)
        queue.state.progress.scan = scan
        range.writer.consumers.markChanged(queue)
        if count > 0 { range.queues.raiseRevision(queue) }
        return count
    }

    private func version(at scan: ProtoReplicationScan) throws(SQLiteError) -> StoredVersion? {
        if let version = try table.oldest(bucket, scan.key, from: scan.nextSequence) {
            return version
        }
        guard let key = try table.key(bucket, after: scan.key) else { return nil }
        return try table.oldest(bucket, key, from: 0)
    }

    /// - Returns: `false` if the queue is full.
    private func queueIfDue(
        _ version: StoredVersion, for queue: ConsumerQueue, isResync: Bool
    ) throws(SQLiteError) -> Bool {
        guard try isDue(version, for: queue, isResync: isResync) else {
            try skipUnselected(version, for: queue, isResync: isResync)
            return true
        }
        var record = record(version.creation, of: version)
        record.rule = try rule(of: queue, for: version.creation, version)?.id ?? ""
        (record.isScanned, record.isResync) = (true, isResync)
        guard let sequence = try range.queues.append(record, to: queue) else { return false }
        var head = try decode(ProtoObjectHead.self, version.head)
        let restored: UInt32 = restoredEdits(of: version, for: queue)
        if isResync { head.replication[queue.spec.id]?.noteResync(restored: restored) }
        try markPending(&head, for: queue, sequence: sequence)
        try updateRow(version, head: head, modified: version.modifiedMs)
        return true
    }

    /// The edits that date from before a restore, as bits. None in an operator's resync, which
    /// makes the replica equal.
    private func restoredEdits(of version: StoredVersion, for queue: ConsumerQueue) -> UInt32 {
        guard settings.restoredMs != 0, queue.state.progress.scan.isRecheck else { return 0 }
        return version.state.replication.edits(until: settings.restoredMs)
    }

    private func isDue(
        _ version: StoredVersion, for queue: ConsumerQueue, isResync: Bool
    ) throws(SQLiteError) -> Bool {
        let all = version.state.replication
        let state = all[queue.spec.id]
        // The version's record was lost when an earlier consumer with this id was removed.
        let lacksRecord = state.map { $0.status != .completed && $0.sequence < queue.state.created }
        if lacksRecord == true, replicationTables == nil { return true }
        guard isResync || (lacksRecord ?? !all.isReplica),
            let rule = try rule(of: queue, for: version.creation, version)
        else { return false }
        return (isResync && !queue.state.progress.scan.isRecheck)
            || rule.expects(all, at: queue.spec.id)
    }

    /// Marks a version that no current rule selects as skipped, so that it waits for a rule that
    /// does.
    private func skipUnselected(
        _ version: StoredVersion, for queue: ConsumerQueue, isResync: Bool
    ) throws(SQLiteError) {
        guard replicationTables != nil, var state = version.state.replication[queue.spec.id],
            state.status == .completed ? isResync : state.sequence < queue.state.created
        else { return }
        range.queues.noteSkipped(in: queue)
        guard state.status != .skipped || (isResync && state.isStored) else { return }
        if isResync {
            state.noteResync(restored: restoredEdits(of: version, for: queue))
            state.isStored = false
        }
        (state.status, state.sequence) = (.skipped, 0)
        var head = try decode(ProtoObjectHead.self, version.head)
        head.replication[queue.spec.id] = state
        try updateRow(version, head: head, modified: version.modifiedMs)
    }
}

extension StoredVersion {
    fileprivate var creation: ProtoChangeKind { isMarker ? .deleteMarker : .put }
}

extension ProtoDestinationState {
    fileprivate var isOutstanding: Bool { status != .completed && status != .skipped }
}

extension ChangeQueues {
    /// A scan that is in progress finishes first, so that repeated requests cannot starve its end.
    func requestScan(of queue: ConsumerQueue) {
        if queue.state.progress.hasScan {
            if queue.state.progress.scan.hasBegun { queue.state.progress.scan.repeats = true }
        } else {
            queue.state.progress.scan.startedMs = range.time
        }
        raiseRevision(queue)
    }

    func scanAfterOverflow(_ queue: ConsumerQueue, at key: Data) {
        let hasScan = queue.state.progress.hasScan
        let scan = queue.state.progress.scan
        let isAhead = !scan.isPastVersions && scan.key.lexicographicallyPrecedes(key)
        let isCovered = hasScan && (scan.repeats || isAhead)
        if !isCovered { requestScan(of: queue) } else if !scan.isOverflow { raiseRevision(queue) }
        queue.state.progress.scan.isOverflow = true
    }

    fileprivate func finishScan(of queue: ConsumerQueue) {
        let scan = queue.state.progress.scan
        if scan.isResync { queue.state.progress.resyncedMs = range.time }
        queue.state.progress.clearScan()
        if scan.repeats {
            queue.state.progress.scan.startedMs = scan.startedMs
            queue.state.progress.scan.isOverflow = scan.isOverflow
        }
        raiseRevision(queue)
    }
}
