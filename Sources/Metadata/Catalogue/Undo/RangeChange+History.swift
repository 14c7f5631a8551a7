import Core
import Foundation
import Messages
import SQLite

/// The commands that manage the undo history: its windows, its expiry, and deleted buckets.
extension RangeChange {
    func change(_ command: ProtoChangeHistory) throws(SQLiteError) -> RangeResult {
        switch command.change {
        case .clusterWindow(let window):
            let revision = Int64(clamping: window.revision)
            guard revision >= writer.registers[.undoRevision] else { return .done }
            writer.registers[.undoRevision] = revision
            try setClusterWindow(window.windowMs)
            return .done
        case .bucketWindow(let window): return try setWindow(window, of: command.bucket)
        default: break
        }
        guard historyTime > 0 else { return .done }
        var history: ProtoHistory = try histories.history(of: command.bucket)
        switch command.change {
        case .trim(let trim): return try self.trim(history, by: trim)
        case .purge(let prefix): return try purge(history, prefix: prefix)
        case .returnAs(let id): return try bringBack(history, as: id)
        case .beginRun(let run):
            if try isFenced(command.bucket) { return RangeResult(.noSuchBucket) }
            if !run.command.isEmpty { history.unfinished = run }
            history.clearDeleted()
        case .endRun(let name):
            guard history.hasUnfinished, history.unfinished.command == name else { return .done }
            history.clearUnfinished()
        case .clusterWindow, .bucketWindow, nil: return .done
        }
        try histories.save(history)
        return .done
    }

    // MARK: Windows

    func setClusterWindow(_ milliseconds: Int64) throws(SQLiteError) {
        let former: Int64 = writer.registers[.undoWindow]
        guard milliseconds != former else { return }
        if former == 0 { writer.registers[.undoEnabledAt] = try beginHistory() }
        writer.registers[.undoWindow] = milliseconds
    }

    private func setWindow(_ window: ProtoChangeHistory.BucketWindow, of bucket: UInt64)
        throws(SQLiteError) -> RangeResult
    {
        if try isFenced(bucket) { return RangeResult(.noSuchBucket) }
        let now: Int64 = try beginHistory()
        var history: ProtoHistory = try histories.history(of: bucket)
        history.completeUs = min(now, try HistoryState(in: writer).completeSince(history))
        if window.hasWindowMs {
            history.windowMs = window.windowMs
        } else {
            history.clearWindowMs()
        }
        try histories.save(history)
        return .done
    }

    /// Creates the tables if need be.
    ///
    /// - Returns: The time of this command.
    private func beginHistory() throws(SQLiteError) -> Int64 {
        if historyTime > 0 { return historyTime }
        for statement in HistoryTables.schema { try connection.execute(statement) }
        writer.registers[.hasHistory] = 1
        return try writer.advanceHistoryClock(by: clocks)
    }

    // MARK: Dropping rows

    /// Each replica goes by its own copy of the window, and by the earlier of the two clocks.
    private func trim(_ history: ProtoHistory, by trim: ProtoTrimHistory) throws(SQLiteError)
        -> RangeResult
    {
        let state = try HistoryState(in: writer)
        let window: Int64 = HistoryClock.microseconds(state.window(of: history))
        let now: Int64 = min(
            historyTime, state.clock.time(ofWall: HistoryClock.microseconds(trim.timeMs)))
        func isExpired(_ time: Int64) -> Bool { window == 0 || time + window <= now }
        var drop = HistoryDrop(self, history, graceMilliseconds: trim.graceMs)
        while !drop.isFull, let oldest = try histories.oldest(of: history.id) {
            if isExpired(state.agingSince(oldest.removedAt)) {
                try drop.drop(oldest)
            } else if trim.hasBytesKept, trim.bytes(of: drop.history) > trim.bytesKept,
                trim.evictsRecent || drop.isPastGrace(oldest)
            {
                try drop.drop(oldest, isEviction: true)
            } else {
                break
            }
        }
        try drop.finish(forgetsBucket: isExpired(history.deleted.deletedUs))
        return RangeResult(.with { $0.deletedCount = UInt32(drop.rowCount) })
    }

    private func purge(_ history: ProtoHistory, prefix: Data) throws(SQLiteError) -> RangeResult {
        var drop = HistoryDrop(self, history)
        while !drop.isFull {
            let next: RemovedVersion? = try histories.first(
                """
                SELECT * FROM removed INDEXED BY removed_keys WHERE history = ?1 AND key >= ?2
                ORDER BY key, removed_at, number LIMIT 1
                """, history.id
            ) { $0.bind(2, prefix) }
            guard let next, next.version.key.starts(with: prefix) else { break }
            try drop.drop(next)
        }
        try drop.finish(forgetsBucket: prefix.isEmpty)
        var result = ProtoRangeResult()
        result.deletedCount = UInt32(drop.rowCount)
        result.purged.versions = history.versions - drop.history.versions
        result.purged.bytes = history.bytes - drop.history.bytes
        return RangeResult(result)
    }

    // MARK: Deleted buckets

    /// Call it before the bucket's usage and settings are removed.
    func keepDeletedBucket(_ command: ProtoFenceBucket) throws(SQLiteError) {
        guard historyTime > 0, let usage = try usageTable?.usage(of: command.bucket) else { return }
        var history: ProtoHistory = try histories.history(of: command.bucket)
        let keeps: Bool = try HistoryState(in: writer).window(of: history) > 0 && command.hasDeleted
        guard keeps || history.oldestUs > 0 else {
            return try histories.removeHistory(of: command.bucket)
        }
        var deleted: ProtoDeletedBucket = command.deleted
        deleted.deletedUs = historyTime
        deleted.settings = .with {
            $0.versioning = usage.settings.versioning
            $0.isLockEnabled = usage.settings.isLockEnabled
            if usage.settings.hasDefaultRetention {
                $0.defaultRetention = usage.settings.defaultRetention
            }
        }
        deleted.lastSequence = usage.lastSequence
        if let bytes = usage.bytesMax { deleted.bytesMax = bytes }
        if let objects = usage.objectsMax { deleted.objectsMax = objects }
        history.deleted = deleted
        history.clearUnfinished()
        try histories.save(history)
    }

    /// A bucket's fence is permanent, so it returns under a new id.
    private func bringBack(_ former: ProtoHistory, as id: UInt64) throws(SQLiteError) -> RangeResult
    {
        guard former.hasDeleted, try isFenced(former.bucket), let table = usageTable else {
            return .done
        }
        guard try !isFenced(id), try !hasContent(id) else {
            return RangeResult(.invalidCommand, "the bucket's id is taken")
        }
        let deleted: ProtoDeletedBucket = former.deleted
        var usage: BucketUsage = try table.usage(of: id)
        (usage.settings, usage.lastSequence) = (deleted.settings, deleted.lastSequence)
        usage.bytesMax = deleted.hasBytesMax ? deleted.bytesMax : nil
        usage.objectsMax = deleted.hasObjectsMax ? deleted.objectsMax : nil
        try table.save(usage)
        var history: ProtoHistory = former
        (history.bucket, history.returnedUs) = (id, historyTime)
        if former.returnedUs == 0 { history.createdMs = deleted.createdMs }
        try histories.removeHistory(of: former.bucket)
        try histories.save(history)
        return .done
    }
}
