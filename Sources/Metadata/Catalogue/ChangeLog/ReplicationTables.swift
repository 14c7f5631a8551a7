import Core
import Foundation
import Messages
import SQLite

/// What a bucket's replication remembers beyond its queues. Since feature version 5.
struct ReplicationTables {
    static let schema = [
        // value: ReplicationHistory.
        """
        CREATE TABLE IF NOT EXISTS replication_history (
            bucket INTEGER PRIMARY KEY, value BLOB NOT NULL
        )
        """,
        // number: rises with each deletion in the bucket. value: DeletedVersion.
        """
        CREATE TABLE IF NOT EXISTS deleted_versions (
            bucket INTEGER NOT NULL, number INTEGER NOT NULL, key BLOB NOT NULL, id BLOB NOT NULL,
            value BLOB NOT NULL,
            PRIMARY KEY (bucket, number)
        ) WITHOUT ROWID
        """,
        "CREATE INDEX IF NOT EXISTS deleted_version_ids ON deleted_versions (bucket, key, id)",
    ]

    /// The deletions that one bucket keeps.
    static var deletionsMax: Int { ProcessOverrides.limit(100_000, tight: 50) }

    let connection: SQLiteConnection
    let bucket: UInt64

    func history() throws(SQLiteError) -> ProtoReplicationHistory {
        let row = try statement("SELECT value FROM replication_history WHERE bucket = ?1")
        defer { row.reset() }
        return try decode(ProtoReplicationHistory.self, try row.step() ? row.bytes(0) : [])
    }

    func write(_ history: ProtoReplicationHistory) throws(SQLiteError) {
        if history.destinations.isEmpty {
            try statement("DELETE FROM replication_history WHERE bucket = ?1").run()
        } else {
            try statement("INSERT OR REPLACE INTO replication_history VALUES (?1, ?2)")
                .bind(2, encode(history)).run()
        }
    }

    func deletion(of key: Data, id: Data) throws(SQLiteError) -> ProtoDeletedVersion? {
        let row = try statement(
            """
            SELECT value FROM deleted_versions INDEXED BY deleted_version_ids
            WHERE bucket = ?1 AND key = ?2 AND id = ?3 ORDER BY number DESC LIMIT 1
            """)
        row.bind(2, key).bind(3, id)
        defer { row.reset() }
        return try row.step() ? try decode(ProtoDeletedVersion.self, row.bytes(0)) : nil
    }

    func deletion(after number: Int64) throws(SQLiteError) -> (
        number: Int64, deleted: ProtoDeletedVersion
    )? {
        let row = try statement(
            """
            SELECT number, value FROM deleted_versions WHERE bucket = ?1 AND number > ?2
            ORDER BY number LIMIT 1
            """)
        row.bind(2, number)
        defer { row.reset() }
        guard try row.step() else { return nil }
        return (row.integer(0), try decode(ProtoDeletedVersion.self, row.bytes(1)))
    }

    /// - Returns: The oldest deletion, if it was evicted to stay within ``deletionsMax``.
    @discardableResult
    func append(_ deleted: ProtoDeletedVersion) throws(SQLiteError) -> ProtoDeletedVersion? {
        let last = try statement(
            "SELECT number FROM deleted_versions WHERE bucket = ?1 ORDER BY number DESC LIMIT 1")
        let number: Int64 = try last.step() ? last.integer(0) + 1 : 1
        last.reset()
        try write(deleted, number: number)
        guard number > Self.deletionsMax, let oldest = try deletion(after: 0) else { return nil }
        try statement("DELETE FROM deleted_versions WHERE bucket = ?1 AND number = ?2")
            .bind(2, oldest.number).run()
        return oldest.deleted
    }

    func write(_ deleted: ProtoDeletedVersion, number: Int64) throws(SQLiteError) {
        try statement("INSERT OR REPLACE INTO deleted_versions VALUES (?1, ?2, ?3, ?4, ?5)")
            .bind(2, number).bind(3, deleted.key).bind(4, deleted.version).bind(5, encode(deleted))
            .run()
    }

    func removeAll() throws(SQLiteError) {
        try write(ProtoReplicationHistory())
        try statement("DELETE FROM deleted_versions WHERE bucket = ?1").run()
    }

    private func statement(_ sql: StaticString) throws(SQLiteError) -> SQLiteStatement {
        try connection.statement(sql).bind(1, RangeSchema.column(bucket))
    }
}

extension RangeChange {
    /// `nil` before feature version 5.
    func replicationTables(of bucket: UInt64) -> ReplicationTables? {
        writer.featureVersion >= FeatureVersion.integrity
            ? ReplicationTables(connection: connection, bucket: bucket) : nil
    }
}
