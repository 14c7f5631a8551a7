import Foundation
import Messages
import SQLite

/// Copies every readable row of a damaged range into an empty one. Blocks.
struct RowRescue {
    typealias Row = DamagedDatabase.Row

    /// Where the rows of objects are missing or out of order: between these two, if known.
    struct Gap: Equatable {
        var after: ObjectName?
        var before: ObjectName?
    }

    private struct Table {
        let name: String
        let hasRowID: Bool
        let columns: [(type: String, isRequired: Bool)]
        let insert: SQLiteStatement
    }

    /// Each group is created on first use.
    private static let optionalSchemas: [[String]] = [
        ConversionTables.schema, ImportTables.schema, ChangeLogTables.schema, [RestoreTable.schema],
        HistoryTables.schema,
    ]
    private static let gapsMax: Int = 1_000

    /// The tables that may lack rows.
    private(set) var incomplete: Set<String> = []
    private(set) var gaps: [Gap] = []

    init(from source: DamagedDatabase, into target: SQLiteConnection) throws {
        var roots: [String: Int] = findRoots(in: source)
        for group in Self.optionalSchemas
        where roots.keys.contains(where: { group.joined().contains("CREATE TABLE \($0) ") }) {
            for sql in group { try target.execute(sql) }
        }
        let tables: [Table] = try target.tableNames().map { try Self.table($0, in: target) }
        for table in tables {
            try copy(table, from: source, root: roots.removeValue(forKey: table.name) ?? 0)
        }
        for index in roots.values { source.walk(from: index) { _ in } }
        guard !incomplete.isEmpty else { return }
        // The pages below a damaged one are told apart by their rows' types.
        try source.forEachUnreachedPage { rows in
            let fitting: Table? = tables.first { table in
                incomplete.contains(table.name)
                    && rows.allSatisfy {
                        Self.fits($0, table) && Self.isPlausible($0, in: table.name)
                    }
            }
            if let fitting { for row in rows { try Self.insert(row, into: fitting) } }
        }
    }

    private mutating func copy(_ table: Table, from source: DamagedDatabase, root: Int) throws {
        let holdsObjects: Bool = table.name == "heads" || table.name == "versions"
        var (last, isInGap): (ObjectName?, Bool) = (nil, false)
        try source.walk(from: root) { row in
            guard let row, Self.fits(row, table) else {
                incomplete.insert(table.name)
                return isInGap = holdsObjects
            }
            try Self.insert(row, into: table)
            guard holdsObjects, case .integer(let bucket) = row.values[0],
                case .blob(let key) = row.values[1]
            else { return }
            let name = ObjectName(bucket: RangeSchema.bucket(bucket), key: Data(key))
            if isInGap || last.map({ name < $0 }) == true, gaps.count < Self.gapsMax {
                gaps.append(Gap(after: last, before: name))
            }
            last = name
            isInGap = false
        }
        if isInGap { gaps.append(Gap(after: last)) }
    }

    private mutating func findRoots(in source: DamagedDatabase) -> [String: Int] {
        var (roots, isIntact): ([String: Int], Bool) = ([:], true)
        func add(_ row: Row?) {
            guard let values = row?.values, values.count == 5, case .text = values[0],
                case .text(let name) = values[1], case .integer(let root) = values[3]
            else { return isIntact = false }
            roots[String(decoding: name, as: UTF8.self)] = Int(root)
        }
        source.walk(from: 1, add)
        if !isIntact {
            incomplete.insert("sqlite_schema")
            source.forEachUnreachedPage { $0.forEach(add) }
        }
        return roots
    }

    private static func table(_ name: String, in target: SQLiteConnection) throws -> Table {
        let columns: [(String, Bool)] = try target.prepare(
            #"SELECT type, "notnull" FROM pragma_table_info(?1)"#
        ).bind(1, name).rows { ($0.text(0), $0.integer(1) != 0) }
        let sql: String =
            try target.text("SELECT sql FROM sqlite_schema WHERE name = '\(name)'") ?? ""
        let slots: String = columns.map { _ in "?" }.joined(separator: ", ")
        return Table(
            name: name, hasRowID: !sql.contains("WITHOUT ROWID"), columns: columns,
            insert: try target.prepare("INSERT OR IGNORE INTO \(name) VALUES (\(slots))"))
    }

    /// Every table begins with its primary key, so a row has its columns in their declared order.
    private static func fits(_ row: Row, _ table: Table) -> Bool {
        (row.id != nil) == table.hasRowID && row.values.count == table.columns.count
            && zip(row.values, table.columns).allSatisfy { value, column in
                switch value {
                case .null: !column.isRequired
                case .integer: column.type == "INTEGER" || table.name == "facts"
                case .text: column.type == "TEXT"
                case .blob: column.type == "BLOB"
                }
            }
    }

    /// For the tables that have the types of another.
    private static func isPlausible(_ row: Row, in table: String) -> Bool {
        guard case .blob(let bytes) = row.values.last else {
            return table != "registers"
                || row.id.flatMap { Registers.Name(rawValue: Int($0)) } != nil
        }
        switch table {
        case "bodies": return (try? ProtoBody(serializedBytes: bytes))?.kind != nil
        case "uploads":
            return (try? ProtoUpload(serializedBytes: bytes)).map { .blob(Array($0.id)) }
                == row.values[2]
        default: return true
        }
    }

    private static func insert(_ row: Row, into table: Table) throws {
        for (slot, value) in zip(Int32(1)..., row.values) {
            switch value {
            case .null: table.insert.bindNull(slot)
            case .integer(let number): table.insert.bind(slot, number)
            case .text(let bytes): table.insert.bind(slot, String(decoding: bytes, as: UTF8.self))
            case .blob(let bytes): table.insert.bind(slot, bytes)
            }
        }
        if let id = row.id { table.insert.bind(1, id) }
        try table.insert.run()
    }
}
