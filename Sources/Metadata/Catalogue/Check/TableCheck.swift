import Messages
import SQLite

/// Reads every row of a store: keys must ascend, and a range's tables must agree with each other
/// (``ReferenceCheck``). A finding is thrown as damage.
struct TableCheck {
    private static let rowsPerStep: Int = 1_000
    private let connection: SQLiteConnection

    init(_ connection: SQLiteConnection) { self.connection = connection }

    /// - Parameter keepsSnapshot: Whether the read transaction may continue. Once it has been
    ///   ended, totals are not compared.
    func run(keepsSnapshot: () throws -> Bool = { true }, afterStep: () -> Void = {}) throws {
        try connection.execute("BEGIN")
        let tables: [String] = try connection.tableNames()
        var references: ReferenceCheck? = tables.contains("named") ? .init(connection) : nil
        var isOneSnapshot: Bool = true
        for table in tables {
            let key: [String] = try SpanDigest(connection: connection).primaryKey(of: table)
            let columns: String = references == nil ? "0" : ReferenceCheck.columns[table] ?? "0"
            var rows: SQLiteStatement = try select(columns, from: table, by: key, after: [])
            let keyColumns: Range<Int32> = rows.columnCount - Int32(key.count)..<rows.columnCount
            var (last, count): ([ProtoKeyColumn], Int) = ([], 0)
            while try rows.step() {
                let current: [ProtoKeyColumn] = keyColumns.map(rows.keyColumn)
                guard last.lexicographicallyPrecedes(current, by: Self.precedes) else {
                    throw SQLiteError.damage("the keys of the table \(table) are out of order")
                }
                try references?.add(rows, of: table)
                (last, count) = (current, count + 1)
                guard count.isMultiple(of: Self.rowsPerStep) else { continue }
                if try keepsSnapshot() {
                    afterStep()
                    continue
                }
                isOneSnapshot = false
                connection.resetStatements()
                try connection.execute("COMMIT")
                afterStep()
                try connection.execute("BEGIN")
                rows = try select(columns, from: table, by: key, after: last)
            }
        }
        if isOneSnapshot { try references?.checkTotals() }
        try connection.execute("COMMIT")
    }

    private func select(
        _ columns: String, from table: String, by key: [String], after last: [ProtoKeyColumn]
    ) throws -> SQLiteStatement {
        let (names, slots) = (key.joined(separator: ", "), last.map { _ in "?" })
        let rows = try connection.prepare(
            """
            SELECT \(columns), \(names) FROM \(SpanDigest.quoted(table))
            \(last.isEmpty ? "" : "WHERE (\(names)) > (\(slots.joined(separator: ", ")))")
            ORDER BY \(names)
            """)
        for (slot, value) in last.enumerated() { rows.bind(Int32(slot + 1), value) }
        return rows
    }

    private static func precedes(_ left: ProtoKeyColumn, _ right: ProtoKeyColumn) -> Bool {
        switch (left.value, right.value) {
        case (.integer(let left), .integer(let right)): left < right
        case (.blob(let left), .blob(let right)), (.text(let left), .text(let right)):
            left.withUnsafeBytes { left in right.withUnsafeBytes { ByteOrder.isLess(left, $0) } }
        default: false
        }
    }
}

extension SQLiteConnection {
    func tableNames() throws -> [String] {
        try prepare(
            "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT GLOB 'sqlite_*'"
        ).rows { $0.text(0) }
    }
}
