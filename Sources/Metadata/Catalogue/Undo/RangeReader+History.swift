import Core
import Foundation
import Messages
import SQLite

/// Queries about the undo history.
extension RangeReader {
    func history(of id: UInt64) throws(SQLiteError) -> [UInt8] {
        let history: ProtoHistory = try BucketHistory(self, id: id).reported
        return Self.bytes { $0.history = history }
    }

    func plan(_ query: ProtoPlanUndo) throws(SQLiteError) -> [UInt8] {
        guard query.keys.count <= CatalogueLimits.entriesPerResponseMax else {
            return Self.failure(.invalidCommand, "at most 1,000 keys")
        }
        let bucket = try BucketHistory(self, id: query.bucket)
        let plan: ProtoUndoPlan = try UndoPlanner(bucket, query).page()
        return Self.bytes { $0.undoPlan = plan }
    }

    func histories(_ query: ProtoListHistories) throws(SQLiteError) -> [UInt8] {
        let state = try HistoryState(on: connection)
        var histories: [ProtoHistory] = []
        var list = ProtoHistoryList()
        list.windowMs = state.windowMs
        var rowsLeft: Int = 10 * CatalogueLimits.entriesPerResponseMax
        try forEachHistory(state, from: query.from) { history in
            rowsLeft -= 1
            guard rowsLeft >= 0, histories.count < CatalogueLimits.entriesPerResponseMax else {
                list.next = history.bucket
                return false
            }
            if history.hasDeleted || !query.onlyDeleted,
                ["", history.deleted.name].contains(query.deletedName)
            {
                var listed: ProtoHistory = history
                // Only the return of a bucket needs its largest document, and asks by name.
                if query.deletedName.isEmpty, listed.hasDeleted {
                    listed.deleted.encryption = Data()
                }
                histories.append(listed)
            }
            return true
        }
        list.histories = histories
        return Self.bytes { $0.histories = list }
    }

    func historyTotals() throws(SQLiteError) -> [UInt8] {
        let state = try HistoryState(on: connection)
        var totals = ProtoHistoryTotals()
        totals.clockUs = state.clock.wall(state.clock.latest)
        if state.windowMs > 0 { totals.completeUs = state.reported(ProtoHistory()).completeUs }
        try forEachHistory(state, from: 0) { history in
            totals.versions += history.versions
            totals.bytes += history.bytes
            totals.chunkBytes += history.chunkBytes
            if history.evictedUs + history.effectiveWindowMs * 1000 > totals.clockUs {
                totals.evictedUs = max(totals.evictedUs, history.evictedUs)
            }
            if history.effectiveWindowMs > 0 {
                totals.completeUs = max(totals.completeUs, history.completeUs)
            }
            if history.hasUnfinished, totals.unfinished.count < CatalogueLimits.undoRunsListedMax {
                totals.unfinished.append(history.unfinished)
            }
            return true
        }
        return Self.bytes { $0.historyTotals = totals }
    }

    private func forEachHistory(
        _ state: HistoryState, from bucket: UInt64, _ visit: (ProtoHistory) -> Bool
    ) throws(SQLiteError) {
        guard state.exists else { return }
        try HistoryTables(connection: connection).forEachHistory(from: bucket) {
            visit(state.reported($0))
        }
    }

    // MARK: Listing

    func removed(_ query: ProtoListRemoved) throws(SQLiteError) -> [UInt8] {
        let bucket = try BucketHistory(self, id: query.bucket)
        let since: Int64 = bucket.state.clock.time(ofWall: query.sinceUs)
        var entries: [ProtoRemovedEntry] = []
        var cursor: ProtoRemovedCursor = query.from
        var rowsLeft: Int = CatalogueLimits.undoKeysPerPageMax
        while let key = try bucket.key(from: cursor.key, prefix: query.prefix, withObjects: false) {
            if key != cursor.key { cursor = .with { $0.key = key } }
            let timeline = try KeyTimeline(bucket, key: key)
            if cursor.beforeUs == 0 {
                if let hidden = try Self.hidden(in: timeline, since: since) {
                    entries.append(hidden)
                }
                (cursor.beforeUs, cursor.before) = (.max, .max)
            }
            while rowsLeft > 0, bucket.state.exists,
                let row = try bucket.tables.newest(
                    key, of: bucket.history.id, before: (cursor.beforeUs, cursor.before)),
                row.removedAt >= since
            {
                (cursor.beforeUs, cursor.before) = (row.removedAt, row.number)
                rowsLeft -= 1
                // An object that has been restored is not removed any more.
                if row.version.isMarker || row.body == .moved && row.cause != .metadataReplaced {
                    continue
                }
                var entry = Self.entry(row.version, row.cause, at: row.removedAt, in: timeline)
                entry.isLost = try bucket.isUnreadable(row)
                entries.append(entry)
            }
            guard rowsLeft > 0 else {
                return Self.bytes { ($0.removed.entries, $0.removed.next) = (entries, cursor) }
            }
            rowsLeft -= 1
            cursor = .with { $0.key = key + [0] }
        }
        return Self.bytes { $0.removed.entries = entries }
    }

    /// The object that delete markers have hidden since a time.
    private static func hidden(in key: KeyTimeline, since: Int64) throws(SQLiteError)
        -> ProtoRemovedEntry?
    {
        guard key.current?.isMarker == true else { return nil }
        var hiddenAt: Int64 = 0
        let object: KeyTimeline.Entry? = try key.newestVersion {
            if $0.version.isMarker { hiddenAt = key.deletionTime(of: $0) }
            return !$0.version.isMarker
        }
        guard let object, hiddenAt >= since else { return nil }
        return entry(object.version, .deleteMarker, at: hiddenAt, in: key)
    }

    private static func entry(
        _ version: StoredVersion, _ cause: ProtoRemovalCause, at time: Int64, in key: KeyTimeline
    ) -> ProtoRemovedEntry {
        var entry = ProtoRemovedEntry()
        (entry.key, entry.version, entry.cause) = (version.key, version.id, cause)
        (entry.size, entry.modifiedMs) = (UInt64(clamping: version.size), version.modifiedMs)
        entry.removedUs = key.bucket.state.clock.wall(time)
        entry.isMissing = key.currentObject == nil
        return entry
    }
}
