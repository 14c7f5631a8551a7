import Core
import Foundation
import Messages
import SQLite

/// A row of `removed`: a version or delete marker that was part of its bucket from ``committedAt``
/// until just before ``removedAt``.
struct RemovedVersion {
    enum Body: Int64 {
        /// The row owns the body, with its chunks and parts.
        case held = 0
        /// A later version with the same ``content`` owns it.
        case moved = 1
        /// It could not be read any more, and was discarded.
        case lost = 2
    }

    /// Per row: its keys in the table and the index, its numbers, and SQLite's own bytes.
    private static let overheadBytes: Int = 128

    /// Its `bucket` is the history's id, and its `position` the one that it had or would have had
    /// in `versions`.
    let version: StoredVersion
    /// Reserved among the rows of the garbage queue; see ``HistoryDrop``.
    let number: Int64
    let committedAt: Int64
    let removedAt: Int64
    let cause: ProtoRemovalCause
    var body: Body
    /// Not 0: the rows and versions of the key that have this number have the same bytes.
    var content: Int64
    /// Serialized TagSet.
    let tags: [UInt8]

    var holdsObject: Bool { body == .held && !version.isMarker }

    /// Adds the row to its bucket's counters.
    ///
    /// - Parameter sign: 1, or -1 to subtract it.
    func count(_ sign: Int64, in history: inout ProtoHistory) {
        let bytes: Int = 2 * version.key.count + version.head.count + tags.count
        history.catalogueBytes += sign * Int64(Self.overheadBytes + bytes)
        guard holdsObject else { return }
        history.versions += sign
        history.bytes += sign * version.size
        if version.kind == .inline {
            history.catalogueBytes += sign * version.size
        } else {
            history.chunkBytes += sign * version.size
        }
    }

    func address(in history: ProtoHistory) -> ProtoBodyAddress {
        var address = ProtoBodyAddress(bucket: history.id, key: version.key, version: version.id)
        address.removed = number
        return address
    }
}

extension RemovedVersion {
    /// - Parameter row: All columns of `removed`.
    init(row: SQLiteStatement) throws(SQLiteError) {
        let head: [UInt8] = row.bytes(16)
        let version = StoredVersion(
            bucket: RangeSchema.bucket(row.integer(0)), key: row.data(2), position: row.integer(8),
            noncurrentMs: 1, size: row.integer(9), modifiedMs: row.integer(10), etag: row.text(11),
            kind: RangeBodyKind(rawValue: row.integer(12)) ?? .inline,
            bodyRow: row.isNull(13) ? nil : row.integer(13), head: head,
            body: row.isNull(14) ? nil : row.bytes(14),
            state: try decodeFields(ProtoHeadState.self, head))
        self.init(
            version: version, number: row.integer(1), committedAt: row.integer(3),
            removedAt: row.integer(4),
            cause: ProtoRemovalCause(rawValue: Int(row.integer(5))) ?? .unknown,
            body: Body(rawValue: row.integer(6)) ?? .lost, content: row.integer(7),
            tags: row.bytes(15))
    }
}

/// Reads and writes `histories` and `removed`. Both exist once ``HistoryState/exists``.
struct HistoryTables {
    static let schema: [String] = [
        // value: History. A bucket has a row from its first removal until its deletion expires.
        """
        CREATE TABLE histories (
            bucket INTEGER PRIMARY KEY, id INTEGER NOT NULL, value BLOB NOT NULL
        )
        """,
        // See RemovedVersion. history: History.id. state: RemovedVersion.Body. The columns from
        // `position` on, except `tags`, are as in `versions`.
        """
        CREATE TABLE removed (
            history INTEGER NOT NULL, number INTEGER NOT NULL, key BLOB NOT NULL,
            committed_at INTEGER NOT NULL, removed_at INTEGER NOT NULL, cause INTEGER NOT NULL,
            state INTEGER NOT NULL, content INTEGER NOT NULL, position INTEGER NOT NULL,
            size INTEGER NOT NULL, modified INTEGER NOT NULL, etag TEXT NOT NULL,
            kind INTEGER NOT NULL, body_row INTEGER, body BLOB, tags BLOB NOT NULL,
            head BLOB NOT NULL,
            PRIMARY KEY (history, number)
        ) WITHOUT ROWID
        """,
        "CREATE INDEX removed_keys ON removed (history, key, removed_at)",
    ]

    let connection: SQLiteConnection

    // MARK: Buckets

    /// A bucket without a row has an empty history.
    func history(of bucket: UInt64) throws(SQLiteError) -> ProtoHistory {
        try firstHistory("SELECT value FROM histories WHERE bucket = ?1", bucket)
            ?? .with { ($0.bucket, $0.id) = (bucket, bucket) }
    }

    /// Also finds a bucket by the id that it had before it was deleted and returned.
    func history(withID id: UInt64) throws(SQLiteError) -> ProtoHistory {
        try firstHistory(
            """
            SELECT value FROM histories WHERE bucket = ?1
            UNION ALL SELECT value FROM histories WHERE id = ?1
            """, id) ?? .with { ($0.bucket, $0.id) = (id, id) }
    }

    /// - Parameter visit: Returns whether to continue.
    func forEachHistory(from bucket: UInt64 = 0, _ visit: (ProtoHistory) -> Bool)
        throws(SQLiteError)
    {
        let rows: SQLiteStatement = try statement(
            "SELECT value FROM histories WHERE bucket >= ?1 ORDER BY bucket", bucket)
        defer { rows.reset() }
        while try rows.step(), visit(try decode(ProtoHistory.self, rows.bytes(0))) {}
    }

    func save(_ history: ProtoHistory) throws(SQLiteError) {
        try statement(
            "INSERT OR REPLACE INTO histories (bucket, id, value) VALUES (?1, ?2, ?3)",
            history.bucket
        ).bind(2, RangeSchema.column(history.id)).bind(3, encode(history)).run()
    }

    func removeHistory(of bucket: UInt64) throws(SQLiteError) {
        try statement("DELETE FROM histories WHERE bucket = ?1", bucket).run()
    }

    private func firstHistory(_ sql: StaticString, _ id: UInt64) throws(SQLiteError)
        -> ProtoHistory?
    {
        let row: SQLiteStatement = try statement(sql, id)
        defer { row.reset() }
        return try row.step() ? try decode(ProtoHistory.self, row.bytes(0)) : nil
    }

    // MARK: Rows

    /// - Parameter sql: Selects all columns of `removed`, and has the history's id as `?1`.
    func first(
        _ sql: StaticString, _ id: UInt64, bind: (SQLiteStatement) -> Void = { _ in }
    ) throws(SQLiteError) -> RemovedVersion? {
        let row: SQLiteStatement = try statement(sql, id)
        bind(row)
        defer { row.reset() }
        return try row.step() ? try RemovedVersion(row: row) : nil
    }

    func row(_ number: Int64, of id: UInt64) throws(SQLiteError) -> RemovedVersion? {
        try first("SELECT * FROM removed WHERE history = ?1 AND number = ?2", id) {
            $0.bind(2, number)
        }
    }

    func oldest(of id: UInt64) throws(SQLiteError) -> RemovedVersion? {
        try first("SELECT * FROM removed WHERE history = ?1 ORDER BY number LIMIT 1", id)
    }

    /// The key's newest row before another one, or of all.
    func newest(
        _ key: Data, of id: UInt64, before later: (removedAt: Int64, number: Int64)? = nil
    ) throws(SQLiteError) -> RemovedVersion? {
        try first(
            """
            SELECT * FROM removed INDEXED BY removed_keys
            WHERE history = ?1 AND key = ?2 AND (removed_at, number) < (?3, ?4)
            ORDER BY removed_at DESC, number DESC LIMIT 1
            """, id
        ) { $0.bind(2, key).bind(3, later?.removedAt ?? .max).bind(4, later?.number ?? .max) }
    }

    /// Inserts or replaces a row.
    func save(_ removed: RemovedVersion, of id: UInt64) throws(SQLiteError) {
        let version: StoredVersion = removed.version
        let row: SQLiteStatement = try statement(
            """
            INSERT OR REPLACE INTO removed (
                history, number, key, position, removed_at, size, modified, etag, kind, body_row,
                head, body, committed_at, cause, state, content, tags
            ) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, ?17)
            """, id)
        row.bind(2, removed.number).bind(3, version.key).bind(4, version.sortPosition)
            .bind(5, removed.removedAt).bind(6, version.size).bind(7, version.modifiedMs)
            .bind(8, version.etag).bind(9, version.kind.rawValue).bindNull(10)
            .bind(11, version.head).bindNull(12).bind(13, removed.committedAt)
            .bind(14, removed.cause.rawValue).bind(15, removed.body.rawValue)
            .bind(16, removed.content).bind(17, removed.tags)
        if removed.body == .held {
            if let number = version.bodyRow { row.bind(10, number) }
            if let body = version.body { row.bind(12, body) }
        }
        try row.run()
    }

    func delete(_ number: Int64, of id: UInt64) throws(SQLiteError) {
        try statement("DELETE FROM removed WHERE history = ?1 AND number = ?2", id)
            .bind(2, number).run()
    }

    private func statement(_ sql: StaticString, _ id: UInt64) throws(SQLiteError)
        -> SQLiteStatement
    {
        try connection.statement(sql).bind(1, RangeSchema.column(id))
    }
}
