import Core
import Foundation
import Messages
import SQLite

/// The table `damaged`: one row for each damaged version, and for each damaged part of an upload
/// in progress. It exists from ``FeatureVersion/recovery`` on.
struct DamagedTable {
    let connection: SQLiteConnection

    private static func slot(_ address: ProtoBodyAddress) -> Int64 {
        address.upload.isEmpty ? address.removed : Int64(address.part)
    }

    private func statement(
        _ sql: StaticString, _ address: ProtoBodyAddress
    ) throws(SQLiteError) -> SQLiteStatement {
        try connection.statement(sql).bind(1, RangeSchema.column(address.bucket))
            .bind(2, address.key).bind(3, address.upload).bind(4, Self.slot(address))
            .bind(5, address.version)
    }

    func find(_ address: ProtoBodyAddress) throws(SQLiteError) -> ProtoDamagedObject? {
        let row = try statement(
            """
            SELECT value FROM damaged
            WHERE bucket = ?1 AND key = ?2 AND version = ?5 AND upload = ?3 AND slot = ?4
            """, address)
        defer { row.reset() }
        return try row.step() ? try decode(ProtoDamagedObject.self, row.bytes(0)) : nil
    }

    func list(after: ProtoBodyAddress, limit: Int) throws(SQLiteError) -> [ProtoDamagedObject] {
        try all(
            statement(
                """
                SELECT value FROM damaged
                WHERE (bucket, key, version, upload, slot) > (?1, ?2, ?5, ?3, ?4)
                ORDER BY bucket, key, version, upload, slot LIMIT ?6
                """, after
            ).bind(6, limit))
    }

    /// The damaged parts of an upload, from this part on.
    func parts(from first: ProtoBodyAddress) throws(SQLiteError) -> [ProtoDamagedObject] {
        try all(
            statement(
                """
                SELECT value FROM damaged
                WHERE bucket = ?1 AND key = ?2 AND version = ?5 AND upload = ?3 AND slot >= ?4
                ORDER BY slot
                """, first))
    }

    private func all(_ rows: SQLiteStatement) throws(SQLiteError) -> [ProtoDamagedObject] {
        defer { rows.reset() }
        var found: [ProtoDamagedObject] = []
        while try rows.step() { found.append(try decode(ProtoDamagedObject.self, rows.bytes(0))) }
        return found
    }

    func insert(_ object: ProtoDamagedObject, in writer: StoreWriter) throws(SQLiteError) {
        try remove(object.address, in: writer)
        try statement(
            """
            INSERT INTO damaged (bucket, key, upload, slot, version, value)
            VALUES (?1, ?2, ?3, ?4, ?5, ?6)
            """, object.address
        ).bind(6, encode(object)).run()
        writer.registers[.damagedCount] += 1
        if object.damage.isUnreadable { writer.registers[.unreadableCount] += 1 }
    }

    func remove(_ address: ProtoBodyAddress, in writer: StoreWriter) throws(SQLiteError) {
        guard let old = try find(address) else { return }
        try statement(
            """
            DELETE FROM damaged
            WHERE bucket = ?1 AND key = ?2 AND version = ?5 AND upload = ?3 AND slot = ?4
            """, address
        ).run()
        writer.registers[.damagedCount] -= 1
        if old.damage.isUnreadable { writer.registers[.unreadableCount] -= 1 }
    }
}

extension ProtoBodyAddress {
    init(
        bucket: UInt64, key: Data, version: Data = Data(), upload: Data = Data(), part: UInt32 = 0
    ) {
        self.init()
        self.version = version
        self.bucket = bucket
        self.key = key
        self.upload = upload
        self.part = part
    }

    private func storedVersion(in table: VersionTable) throws(SQLiteError) -> StoredVersion? {
        guard removed != 0 else { return try table.find(bucket, key, version: version) }
        guard try Registers.read(.hasHistory, on: table.connection) != 0,
            let row = try HistoryTables(connection: table.connection).row(removed, of: bucket),
            row.holdsObject
        else { return nil }
        return row.version
    }

    /// Checks that the stored body still contains `witness`, a chunk's id or an inline body's
    /// nonce. A search of the raw bytes is enough, because the value is too long to match by
    /// chance.
    ///
    /// - Returns: The part that contains it, or 0 for an object that is not in parts; `nil` if the
    ///   body was deleted or replaced.
    func part(
        containing witness: Data, on connection: SQLiteConnection
    ) throws(SQLiteError) -> UInt32? {
        var upload = self.upload
        if upload.isEmpty {
            let table = VersionTable(connection: connection)
            guard let found = try storedVersion(in: table) else { return nil }
            guard found.kind == .multipart else {
                return try table.serializedBody(of: found).firstRange(of: witness) == nil ? nil : 0
            }
            upload = try table.body(of: found).multipart.upload
        } else {
            let row = try connection.statement(
                "SELECT 1 FROM uploads WHERE bucket = ?1 AND key = ?2 AND upload = ?3")
            row.bind(1, RangeSchema.column(bucket)).bind(2, key).bind(3, upload)
            defer { row.reset() }
            guard try row.step() else { return nil }
        }
        let row = try connection.statement(
            """
            SELECT number FROM parts
            WHERE upload = ?1 AND number BETWEEN ?2 AND ?3 AND instr(body, ?4) > 0
            ORDER BY number LIMIT 1
            """)
        row.bind(1, upload).bind(2, Int64(part))
            .bind(3, part == 0 ? Limits.partCountMax : Int(part)).bind(4, witness)
        defer { row.reset() }
        return try row.step() ? UInt32(clamping: row.integer(0)) : nil
    }
}
