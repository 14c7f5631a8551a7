import Core
import Foundation
import SQLite

/// What the index says of a chunk.
enum ChunkEntry: Hashable, Sendable {
    case stored(ChunkLocation)
    /// Milliseconds since 1970.
    case deleted(Int64)
    /// Dropped here, without a tombstone. Only among changes: the index then has no row.
    case dropped

    var location: ChunkLocation? {
        if case .stored(let location) = self { return location }
        return nil
    }
}

/// What one write of the index brings. Everything in it was durable in the segments before.
struct IndexBatch: Sendable {
    var entries: [(ChunkID, ChunkEntry)] = []
    /// For each segment: everything below this offset is in the index.
    var marks: [SegmentMark] = []
    /// For each segment: behind all extents that were given by now.
    var ends: [UInt32: Int] = [:]
    var removedSegments: [UInt32] = []
    var tombstones: TombstonePosition?
    /// `ends` has all segments: from now on the index's sums can be trusted.
    var hasAllEnds = false
}

struct SegmentMark: Hashable, Sendable {
    let segment: UInt32
    let identity: StorageIdentity
    let offset: Int
}

/// SQLite's table from chunk to place. It follows the segments and tombstone files, which are the
/// truth: lost or behind, it is brought up from them. WAL, synchronous NORMAL: after a power loss
/// it is a consistent state of some time ago, with the marks that belong to that state.
final class ChunkIndex: Sendable {
    private static let version = 1
    /// For a fragment, the column `header` also holds its slot plus one, in this unit. Rows of
    /// copies and the schema thus stay as older binaries expect them.
    private static let slotUnit = 1 << 16
    let pool: SQLitePool

    /// ``prepareSums()`` comes before all that writes.
    ///
    /// - Throws: An error of SQLite; the caller makes a new index.
    init(path: String, defersWrites: Bool) throws {
        pool = try SQLitePool(
            path: path,
            readerCountMax: ChunkStoreLimits.readThreadCount + ChunkStoreLimits.repairThreadCount
                + 4, cacheKiB: 2048, defersWrites: defersWrites)
        try pool.write { db in
            let version = try db.integer("PRAGMA user_version") ?? 0
            if version == Self.version { return }
            // Another version's index is made anew from the segments.
            guard version == 0 else { throw IndexOfOtherVersion() }
            try db.execute(
                """
                CREATE TABLE chunks (
                    high INTEGER NOT NULL, low INTEGER NOT NULL, segment INTEGER NOT NULL,
                    offset INTEGER NOT NULL, header INTEGER NOT NULL, bytes INTEGER NOT NULL,
                    PRIMARY KEY (high, low)) WITHOUT ROWID;
                CREATE TABLE segments (
                    number INTEGER PRIMARY KEY, identity BLOB NOT NULL, mark INTEGER NOT NULL);
                CREATE TABLE tombstones (
                    id INTEGER PRIMARY KEY CHECK (id = 1), file INTEGER NOT NULL,
                    offset INTEGER NOT NULL);
                INSERT INTO tombstones VALUES (1, 0, 0);
                PRAGMA user_version = \(Self.version);
                """)
        }
        _ = try pool.read { try $0.integer("SELECT * FROM chunks LIMIT 1") }
    }

    struct IndexOfOtherVersion: Error {}

    func close() { pool.close() }

    // MARK: Reading

    func entry(of chunk: ChunkID) throws -> ChunkEntry? {
        try pool.read { db in try Self.entry(of: chunk, in: db) }
    }

    func entries(of chunks: [ChunkID]) throws -> [ChunkEntry?] {
        // One transaction: it costs more than a look-up.
        try pool.read { db in
            try db.transaction { try chunks.map { try Self.entry(of: $0, in: db) } }
        }
    }

    static func entry(of chunk: ChunkID, in db: SQLiteConnection) throws -> ChunkEntry? {
        let row = try db.statement(
            "SELECT segment, offset, header, bytes FROM chunks WHERE high = ? AND low = ?"
        ).bind(1, signed(chunk.high)).bind(2, signed(chunk.low))
        defer { row.reset() }
        return try row.step() ? entry(row) : nil
    }

    static func entry(_ row: SQLiteStatement) throws -> ChunkEntry {
        let segment: UInt32 = try integer(row, 0)
        if segment == 0 { return .deleted(try integer(row, 1)) }
        let header: Int = try integer(row, 2)
        let (tag, headerBytes) = header.quotientAndRemainder(dividingBy: slotUnit)
        let location = ChunkLocation(
            segment: segment, offset: try integer(row, 1), headerBytes: headerBytes,
            payloadBytes: try integer(row, 3), slot: tag == 0 ? nil : tag - 1)
        let possible = 0...ChunkStoreLimits.segmentBytesMax
        guard possible ~= location.offset, possible ~= location.headerBytes,
            possible ~= location.payloadBytes, 0...ErasureProfile.widthMax ~= tag
        else { throw damage("chunk index is corrupt: invalid chunk location") }
        return .stored(location)
    }

    /// SQLite notices damage of what holds its pages together, and none of what is in them.
    static func integer<Value: FixedWidthInteger>(
        _ row: SQLiteStatement, _ column: Int32
    ) throws -> Value {
        guard row.isInteger(column), let value = Value(exactly: row.integer(column)) else {
            throw damage("chunk index is corrupt: a column is not an integer in the expected range")
        }
        return value
    }

    /// What SQLite takes for sound is not: the index is made anew.
    struct ImpossibleRow: Error, CustomStringConvertible {
        let description: String
    }

    static func damage(_ what: String) -> any Error { ImpossibleRow(description: what) }

    /// Reads all of it.
    ///
    /// - Throws: What SQLite finds wrong.
    func check() throws {
        let answer = try pool.read { try $0.text("PRAGMA quick_check(1)") } ?? "no answer"
        guard answer == "ok" else { throw SQLiteError.damage(answer) }
    }

    /// Chunks that are stored, in order.
    func stored(
        in partition: PartitionID, after: ChunkID?, limit: Int
    ) throws -> [ChunkID] {
        let first = ChunkID(high: UInt64(partition.idPrefix) << 48, low: 0)
        let end = first.high | (1 << 48 - 1)
        let after = after.map { max($0, first) }
        let start = after ?? first
        let query: StaticString =
            after == nil
            ? """
            SELECT high, low FROM chunks WHERE (high, low) >= (?, ?) AND high <= ?
            AND segment > 0 ORDER BY high, low LIMIT ?
            """
            : """
            SELECT high, low FROM chunks WHERE (high, low) > (?, ?) AND high <= ?
            AND segment > 0 ORDER BY high, low LIMIT ?
            """
        return try pool.read { db in
            try db.statement(query).bind(1, Self.signed(start.high)).bind(2, Self.signed(start.low))
                .bind(3, Self.signed(end)).bind(4, limit).rows { row in
                    ChunkID(
                        high: Self.unsigned(try Self.integer(row, 0)),
                        low: Self.unsigned(try Self.integer(row, 1)))
                }
        }
    }

    func marks() throws -> (segments: [SegmentMark], tombstones: TombstonePosition) {
        try pool.read { db in
            let marks = try db.prepare("SELECT number, identity, mark FROM segments").rows { row in
                try StorageIdentity(bytes: row.data(1)).map {
                    SegmentMark(
                        segment: try Self.integer(row, 0), identity: $0,
                        offset: try Self.integer(row, 2))
                }
            }
            let positions = try db.prepare("SELECT file, offset FROM tombstones LIMIT 1").rows {
                TombstonePosition(file: try Self.integer($0, 0), offset: try Self.integer($0, 1))
            }
            return (marks.compactMap { $0 }, positions.first ?? .start)
        }
    }

    // MARK: Writing

    func write(_ batch: IndexBatch) throws {
        try pool.write { db in
            let isTrusted = try batch.hasAllEnds || Self.isTrusted(in: db)
            var change = ChunkSums()
            for (segment, end) in batch.ends { change.raise(segment, to: end) }
            for (chunk, entry) in batch.entries {
                if let former = try Self.entry(of: chunk, in: db)?.location {
                    change.remove(chunk, from: former.extent)
                }
                if let location = entry.location { change.add(chunk, in: location.extent) }
                try Self.put(chunk, entry, in: db)
            }
            try Self.add(change, in: db)
            try Self.raiseTails(batch.entries, in: db)
            for mark in batch.marks {
                try db.statement("INSERT OR REPLACE INTO segments VALUES (?, ?, ?)")
                    .bind(1, Int64(mark.segment)).bind(2, mark.identity.bytes).bind(3, mark.offset)
                    .run()
            }
            for segment in batch.removedSegments {
                for table in ["segments", "segment_tails"] {
                    try db.prepare("DELETE FROM \(table) WHERE number = ?")
                        .bind(1, Int64(segment)).run()
                }
                // Were there any chunks in it, the next start would find them lost.
                try db.statement("DELETE FROM segment_sums WHERE number = ? AND chunks = 0")
                    .bind(1, Int64(segment)).run()
            }
            if let position = batch.tombstones {
                try db.statement("UPDATE tombstones SET file = ?, offset = ?")
                    .bind(1, Int64(position.file)).bind(2, position.offset).run()
            }
            if isTrusted { try Self.trust(in: db) }
        }
    }

    private static func put(_ chunk: ChunkID, _ entry: ChunkEntry, in db: SQLiteConnection) throws {
        let insert: StaticString = "INSERT OR REPLACE INTO chunks VALUES (?, ?, ?, ?, ?, ?)"
        let statement: SQLiteStatement
        switch entry {
        case .stored(let location):
            let header = location.headerBytes + (location.slot.map { ($0 + 1) * slotUnit } ?? 0)
            statement = try db.statement(insert).bind(3, Int64(location.segment))
                .bind(4, location.offset).bind(5, header).bind(6, location.payloadBytes)
        case .deleted(let milliseconds):
            statement = try db.statement(insert).bind(3, 0).bind(4, milliseconds).bind(5, 0)
                .bind(6, 0)
        case .dropped:
            statement = try db.statement("DELETE FROM chunks WHERE high = ? AND low = ?")
        }
        try statement.bind(1, signed(chunk.high)).bind(2, signed(chunk.low)).run()
    }

    /// Forgets tombstones that are old enough.
    ///
    /// - Parameter cutoff: Milliseconds since 1970; younger ones stay.
    func forgetTombstones(_ chunks: ArraySlice<ChunkID>, before cutoff: Int64) throws {
        try pool.write { db in
            let statement = try db.statement(
                """
                DELETE FROM chunks
                WHERE high = ? AND low = ? AND segment = 0 AND offset < ?
                """)
            for chunk in chunks {
                try statement.bind(1, Self.signed(chunk.high)).bind(2, Self.signed(chunk.low)).bind(
                    3, cutoff
                ).run()
            }
        }
    }

    /// Everything written so far is on stable storage when this returns: from here on a power loss
    /// leaves this state or a later one.
    func makeDurable() throws { try pool.checkpoint() }

    // MARK: Order

    /// SQLite's integers are signed: this keeps the order of the unsigned ones.
    static func signed(_ value: UInt64) -> Int64 { Int64(bitPattern: value ^ 1 << 63) }
    static func unsigned(_ value: Int64) -> UInt64 { UInt64(bitPattern: value) ^ 1 << 63 }
}
