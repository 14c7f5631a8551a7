import Core
import Foundation
import Messages
import SQLite

/// Reads the versions of a key from `heads`, `versions` and `tags`, each by one index search.
///
/// The current version is the row of `heads`. If there is none, it is the key's first row of
/// `versions`, which is then a delete marker.
struct VersionTable {
    let connection: SQLiteConnection
    /// `false` before feature version 3, when only `heads` exists.
    var hasVersions = true

    /// - Parameter version: `nil` for the current version, which may be a delete marker.
    func find(_ bucket: UInt64, _ key: Data, version: Data?) throws(SQLiteError) -> StoredVersion? {
        if let head = try head(bucket, key), version == nil || head.id == version { return head }
        guard hasVersions else { return nil }
        guard let version else { return try next(bucket, key, after: 0) }
        return try row(bucket, key, id: version)
    }

    /// What a plain GET sees.
    func head(_ bucket: UInt64, _ key: Data) throws(SQLiteError) -> StoredVersion? {
        try first(
            """
            SELECT 0, 0, size, modified, etag, kind, body_row, head, body, bucket, key FROM heads
            WHERE bucket = ?1 AND key = ?2 AND version = 0
            """, bucket, key)
    }

    /// The newest row of `versions` behind a position.
    func next(
        _ bucket: UInt64, _ key: Data, after position: Int64
    ) throws(SQLiteError) -> StoredVersion? {
        try first(
            """
            SELECT position, noncurrent, size, modified, etag, kind, body_row, head, body,
                    bucket, key
            FROM versions WHERE bucket = ?1 AND key = ?2 AND position > ?3
            ORDER BY position LIMIT 1
            """, bucket, key
        ) { $0.bind(3, position) }
    }

    /// The oldest version or delete marker with at least this sequence.
    func oldest(
        _ bucket: UInt64, _ key: Data, from sequence: UInt64
    ) throws(SQLiteError) -> StoredVersion? {
        let row = try first(
            """
            SELECT position, noncurrent, size, modified, etag, kind, body_row, head, body,
                    bucket, key
            FROM versions WHERE bucket = ?1 AND key = ?2 AND position <= ?3
            ORDER BY position DESC LIMIT 1
            """, bucket, key
        ) { $0.bind(3, StoredVersion.position(sequence: sequence)) }
        if let row, row.sequence >= sequence { return row }
        return try head(bucket, key).flatMap { $0.sequence >= sequence ? $0 : nil }
    }

    /// The next key that has a version or a delete marker.
    func key(_ bucket: UInt64, after key: Data) throws(SQLiteError) -> Data? {
        let row = try connection.statement(
            """
            SELECT min(key) FROM (
                SELECT min(key) AS key FROM heads WHERE bucket = ?1 AND key > ?2
                UNION ALL SELECT min(key) FROM versions WHERE bucket = ?1 AND key > ?2
            )
            """)
        row.bind(1, RangeSchema.column(bucket)).bind(2, key)
        defer { row.reset() }
        return try row.step() && !row.isNull(0) ? row.data(0) : nil
    }

    /// The row of `versions` with this id.
    func row(_ bucket: UInt64, _ key: Data, id: Data) throws(SQLiteError) -> StoredVersion? {
        if id.isEmpty {
            return try first(
                """
                SELECT position, noncurrent, size, modified, etag, kind, body_row, head, body,
                    bucket, key
                FROM versions INDEXED BY null_versions WHERE bucket = ?1 AND key = ?2 AND id = x''
                """, bucket, key)
        }
        if let row = try row(bucket, key, id: id, at: StoredVersion.position(of: id)) { return row }
        guard let position = try ImportTables(connection: connection).position(bucket, key, id: id)
        else { return nil }
        return try row(bucket, key, id: id, at: position)
    }

    private func row(
        _ bucket: UInt64, _ key: Data, id: Data, at position: Int64
    ) throws(SQLiteError) -> StoredVersion? {
        try first(
            """
            SELECT position, noncurrent, size, modified, etag, kind, body_row, head, body,
                    bucket, key
            FROM versions WHERE bucket = ?1 AND key = ?2 AND position = ?3 AND id = ?4
            """, bucket, key
        ) { $0.bind(3, position).bind(4, id) }
    }

    /// Noncurrent versions and delete markers that are newer than this one, counted up to a limit.
    func noncurrentCount(before version: StoredVersion, limit: Int) throws(SQLiteError) -> Int {
        let row = try connection.statement(
            """
            SELECT count(*) FROM (
                SELECT 1 FROM versions
                WHERE bucket = ?1 AND key = ?2 AND position < ?3 AND noncurrent > 0 LIMIT ?4
            )
            """)
        row.bind(1, RangeSchema.column(version.bucket)).bind(2, version.key)
            .bind(3, version.position).bind(4, limit)
        defer { row.reset() }
        return try row.step() ? Int(row.integer(0)) : 0
    }

    func tags(of version: StoredVersion) throws(SQLiteError) -> ProtoTagSet {
        guard version.state.tagCount > 0 else { return ProtoTagSet() }
        return try tags(version.bucket, version.key, id: version.id)
    }

    func tags(_ bucket: UInt64, _ key: Data, id: Data) throws(SQLiteError) -> ProtoTagSet {
        let row = try connection.statement(
            "SELECT value FROM tags WHERE bucket = ?1 AND key = ?2 AND id = ?3")
        row.bind(1, RangeSchema.column(bucket)).bind(2, key).bind(3, id)
        defer { row.reset() }
        return try decode(ProtoTagSet.self, try row.step() ? row.bytes(0) : [])
    }

    func body(of version: StoredVersion) throws(SQLiteError) -> ProtoBody {
        try decode(ProtoBody.self, serializedBody(of: version))
    }

    func serializedBody(of version: StoredVersion) throws(SQLiteError) -> [UInt8] {
        guard let number = version.bodyRow else { return version.body ?? [] }
        let row = try connection.statement("SELECT body FROM bodies WHERE row = ?1")
        row.bind(1, number)
        defer { row.reset() }
        return try row.step() ? row.bytes(0) : version.body ?? []
    }

    /// Whether this is still the version by which a command was authorized.
    func matches(
        _ version: StoredVersion?, _ expected: ProtoExpectedVersion
    ) throws(SQLiteError) -> Bool {
        // During a migration, a delete marker may cover a version that only the source has.
        if expected.isAbsent, expected.modifiedMs != 0, version?.isSame(as: expected) != true {
            return false
        }
        guard let version, !version.isMarker else { return expected.isAbsent }
        guard !expected.isAbsent, version.isSame(as: expected) else { return false }
        if expected.hasTags, try tags(of: version) != expected.tags { return false }
        guard expected.checksAccess else { return true }
        let head = try decode(ProtoObjectHead.self, version.head)
        return head.hasAccess == expected.hasAccess && head.access == expected.access
    }

    private func first(
        _ sql: StaticString, _ bucket: UInt64, _ key: Data,
        bind: (SQLiteStatement) -> Void = { _ in }
    ) throws(SQLiteError) -> StoredVersion? {
        let row = try connection.statement(sql)
        bind(row.bind(1, RangeSchema.column(bucket)).bind(2, key))
        defer { row.reset() }
        guard try row.step() else { return nil }
        try row.checkAddress(bucket, key, from: 9)
        return try StoredVersion(row: row, bucket: bucket, key: key, decodesState: hasVersions)
    }
}

extension SQLiteStatement {
    /// In a B-tree whose keys are out of order, a search can return another row.
    ///
    /// - Parameter column: Of the row's bucket, which its key follows.
    func checkAddress(_ bucket: UInt64, _ key: Data, from column: Int32) throws(SQLiteError) {
        guard integer(column) == RangeSchema.column(bucket),
            withBytes(column + 1, { found in key.withUnsafeBytes { $0.elementsEqual(found) } })
        else { throw .damage("a search for one key has found another") }
    }
}
