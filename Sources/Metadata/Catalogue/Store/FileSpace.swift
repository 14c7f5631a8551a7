import SQLite

/// What becomes of the space that deleted rows leave in a store's file.
package enum FileSpace: Hashable, Sendable {
    /// It stays in the file, for new rows of the same range.
    case kept
    /// It returns to the file system at the next checkpoint, and the write-ahead log is kept short.
    ///
    /// SQLite fixes `auto_vacuum` when a file is created, and snapshots inherit it. A file that was
    /// created with ``kept`` therefore never shrinks.
    case returned(writeAheadBytesMax: Int)

    /// To be called before a new file gets its first page.
    func configure(_ writer: SQLiteConnection, isNew: Bool) throws(SQLiteError) {
        if isNew, self != .kept { try writer.execute("PRAGMA auto_vacuum = FULL") }
        _ = try writer.integer("PRAGMA journal_size_limit = \(writeAheadBytes)")
    }

    /// What the write-ahead log shrinks to, and may grow by before a check ends its transaction.
    var writeAheadBytes: Int {
        if case .returned(let bytes) = self { bytes } else { CatalogueLimits.writeAheadBytesKept }
    }

    /// Whether the writer itself checkpoints a write-ahead log of this length.
    func isCheckpointDue(writeAheadPages pages: Int) -> Bool {
        // A reader may hold the log (a snapshot is being written): do not try at every commit.
        if pages > CatalogueLimits.writeAheadPagesMax { return pages % 64 == 0 }
        guard case .returned(let bytes) = self else { return false }
        return pages * StoreSchema.pageBytes > bytes
    }
}
