import Core
import Messages
import SQLite
import SwiftProtobuf

/// The running or last migration. The tables are created with the first one.
struct MigrationTables {
    static let schema = [
        // Row 1: Migration. Row 2: the rest of MigrationState, which changes every second.
        "CREATE TABLE migration (row INTEGER PRIMARY KEY, value BLOB NOT NULL)",
        "CREATE TABLE migration_buckets (name TEXT PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID",
        """
        CREATE TABLE migration_settings (name TEXT PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID
        """,
        """
        CREATE TABLE migration_failures (
            row INTEGER PRIMARY KEY, bucket TEXT NOT NULL, key BLOB NOT NULL,
            version TEXT NOT NULL, pass INTEGER NOT NULL, value BLOB NOT NULL,
            UNIQUE (bucket, key, version)
        )
        """,
    ]

    let connection: SQLiteConnection

    /// - Parameter revision: The register of the migration's last change.
    init?(_ connection: SQLiteConnection, revision: Int64) {
        guard revision != 0 else { return nil }
        self.connection = connection
    }

    // MARK: Reads

    func state() throws(SQLiteError) -> ProtoMigrationState {
        var state: ProtoMigrationState = try first(
            connection.statement("SELECT value FROM migration WHERE row = 2"))
        state.migration = try first(
            connection.statement("SELECT value FROM migration WHERE row = 1"))
        return state
    }

    func hasBucket(_ name: String) throws(SQLiteError) -> Bool {
        let row = try connection.statement("SELECT 1 FROM migration_buckets WHERE name = ?1")
        row.bind(1, name)
        defer { row.reset() }
        return try row.step()
    }

    func settings(of name: String) throws(SQLiteError) -> ProtoMigrationSettings {
        try first(
            connection.statement("SELECT value FROM migration_settings WHERE name = ?1")
                .bind(1, name))
    }

    func buckets(after name: String) throws(SQLiteError) -> ProtoMigrationBucketList {
        let rows = try connection.statement(
            "SELECT name, value FROM migration_buckets WHERE name > ?1 ORDER BY name")
        rows.bind(1, name)
        defer { rows.reset() }
        var list = ProtoMigrationBucketList()
        var bytes = 0
        while try rows.step() {
            list.isTruncated = bytes >= MigrationRecordLimits.recordBytesMax
            if list.isTruncated { break }
            let value = rows.bytes(1)
            list.buckets.append(try decode(ProtoMigrationBucket.self, value))
            var settings = try settings(of: rows.text(0))
            settings.applied.removeAll()
            if !settings.omissions.isEmpty { list.settings.append(settings) }
            bytes += value.count + encode(settings).count
        }
        return list
    }

    func failures(after row: UInt64) throws(SQLiteError) -> ProtoMigrationFailureList {
        let rows = try connection.statement(
            "SELECT row, value FROM migration_failures WHERE row > ?1 ORDER BY row")
        rows.bind(1, Int64(clamping: row))
        defer { rows.reset() }
        var list = ProtoMigrationFailureList()
        while list.next == 0, try rows.step() {
            list.failures.append(try decode(ProtoMigrationFailure.self, rows.bytes(1)))
            if list.failures.count == MigrationRecordLimits.rowsMax {
                list.next = try rows.unsigned(0)
            }
        }
        return list
    }

    /// An empty message if there is no row.
    private func first<Value: Message>(_ row: SQLiteStatement) throws(SQLiteError) -> Value {
        defer { row.reset() }
        return try row.step() ? try decode(Value.self, row.bytes(0)) : Value()
    }

    // MARK: Writes

    func clear() throws(SQLiteError) {
        try connection.statement("DELETE FROM migration_buckets").run()
        try connection.statement("DELETE FROM migration_settings").run()
        try connection.statement("DELETE FROM migration_failures").run()
    }

    func write(_ migration: ProtoMigration) throws(SQLiteError) {
        try connection.statement("INSERT OR REPLACE INTO migration (row, value) VALUES (1, ?1)")
            .bind(1, encode(migration)).run()
    }

    /// All but `state.migration`.
    func write(_ state: ProtoMigrationState) throws(SQLiteError) {
        var state = state
        state.clearMigration()
        try connection.statement("INSERT OR REPLACE INTO migration (row, value) VALUES (2, ?1)")
            .bind(1, encode(state)).run()
    }

    func write(_ bucket: ProtoMigrationBucket) throws(SQLiteError) {
        try connection.statement(
            "INSERT OR REPLACE INTO migration_buckets (name, value) VALUES (?1, ?2)"
        ).bind(1, bucket.name).bind(2, encode(bucket)).run()
    }

    func write(_ settings: ProtoMigrationSettings) throws(SQLiteError) {
        try connection.statement(
            "INSERT OR REPLACE INTO migration_settings (name, value) VALUES (?1, ?2)"
        ).bind(1, settings.bucket).bind(2, encode(settings)).run()
    }

    /// Updates those that are listed, and adds others until the list is full.
    func add(_ failures: [ProtoMigrationFailure]) throws(SQLiteError) {
        if failures.isEmpty { return }
        var count = try connection.integer("SELECT count(*) FROM migration_failures") ?? 0
        for failure in failures {
            let listed = try connection.statement(
                "SELECT 1 FROM migration_failures WHERE bucket = ?1 AND key = ?2 AND version = ?3")
            listed.bind(1, failure.bucket).bind(2, failure.key).bind(3, failure.version)
            let isListed = try listed.step()
            listed.reset()
            guard isListed || count < MigrationRecordLimits.failuresMax else { continue }
            if !isListed { count += 1 }
            try connection.statement(
                """
                INSERT INTO migration_failures (bucket, key, version, pass, value)
                VALUES (?1, ?2, ?3, ?4, ?5)
                ON CONFLICT (bucket, key, version) DO UPDATE SET pass = ?4, value = ?5
                """
            ).bind(1, failure.bucket).bind(2, failure.key).bind(3, failure.version)
                .bind(4, Int64(clamping: failure.pass)).bind(5, encode(failure)).run()
        }
    }

    func dropFailures(of bucket: String, before pass: UInt64) throws(SQLiteError) {
        try connection.statement("DELETE FROM migration_failures WHERE bucket = ?1 AND pass < ?2")
            .bind(1, bucket).bind(2, Int64(clamping: pass)).run()
    }

    func dropBucket(_ name: String) throws(SQLiteError) {
        try connection.statement("DELETE FROM migration_buckets WHERE name = ?1")
            .bind(1, name).run()
        try connection.statement("DELETE FROM migration_settings WHERE name = ?1")
            .bind(1, name).run()
        try dropFailures(of: name, before: .max)
    }
}
