import CSQLite
import Core
import Foundation
import Messages
import SQLite

/// The content of one catalogue replica of a range, read with plain SQL and without the product's
/// store. Reading it also checks its tables against each other.
struct RangeContent {
    /// The index of the last applied log entry.
    private(set) var applied: Int64 = 0
    /// The active feature version.
    private(set) var featureVersion = 1
    /// Chunks created before this second since 1970 can no longer get a reference.
    private(set) var sweepFence: Int64 = 0
    /// A digest of each table's rows.
    private(set) var digests: [String: UInt64] = [:]
    /// The ids of the commands in the ledger, which deduplicates retries.
    private(set) var commands: [Data] = []
    /// Chunks of objects, of parts of uploads and of removed versions in the undo history.
    private(set) var referenced: Set<ChunkID> = []
    /// The chunks of objects, without those of parts, and their plaintext sizes.
    private(set) var objectChunks: [ChunkID: Int] = [:]
    private(set) var garbage: Set<ChunkID> = []
    /// Entries of the queue of chunks to remove, and of copies to repair.
    private(set) var garbageCount = 0
    private(set) var repairCount = 0
    /// Chunks of which copies wait for repair.
    private(set) var incomplete: Set<ChunkID> = []
    /// Buckets that have an undo history, and no window of their own.
    private(set) var expiringCount: Int = 0
    /// Descriptions of the range's inconsistencies.
    private(set) var problems: [String] = []

    /// Whether it has the tables of feature version 3.
    private var hasVersions: Bool { digests["versions"] != nil }
    /// A subquery: current and noncurrent versions, without delete markers.
    private var objects: String {
        let columns = "SELECT size, kind, body_row, body FROM"
        let noncurrent = hasVersions ? "UNION ALL \(columns) versions WHERE kind <> 0" : ""
        return "(\(columns) heads \(noncurrent)) AS objects"
    }

    /// A subquery: ``objects``, and the removed versions that hold their bodies.
    private var owners: String {
        guard digests["removed"] != nil else { return objects }
        return """
            (SELECT * FROM \(objects) UNION ALL SELECT size, kind, body_row, body FROM removed
            WHERE state = 0 AND kind <> 0) AS objects
            """
    }

    /// The register slots that are read here; see the catalogue's own list.
    private enum Slot {
        static let applied: Int64 = 1
        static let featureVersion: Int64 = 6
        static let objectCount: Int64 = 11
        static let objectBytes: Int64 = 12
        static let uploadCount: Int64 = 13
        static let garbageCount: Int64 = 14
        static let repairCount: Int64 = 15
        static let sweepFence: Int64 = 17
    }

    /// - Parameter other: The content of another replica, which is reused if the rows are the same.
    /// - Returns: `nil` if the file has no tables, because the disk failed while they were created.
    /// - Throws: SQLite's errors.
    init?(_ range: RangeID, path: String, like other: RangeContent? = nil) throws {
        let db = try SQLiteConnection(path: path, mode: .readOnly, cacheKiB: 2048)
        try db.transaction {
            try digestAll(db)
            if let other, other.digests == digests { return self = other }
            if !digests.isEmpty { try read(range, db) }
        }
        if digests.isEmpty { return nil }
    }

    private mutating func read(_ range: RangeID, _ db: SQLiteConnection) throws {
        var registers: [Int64: Int64] = [:]
        let row = try db.prepare("SELECT slot, value FROM registers")
        while try row.step() {
            registers[row.integer(0)] = row.integer(1)
        }
        applied = registers[Slot.applied] ?? 0
        featureVersion = Int(registers[Slot.featureVersion] ?? 1)
        guard range != .system else { return }
        sweepFence = registers[Slot.sweepFence] ?? 0
        commands = try blobs("SELECT id FROM commands", db)
        garbageCount = try count("garbage", db)
        repairCount = try count("repairs", db)
        incomplete = Set(
            try blobs("SELECT chunk FROM repairs", db).compactMap {
                ChunkID(bytes: $0)
            })
        let bytes = try db.integer("SELECT sum(size) FROM \(objects)")
        expect(registers[Slot.objectCount], Int64(try count(objects, db)), "objects")
        expect(registers[Slot.objectBytes], bytes ?? 0, "bytes")
        expect(registers[Slot.uploadCount], Int64(try count("uploads", db)), "uploads")
        expect(registers[Slot.garbageCount], Int64(garbageCount), "garbage entries")
        expect(registers[Slot.repairCount], Int64(repairCount), "repairs")
        try readBodies(db)
        try readChunks(db)
        if digests["removed"] != nil { try readHistories(db) }
        if hasVersions { problems += try VersionInvariants.problems(in: db) }
        for table in ["heads", "uploads"] + (hasVersions ? ["versions", "tags"] : []) {
            let rows = "SELECT count(*) FROM \(table) WHERE bucket IN (SELECT bucket FROM fences)"
            if let count = try db.integer(rows), count > 0 {
                problems.append("\(count) \(table) are in buckets that are closed for ever")
            }
        }
    }

    /// Checks that each removed version is in a bucket's history, and counted there.
    private mutating func readHistories(_ db: SQLiteConnection) throws {
        let histories: [(Int64, Data)] = try db.prepare("SELECT id, value FROM histories").rows {
            ($0.integer(0), $0.data(1))
        }
        for (id, value) in histories {
            let history = try ProtoHistory(serializedBytes: value)
            let rows: String = "FROM removed WHERE history = \(id)"
            let held: String = "\(rows) AND state = 0 AND kind <> 0"
            let oldest: Int64 = try db.integer("SELECT min(removed_at) \(rows)") ?? 0
            expect(history.oldestUs, oldest, "as the oldest removal")
            expect(history.versions, try db.integer("SELECT count(*) \(held)") ?? 0, "removals")
            expect(history.bytes, try db.integer("SELECT sum(size) \(held)") ?? 0, "removed bytes")
            if oldest > 0 || history.hasDeleted, !history.hasWindowMs { expiringCount += 1 }
        }
        if try count("removed WHERE history NOT IN (SELECT id FROM histories)", db) > 0 {
            problems.append("a removed version is in no bucket's history")
        }
    }

    /// Checks that each row of a large body belongs to exactly one object.
    private mutating func readBodies(_ db: SQLiteConnection) throws {
        let rows = "SELECT body_row FROM \(owners) WHERE body_row IS NOT NULL"
        let used = try db.prepare(rows).rows { $0.integer(0) }
        let stored = Set(try db.prepare("SELECT row FROM bodies").rows { $0.integer(0) })
        if Set(used).count < used.count { problems.append("two objects share a body") }
        if let row = Set(used).subtracting(stored).min() {
            problems.append("an object's body \(row) is not there")
        }
        if let row = stored.subtracting(used).min() {
            problems.append("body \(row) is of no object")
        }
    }

    private mutating func readChunks(_ db: SQLiteConnection) throws {
        let removed = Set(
            try blobs("SELECT upload FROM garbage WHERE upload IS NOT NULL", db))
        for chunk in try bodies(of: objects, kind: 2, db).flatMap(\.chunked.chunks) {
            if let id = ChunkID(bytes: chunk.id) { objectChunks[id] = Int(chunk.bytes) }
        }
        for chunk in try bodies(of: owners, kind: 2, db).flatMap(\.chunked.chunks) {
            guard let id = ChunkID(bytes: chunk.id), !referenced.insert(id).inserted else {
                continue
            }
            problems.append("chunk \(id) has two owners")
        }
        try readParts(db, removed: removed)
        let row = try db.prepare("SELECT upload, body FROM parts WHERE kind = 2")
        while try row.step() {
            let found = try chunks(row.data(1))
            if removed.contains(row.data(0)) {
                garbage.formUnion(found)
            } else {
                referenced.formUnion(found)
            }
        }
        for bytes in try blobs("SELECT chunks FROM garbage WHERE chunks IS NOT NULL", db) {
            for start in stride(from: 0, to: bytes.count, by: ChunkID.byteCount) {
                if let id = ChunkID(bytes: bytes.dropFirst(start).prefix(ChunkID.byteCount)) {
                    garbage.insert(id)
                }
            }
        }
        let named = Set(
            try blobs("SELECT chunk FROM named", db).compactMap(Self.chunk(fromKey:)))
        let all = referenced.union(garbage)
        if let chunk = all.subtracting(named).min() {
            problems.append("chunk \(chunk) is used, but not in the table of named chunks")
        }
        if let chunk = named.subtracting(all).min() {
            problems.append("chunk \(chunk) is in the table of named chunks, and nothing uses it")
        }
        if let chunk = referenced.intersection(garbage).min() {
            problems.append("chunk \(chunk) of an object is queued for removal")
        }
    }

    /// Checks that each part belongs to an upload in progress, an object or a garbage entry.
    private mutating func readParts(_ db: SQLiteConnection, removed: Set<Data>) throws {
        let completed: [Data] = try bodies(of: owners, kind: 3, db).map(\.multipart.upload)
        if Set(completed).count < completed.count { problems.append("two objects share parts") }
        let known = removed.union(completed)
            .union(try blobs("SELECT upload FROM uploads", db))
        let found = Set(try blobs("SELECT DISTINCT upload FROM parts", db))
        if !removed.isDisjoint(with: completed) {
            problems.append("the parts of an object are queued for removal")
        }
        if !found.isSubset(of: known) {
            problems.append("an upload is gone, and its parts are not")
        }
    }

    private func bodies(of owners: String, kind: Int, _ db: SQLiteConnection) throws -> [ProtoBody]
    {
        let bodies: String = """
            SELECT coalesce(objects.body, bodies.body) FROM \(owners)
            LEFT JOIN bodies ON bodies.row = objects.body_row WHERE objects.kind = \(kind)
            """
        return try blobs(bodies, db).map { try ProtoBody(serializedBytes: $0) }
    }

    private func chunks(_ body: Data) throws -> [ChunkID] {
        try ProtoBody(serializedBytes: body).chunked.chunks.compactMap { ChunkID(bytes: $0.id) }
    }

    /// Decodes a key of the `named` table, which has the id's `born` field first.
    private static func chunk(fromKey key: Data) -> ChunkID? {
        let bytes = Array(key)
        guard bytes.count == ChunkID.byteCount else { return nil }
        return ChunkID(bytes: Array(bytes[4..<6] + bytes[..<4] + bytes[6...]))
    }

    private func count(_ table: String, _ db: SQLiteConnection) throws -> Int {
        Int(try db.integer("SELECT count(*) FROM \(table)") ?? 0)
    }

    private func blobs(_ query: String, _ db: SQLiteConnection) throws -> [Data] {
        try db.prepare(query).rows { row in
            guard !row.isNull(0) else { throw SQLiteError.damage("NULL in \(query)") }
            return row.data(0)
        }
    }

    private mutating func expect(_ recorded: Int64?, _ counted: Int64, _ what: String) {
        if recorded ?? 0 != counted {
            problems.append("the ledger tells \(recorded ?? 0) \(what), there are \(counted)")
        }
    }

    // MARK: The digest

    private mutating func digestAll(_ db: SQLiteConnection) throws {
        let tables = try db.prepare(
            """
            SELECT name FROM sqlite_schema
            WHERE type = 'table' AND name NOT LIKE 'sqlite%' ORDER BY name
            """
        ).rows { $0.text(0) }
        for table in tables {
            digests[table] = try Self.digest(of: table, db)
        }
    }

    /// A sum of row digests, so that it depends on neither the row order nor the file's layout.
    private static func digest(of table: String, _ db: SQLiteConnection) throws -> UInt64 {
        try db.prepare("SELECT * FROM \(table)").rows { digest(ofRowIn: $0.handle) }.reduce(0, &+)
    }

    private static func digest(ofRowIn statement: OpaquePointer?) -> UInt64 {
        var checksum = CRC64NVME()
        for column in 0..<sqlite3_column_count(statement) {
            let type = Int64(sqlite3_column_type(statement, column))
            if type == SQLITE_INTEGER {
                let number = sqlite3_column_int64(statement, column)
                withUnsafeBytes(of: (type, number)) { checksum.update($0) }
                continue
            }
            let bytes = sqlite3_column_blob(statement, column)
            let count = Int64(sqlite3_column_bytes(statement, column))
            withUnsafeBytes(of: (type, count)) { checksum.update($0) }
            checksum.update(UnsafeRawBufferPointer(start: bytes, count: Int(count)))
        }
        return checksum.value
    }
}
