import Messages
import SQLite

/// The state of each bucket that a restore has created. The first one creates the table.
///
/// A row outlasts its restore, so that a late command cannot begin it again.
struct RestoreTable {
    static let schema = "CREATE TABLE restores (bucket INTEGER PRIMARY KEY, value BLOB NOT NULL)"

    let connection: SQLiteConnection

    func state(of bucket: UInt64) throws(SQLiteError) -> ProtoRestoreState? {
        guard try exists() else { return nil }
        let row = try connection.statement("SELECT value FROM restores WHERE bucket = ?1")
        row.bind(1, RangeSchema.column(bucket))
        defer { row.reset() }
        return try row.step() ? try decode(ProtoRestoreState.self, row.bytes(0)) : nil
    }

    func isUnfinished(_ bucket: UInt64) throws(SQLiteError) -> Bool {
        try state(of: bucket).map { $0.phase != .finished } ?? false
    }

    func save(_ state: ProtoRestoreState, of bucket: UInt64) throws(SQLiteError) {
        if try !exists() {
            try connection.execute(
                Self.schema)
        }
        try connection.statement("INSERT OR REPLACE INTO restores VALUES (?1, ?2)")
            .bind(1, RangeSchema.column(bucket)).bind(2, encode(state)).run()
    }

    private func exists() throws(SQLiteError) -> Bool {
        let row = try connection.statement("SELECT 1 FROM sqlite_schema WHERE name = 'restores'")
        defer { row.reset() }
        return try row.step()
    }
}
