import Core
import Messages
import SQLite
import Synchronization

/// Digests a bounded span of one table, or the schema and the registers.
///
/// Left out is what may differ between correct replicas: the table `facts`, the applied index,
/// the text of the schema, and the ledger's results, whose wording depends on the binary.
struct SpanDigest {
    /// Both limits are part of the command: every binary must cut spans alike.
    static let rowsMax = 1_000
    /// A span ends with the row that reaches this size.
    static let bytesMax = 512 << 10
    /// Multiplies both for a long span.
    private static let longFactor: Int = 8
    private static let schemaRowsMax = 1_000
    private static let keyColumnsMax = 16
    private static let keyBytesMax = 64 << 10

    let connection: SQLiteConnection

    static func violation(by command: ProtoDigestSpan) -> String? {
        if command.token == 0 { return "the digest has no token" }
        if command.table.utf8.count > CatalogueLimits.textBytesMax { return "a text is too long" }
        let bytes = command.before.reduce(0) { $0 + $1.text.count + $1.blob.count }
        return command.before.count > keyColumnsMax || bytes > keyBytesMax
            ? "the key is too long" : nil
    }

    func digest(_ command: ProtoDigestSpan) throws(SQLiteError) -> ProtoSpanDigest {
        if command.table.isEmpty { return try schema() }
        let featureVersion: Int64 = try Registers.read(.featureVersion, on: connection)
        let isLong: Bool = command.isLong && featureVersion >= FeatureVersion.integrity
        return try connection.readingAhead { () throws(SQLiteError) in
            try rows(
                of: command.table, before: command.before, factor: isLong ? Self.longFactor : 1)
        }
    }

    private func schema() throws(SQLiteError) -> ProtoSpanDigest {
        guard !connection.hasMoved else { throw .damage("the file was deleted or replaced") }
        // Empties the cache, so that the comparison reads the pages from disk.
        try connection.execute("PRAGMA shrink_memory")
        var result = ProtoSpanDigest()
        var content: [UInt8] = []
        let objects = try connection.prepare(
            """
            SELECT type, name, tbl_name FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*'
            ORDER BY name, type LIMIT \(Self.schemaRowsMax)
            """)
        while try objects.step() {
            for column in 0..<objects.columnCount { objects.appendCanonical(column, to: &content) }
            let name = objects.text(1)
            if objects.text(0) == "table", name != "facts", name != "registers" {
                result.tables.append(name)
            }
        }
        // A register without a row is 0.
        let registers = try connection.prepare(
            """
            SELECT slot, value FROM registers
            WHERE slot != \(Registers.Name.applied.rawValue) AND value != 0
            ORDER BY slot LIMIT \(Self.schemaRowsMax)
            """)
        while try registers.step() {
            registers.appendCanonical(0, to: &content)
            registers.appendCanonical(1, to: &content)
        }
        result.sha256 = .init(Digest.of(content, .sha256))
        return result
    }

    private func rows(
        of table: String, before: [ProtoKeyColumn], factor: Int
    ) throws(SQLiteError) -> ProtoSpanDigest {
        let key = try primaryKey(of: table)
        guard before.isEmpty || before.count == key.count else {
            throw .damage("the primary key of \(table) has \(key.count) columns")
        }
        let keyList = key.joined(separator: ", ")
        let slots = key.map { _ in "?" }.joined(separator: ", ")
        let rows = try connection.prepare(
            """
            SELECT \(keyList)\(table == "commands" ? "" : ", *") FROM \(Self.quoted(table))
            \(before.isEmpty ? "" : "WHERE (\(keyList)) < (\(slots))")
            ORDER BY \(key.map { $0 + " DESC" }.joined(separator: ", "))
            """)
        for (slot, value) in before.enumerated() { rows.bind(Int32(slot + 1), value) }
        var result = ProtoSpanDigest()
        var content: [UInt8] = []
        let columns = 0..<rows.columnCount
        let rowsMax = Self.rowsMax * factor
        while try rows.step() {
            for column in columns { rows.appendCanonical(column, to: &content) }
            result.rows += 1
            if result.rows == rowsMax || content.count >= Self.bytesMax * factor {
                result.next = key.indices.map { rows.keyColumn(Int32($0)) }
                break
            }
        }
        result.sha256 = .init(Digest.of(content, .sha256))
        return result
    }

    /// Quoted column names.
    func primaryKey(of table: String) throws(SQLiteError) -> [String] {
        let columns = try connection.prepare(
            "SELECT name FROM pragma_table_info(?1) WHERE pk > 0 ORDER BY pk")
        columns.bind(1, table)
        var key: [String] = []
        while try columns.step() { key.append(Self.quoted(columns.text(0))) }
        return key.isEmpty ? ["rowid"] : key
    }

    static func quoted(_ name: String) -> String {
        "\"" + name.replacing("\"", with: "\"\"") + "\""
    }
}

/// The newest digests of one replica, by token. In memory only.
final class RecentDigests: Sendable {
    /// A leader collects each digest before it asks for the next.
    private static let countMax = 16
    private let digests = Mutex<[(token: UInt64, digest: ProtoSpanDigest)]>([])

    subscript(token: UInt64) -> ProtoSpanDigest? {
        digests.withLock { $0.last { $0.token == token }?.digest }
    }

    func add(_ new: [(token: UInt64, digest: ProtoSpanDigest)]) {
        digests.withLock { $0 = Array(($0 + new).suffix(Self.countMax)) }
    }
}

extension StoreWriter {
    /// - Throws: Also after a read error, which may have ended the transaction: ``StoreFile`` then
    ///   applies the batch again, without reading that span.
    func digest(_ command: ProtoDigestSpan) throws(SQLiteError) {
        if command.restartsWatches, registers[.revision] > 0 {
            registers[.deletionsFrom] = registers.next(.revision)
        }
        if let error = unreadableSpans[command.token] {
            return digests.append((command.token, .with { $0.error = error }))
        }
        try registers.write(to: connection)
        do {
            digests.append((command.token, try SpanDigest(connection: connection).digest(command)))
        } catch {
            unreadableSpans[command.token] = "SQLite \(error.code): \(error.message)"
            throw error
        }
    }
}
