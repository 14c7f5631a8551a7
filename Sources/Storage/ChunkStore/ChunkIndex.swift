import Core
import Foundation
import SQLite

/// The state of a chunk in the index or in the recent changes.
enum ChunkEntry: Hashable, Sendable {
    case stored(ChunkLocation)
    /// A tombstone, with the time of the delete in milliseconds since 1970.
    case deleted(Int64)
    /// Removed from this node without a tombstone. Occurs only as a change, which deletes the row.
    case dropped

    var location: ChunkLocation? {
        if case .stored(let location) = self { return location }
        return nil
    }
}

/// The changes of one index transaction. All are already durable in the segments or the tombstone
/// log.
struct IndexBatch: Sendable {
    var entries: [(ChunkID, ChunkEntry)] = []
    /// For each segment: everything below this offset is in the index.
    var marks: [SegmentMark] = []
    /// For each segment: the end of the space allocated so far.
    var ends: [UInt32: Int] = [:]
    var removedSegments: [UInt32] = []
    /// The new position in the tombstone log; `nil` leaves it unchanged.
    var tombstones: TombstonePosition?
    /// `ends` covers every segment, so the index's totals can be trusted after this batch.
    var hasAllEnds = false
}

/// An offset in a segment: the point from which recovery scans it, or the start of a gap.
struct SegmentMark: Hashable, Sendable {
    let segment: UInt32
    let identity: StorageIdentity
    let offset: Int
}

/// The SQLite table that maps each chunk id to its location in a segment file. A row with segment 0
/// is a tombstone, and its `offset` is the time of the delete.
///
/// The segments and tombstone files are the source of truth, and recovery updates or rebuilds the
/// index from them. It uses WAL with `synchronous = NORMAL`: after a power loss it holds an
/// earlier, consistent state. That state says where recovery must resume: at a *mark* (an offset)
/// in each segment, and at a *position* in the tombstone log.
final class ChunkIndex: Sendable {
    private static let version = 1
    /// For a fragment of an erasure-coded chunk, the column `header` also holds its slot (its index
    /// in the stripe) plus one, in this unit. Rows of whole copies and the schema thus stay as
    /// older binaries expect them.
    private static let slotUnit = 1 << 16
    let pool: SQLitePool

    /// Call ``prepareSums()`` before any write.
    ///
    /// - Parameter defersWrites: Keeps changes in memory, because the disk is full.
    /// - Throws: A SQLite error or `IndexOfOtherVersion`. If the file is at fault, the caller
    ///   creates a new index.
    init(path: String, defersWrites: Bool) throws {
        pool = try SQLitePool(
            path: path,
            readerCountMax: ChunkStoreLimits.readThreadCount + ChunkStoreLimits.repairThreadCount
                + 4, cacheKiB: 2048, defersWrites: defersWrites)
        try pool.write { db in
            let version = try db.integer("PRAGMA user_version") ?? 0
            if version == Self.version { return }
            // An index of another version is rebuilt from the segments.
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
        // One transaction for all, because beginning one costs more than a lookup.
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

    /// Reads an integer column and checks its range. SQLite detects corruption of its page
    /// structure, but not of the stored values.
    static func integer<Value: FixedWidthInteger>(
        _ row: SQLiteStatement, _ column: Int32
    ) throws -> Value {
        guard row.isInteger(column), let value = Value(exactly: row.integer(column)) else {
            throw damage("chunk index is corrupt: a column is not an integer in the expected range")
        }
        return value
    }

    /// Corruption that SQLite itself does not detect. It makes the next start rebuild the index.
    struct ImpossibleRow: Error, CustomStringConvertible {
        let description: String
    }

    static func damage(_ what: String) -> any Error { ImpossibleRow(description: what) }

    /// Runs SQLite's quick check, which reads the whole index.
    ///
    /// - Throws: The first problem that SQLite finds.
    func check() throws {
        let result = try pool.read { try $0.text("PRAGMA quick_check(1)") } ?? "no answer"
        guard result == "ok" else { throw SQLiteError.damage(result) }
    }

    /// The stored chunks of a partition, sorted by id, without tombstones.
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
            for (segment, end) in batch.ends { change.extendEnd(segment, to: end) }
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
                // Keep totals that still count chunks, so that the next start reports the chunks as
                // lost.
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

    /// Deletes the rows of expired tombstones.
    ///
    /// - Parameter cutoff: Milliseconds since 1970; newer tombstones stay.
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

    /// Syncs everything written so far, so that a power loss leaves this state or a later one.
    func makeDurable() throws { try pool.checkpoint() }

    // MARK: Order

    /// Maps an unsigned value to SQLite's signed integers, preserving the order.
    static func signed(_ value: UInt64) -> Int64 { Int64(bitPattern: value ^ 1 << 63) }
    static func unsigned(_ value: Int64) -> UInt64 { UInt64(bitPattern: value) ^ 1 << 63 }
}
