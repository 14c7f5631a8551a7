import Core
import Foundation
import Messages
import SQLite

/// Dates a bucket's new versions, and moves its removed ones into the undo history.
extension BucketChange {
    /// A serialized head with the time of this command as its `committed_us`.
    func dated(_ stored: [UInt8]) -> [UInt8] {
        guard range.historyTime > 0 else { return stored }
        var time = ProtoWriter(capacity: 12)
        time.number(18, UInt64(range.historyTime))
        // Serialized messages merge by concatenation, and the last value of a field counts.
        return stored + time.bytes
    }

    /// Adds a row for a version that is being removed, unless the bucket's window is off. Call it
    /// before the version's tags are deleted.
    ///
    /// - Parameter cause: `unknown` for a removal that no client and no lifecycle rule has made.
    /// - Returns: The new row. If it holds the body, the caller must leave that in place.
    mutating func keep(
        _ old: StoredVersion, as cause: ProtoRemovalCause, body: RemovedVersion.Body
    ) throws(SQLiteError) -> RemovedVersion? {
        guard range.historyTime > 0, cause != .unknown else { return nil }
        let state = try HistoryState(in: range.writer)
        var history: ProtoHistory = try loadHistory()
        guard state.window(of: history) > 0 else { return nil }
        let number: Int64 = range.writer.registers.next(.lastRow)
        let removed = RemovedVersion(
            version: old, number: number, committedAt: state.commitTime(of: old, in: history),
            removedAt: range.historyTime, cause: range.isUndo ? .rewound : cause, body: body,
            content: body == .moved && old.state.content == 0 ? number : old.state.content,
            tags: old.state.tagCount > 0 ? encode(try table.tags(of: old)) : [])
        try range.histories.save(removed, of: history.id)
        removed.count(1, in: &history)
        if history.oldestUs == 0 { history.oldestUs = removed.removedAt }
        changedHistory = history
        return removed
    }

    /// Takes the body from a row of the history. The row stays, because earlier instants need it.
    ///
    /// - Returns: The `content` that the body's new version must have.
    mutating func takeBody(of removed: RemovedVersion) throws(SQLiteError) -> Int64 {
        var history: ProtoHistory = try loadHistory()
        var stub: RemovedVersion = removed
        stub.body = .moved
        if stub.content == 0 { stub.content = stub.number }
        try range.replace(removed, by: stub, in: &history)
        changedHistory = history
        return stub.content
    }

    func loadHistory() throws(SQLiteError) -> ProtoHistory {
        if let changedHistory { return changedHistory }
        return try range.histories.history(of: bucket)
    }
}

extension RangeChange {
    var histories: HistoryTables { HistoryTables(connection: connection) }

    /// Replaces a row with one that has no body, or deletes it. The caller disposes of the chunks.
    func replace(
        _ removed: RemovedVersion, by stub: RemovedVersion?, in history: inout ProtoHistory
    ) throws(SQLiteError) {
        removed.count(-1, in: &history)
        try removeDamage(of: removed.address(in: history))
        if let row = removed.version.bodyRow {
            try connection.statement("DELETE FROM bodies WHERE row = ?1").bind(1, row).run()
        }
        guard let stub else { return try histories.delete(removed.number, of: history.id) }
        try histories.save(stub, of: history.id)
        stub.count(1, in: &history)
    }

    /// Marks the bucket's history as incomplete until now, because objects have arrived that were
    /// readable elsewhere before: from a migration, or from a backup.
    func restartHistory(of bucket: UInt64) throws(SQLiteError) {
        guard historyTime > 0 else { return }
        var history: ProtoHistory = try histories.history(of: bucket)
        history.completeUs = historyTime
        try histories.save(history)
    }
}
