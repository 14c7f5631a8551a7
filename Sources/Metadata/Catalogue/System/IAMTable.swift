import Core
import Messages
import SQLite

/// The IAM entities of all accounts. Each row has a revision of its own, so the table is also their
/// change feed. A deleted entity keeps a row of 0 bytes for a while.
///
/// The table is created with the first entity.
struct IAMTable {
    let connection: SQLiteConnection

    static let schema = [
        // value: IAMEntity. bytes: what it counts towards the limits.
        """
        CREATE TABLE iam (
            revision INTEGER PRIMARY KEY, id TEXT NOT NULL UNIQUE, account TEXT NOT NULL,
            bytes INTEGER NOT NULL, value BLOB NOT NULL
        )
        """,
        "CREATE INDEX iam_accounts ON iam (account, bytes)",
        "CREATE INDEX iam_deletions ON iam (revision) WHERE bytes = 0",
    ]

    func row(_ id: String) throws(SQLiteError) -> (account: String, bytes: Int64)? {
        let row = try connection.statement("SELECT account, bytes FROM iam WHERE id = ?1")
        row.bind(1, id)
        defer { row.reset() }
        return try row.step() ? (row.text(0), row.integer(1)) : nil
    }

    func totals(of account: String) throws(SQLiteError) -> (revision: Int64, bytes: Int64) {
        let row = try connection.statement(
            "SELECT max(revision), sum(bytes) FROM iam WHERE account = ?1")
        row.bind(1, account)
        defer { row.reset() }
        return try row.step() ? (row.integer(0), row.integer(1)) : (0, 0)
    }

    func ids(of account: String) throws(SQLiteError) -> [String] {
        let rows = try connection.statement(
            "SELECT id FROM iam WHERE account = ?1 AND bytes > 0 ORDER BY revision")
        rows.bind(1, account)
        defer { rows.reset() }
        var ids: [String] = []
        while try rows.step() { ids.append(rows.text(0)) }
        return ids
    }

    func pruneOldestDeletion() throws(SQLiteError) -> (revision: Int64, id: String) {
        let row = try connection.statement(
            "SELECT revision, id FROM iam WHERE bytes = 0 ORDER BY revision LIMIT 1")
        let oldest: (Int64, String) = try row.step() ? (row.integer(0), row.text(1)) : (0, "")
        row.reset()
        try connection.statement("DELETE FROM iam WHERE revision = ?1").bind(1, oldest.0).run()
        return oldest
    }

    func changes(since: UInt64) throws(SQLiteError) -> ProtoIAMChanges {
        var page = ProtoIAMChanges()
        page.timeline = UInt64(try Registers.read(.timeline, on: connection))
        page.revision = UInt64(try Registers.read(.iamRevision, on: connection))
        page.prunedRevision = UInt64(try Registers.read(.iamPrunedRevision, on: connection))
        guard since < page.revision else { return page }
        let rows = try connection.statement(
            """
            SELECT revision, id, account, bytes, value FROM iam
            WHERE revision > ?1 ORDER BY revision
            """)
        rows.bind(1, Int64(since))
        defer { rows.reset() }
        var bytes: Int64 = 0
        while page.next == 0, try rows.step() {
            if rows.integer(3) == 0 {
                page.deleted.append(.with { ($0.id, $0.account) = (rows.text(1), rows.text(2)) })
            } else {
                page.entities.append(try decode(ProtoIAMEntity.self, rows.bytes(4)))
            }
            bytes += rows.integer(3)
            if bytes >= CatalogueLimits.entityPageBytes { page.next = try rows.unsigned(0) }
        }
        return page
    }
}
