import Core
import Foundation
import Messages
import SQLite

/// The tables that migrations add to a range. The first BeginImport creates them, or the first
/// replica that needs an alias.
struct ImportTables {
    let connection: SQLiteConnection

    static let schema = [
        // The position of each imported version with an id. A row lasts as long as its version.
        """
        CREATE TABLE version_aliases (
            bucket INTEGER NOT NULL, key BLOB NOT NULL, id BLOB NOT NULL, position INTEGER NOT NULL,
            PRIMARY KEY (bucket, key, id)
        ) WITHOUT ROWID
        """,
        // The other two last until a migration finishes. scope: the widest of the key's changes.
        """
        CREATE TABLE changed_keys (
            bucket INTEGER NOT NULL, key BLOB NOT NULL, scope INTEGER NOT NULL,
            PRIMARY KEY (bucket, key)
        ) WITHOUT ROWID
        """,
        """
        CREATE TABLE overrides (
            bucket INTEGER NOT NULL, key BLOB NOT NULL, id BLOB NOT NULL,
            PRIMARY KEY (bucket, key, id)
        ) WITHOUT ROWID
        """,
    ]

    /// Which of the source's versions of a key a client's change overrides.
    enum Scope {
        case nothing
        case version(Data)
        case all

        var column: Int64 {
            switch self {
            case .nothing: 0
            case .version: 1
            case .all: 2
            }
        }
    }

    func exist() throws(SQLiteError) -> Bool {
        try firstInteger(
            connection.statement("SELECT 1 FROM sqlite_schema WHERE name = 'version_aliases'"))
            != nil
    }

    func create() throws(SQLiteError) {
        guard try !exist() else { return }
        for statement in Self.schema { try connection.execute(statement) }
    }

    // MARK: Aliases

    func position(_ bucket: UInt64, _ key: Data, id: Data) throws(SQLiteError) -> Int64? {
        guard try exist() else { return nil }
        return try firstInteger(
            statement(
                "SELECT position FROM version_aliases WHERE bucket = ?1 AND key = ?2 AND id = ?3",
                bucket, key
            ).bind(3, id))
    }

    func setAlias(_ bucket: UInt64, _ key: Data, id: Data, position: Int64) throws(SQLiteError) {
        guard !id.isEmpty else { return }
        try statement("INSERT OR REPLACE INTO version_aliases VALUES (?1, ?2, ?3, ?4)", bucket, key)
            .bind(3, id).bind(4, position).run()
    }

    func removeAlias(of version: StoredVersion) throws(SQLiteError) {
        guard version.isImported, !version.id.isEmpty, try exist() else { return }
        try statement(
            "DELETE FROM version_aliases WHERE bucket = ?1 AND key = ?2 AND id = ?3",
            version.bucket, version.key
        ).bind(3, version.id).run()
    }

    // MARK: Local changes

    func record(_ bucket: UInt64, _ key: Data, overriding scope: Scope) throws(SQLiteError) {
        try statement(
            """
            INSERT INTO changed_keys VALUES (?1, ?2, ?3)
            ON CONFLICT (bucket, key) DO UPDATE SET scope = max(scope, ?3)
            """, bucket, key
        ).bind(3, scope.column).run()
        guard case .version(let id) = scope else { return }
        try statement("INSERT OR IGNORE INTO overrides VALUES (?1, ?2, ?3)", bucket, key)
            .bind(3, id).run()
    }

    func isOverridden(_ bucket: UInt64, _ key: Data, id: Data) throws(SQLiteError) -> Bool {
        try firstInteger(
            statement(
                """
                SELECT 1 FROM changed_keys
                WHERE bucket = ?1 AND key = ?2 AND (scope = ?4 OR EXISTS (
                    SELECT 1 FROM overrides WHERE bucket = ?1 AND key = ?2 AND id = ?3
                ))
                """, bucket, key
            ).bind(3, id).bind(4, Scope.all.column)) != nil
    }

    func hasChanges(_ bucket: UInt64) throws(SQLiteError) -> Bool {
        guard try exist() else { return false }
        return try firstInteger(
            connection.statement("SELECT 1 FROM changed_keys WHERE bucket = ?1 LIMIT 1")
                .bind(1, RangeSchema.column(bucket))) != nil
    }

    /// Overrides go first, so that ``hasChanges(_:)`` holds until nothing is left.
    ///
    /// - Returns: The number of rows dropped.
    func dropChanges(_ bucket: UInt64, limit: Int) throws(SQLiteError) -> Int {
        guard try exist() else { return 0 }
        let deletions: [StaticString] = [
            """
            DELETE FROM overrides WHERE (bucket, key, id) IN (
                SELECT bucket, key, id FROM overrides WHERE bucket = ?1 ORDER BY key, id LIMIT ?2
            )
            """,
            """
            DELETE FROM changed_keys WHERE bucket = ?1 AND key IN (
                SELECT key FROM changed_keys WHERE bucket = ?1 ORDER BY key LIMIT ?2
            )
            """,
        ]
        var count = 0
        for sql in deletions {
            try connection.statement(sql).bind(1, RangeSchema.column(bucket))
                .bind(2, limit - count).run()
            count += Int(connection.changeCount)
        }
        return count
    }

    private func statement(
        _ sql: StaticString, _ bucket: UInt64, _ key: Data
    ) throws(SQLiteError) -> SQLiteStatement {
        try connection.statement(sql).bind(1, RangeSchema.column(bucket)).bind(2, key)
    }

    private func firstInteger(_ row: SQLiteStatement) throws(SQLiteError) -> Int64? {
        defer { row.reset() }
        return try row.step() ? row.integer(0) : nil
    }
}
