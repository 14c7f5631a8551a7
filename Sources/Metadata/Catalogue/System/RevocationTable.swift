import Core
import SQLite

/// Deleted access keys and IAM entities that the change feeds no longer report, or that a restored
/// backup had. Provisioning does not create them again. Since feature version 5.
struct RevocationTable {
    enum Kind: Int64 {
        case accessKey = 1
        case entity = 2
    }

    static let schema: String = """
        CREATE TABLE revocations (
            row INTEGER PRIMARY KEY, kind INTEGER NOT NULL, id TEXT NOT NULL, UNIQUE (kind, id)
        )
        """

    let connection: SQLiteConnection

    /// Drops the oldest beyond ``CatalogueLimits/revocationsMax``.
    func add(_ kind: Kind, _ id: String) throws(SQLiteError) {
        let row: Int64 = (try connection.integer("SELECT max(row) FROM revocations") ?? 0) + 1
        try connection.statement("INSERT OR IGNORE INTO revocations VALUES (?1, ?2, ?3)")
            .bind(1, row).bind(2, kind.rawValue).bind(3, id).run()
        try connection.statement("DELETE FROM revocations WHERE row <= ?1")
            .bind(1, row - CatalogueLimits.revocationsMax).run()
    }

    /// The first id at or after `start`.
    func first(_ kind: Kind, from start: String) throws(SQLiteError) -> String? {
        let row = try connection.statement(
            "SELECT id FROM revocations WHERE kind = ?1 AND id >= ?2 ORDER BY id LIMIT 1")
        row.bind(1, kind.rawValue).bind(2, start)
        defer { row.reset() }
        return try row.step() ? row.text(0) : nil
    }

    /// The oldest first.
    func all(_ kind: Kind) throws(SQLiteError) -> [String] {
        let rows = try connection.statement(
            "SELECT id FROM revocations WHERE kind = ?1 ORDER BY row")
        rows.bind(1, kind.rawValue)
        defer { rows.reset() }
        var ids: [String] = []
        while try rows.step() { ids.append(rows.text(0)) }
        return ids
    }
}

extension RevocationTable {
    /// - Returns: `nil` before feature version 5.
    static func open(on connection: SQLiteConnection) throws(SQLiteError) -> RevocationTable? {
        try Registers.read(.featureVersion, on: connection) >= FeatureVersion.integrity
            ? RevocationTable(connection: connection) : nil
    }
}

extension SystemChange {
    /// `nil` before feature version 5.
    var revocations: RevocationTable? {
        writer.featureVersion >= FeatureVersion.integrity
            ? RevocationTable(connection: connection) : nil
    }
}
