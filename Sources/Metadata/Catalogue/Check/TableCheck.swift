import Messages
import SQLite

/// Reads every row of a store: keys must ascend, and a range's tables must agree with each other
/// (``ReferenceCheck``). A finding is thrown as damage.
struct TableCheck {
    private let connection: SQLiteConnection

    init(_ connection: SQLiteConnection) { self.connection = connection }

    /// - Parameter keepsSnapshot: Whether the read transaction may continue. If not, the check
    ///   starts again with look-ups, which hold across transactions, and compares no totals.
    func run(keepsSnapshot: () throws -> Bool = { true }, afterStep: () -> Void = {}) throws {
        _ = try connection.tableNames()
        try connection.readingAhead {
            // Without checksums, only a look-up shows that an interior page leads to its rows.
            if connection.hasChecksums, try run(by: .sums, keepsSnapshot, afterStep) { return }
            _ = try run(by: .lookUps, keepsSnapshot, afterStep)
        }
    }

    /// - Returns: `false` if the check by sums lost its snapshot, and must be repeated with
    ///   look-ups.
    private func run(
        by method: ReferenceCheck.Method, _ keepsSnapshot: () throws -> Bool,
        _ afterStep: () -> Void
    ) throws -> Bool {
        try connection.execute("BEGIN")
        let tables: [String] = try connection.tableNames()
        var references = ReferenceCheck(connection, by: method)
        let isRange: Bool = tables.contains("named")
        var isOneSnapshot: Bool = true
        for table in tables {
            let key: [String] = try SpanDigest(connection: connection).primaryKey(of: table)
            let known: ReferenceCheck.Table? = isRange ? .init(rawValue: table) : nil
            let columns: String = known.map(references.columns) ?? "0"
            var rows: SQLiteStatement = try select(columns, from: table, by: key, after: [])
            let keyColumns: Range<Int32> = rows.columnCount - Int32(key.count)..<rows.columnCount
            var (order, count): (KeyOrder, Int) = (KeyOrder(of: rows, count: key.count), 0)
            while try rows.step() {
                guard order.advance(to: rows) else {
                    throw SQLiteError.damage("the keys of the table \(table) are out of order")
                }
                if let known { try references.add(rows, of: known) }
                count += 1
                guard count.isMultiple(of: SQLiteStore.rowsPerCheckStep) else { continue }
                if try keepsSnapshot() {
                    afterStep()
                    continue
                }
                isOneSnapshot = false
                let last: [ProtoKeyColumn] = keyColumns.map(rows.keyColumn)
                connection.resetStatements()
                try connection.execute("COMMIT")
                afterStep()
                if method == .sums, isRange { return false }
                try connection.execute("BEGIN")
                rows = try select(columns, from: table, by: key, after: last)
            }
            if let known { references.rowCounts[known] = Int64(count) }
        }
        if isOneSnapshot, isRange { try references.checkTotals() }
        try connection.execute("COMMIT")
        return true
    }

    private func select(
        _ columns: String, from table: String, by key: [String], after last: [ProtoKeyColumn]
    ) throws -> SQLiteStatement {
        let names = key.joined(separator: ", ")
        let slots = last.map { _ in "?" }
        let rows = try connection.prepare(
            """
            SELECT \(columns), \(names) FROM \(SpanDigest.quoted(table))
            \(last.isEmpty ? "" : "WHERE (\(names)) > (\(slots.joined(separator: ", ")))")
            ORDER BY \(names)
            """)
        for (slot, value) in last.enumerated() { rows.bind(Int32(slot + 1), value) }
        return rows
    }
}

extension SQLiteConnection {
    func tableNames() throws -> [String] {
        try prepare(
            "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB 'sqlite_*'"
        ).rows { $0.text(0) }
    }
}
