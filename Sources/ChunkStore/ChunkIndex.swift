import Core
import Foundation
import GRDB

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
    let pool: DatabasePool

    /// ``prepareSums()`` comes before all that writes.
    ///
    /// - Throws: An error of SQLite; the caller makes a new index.
    init(path: String) throws {
        var configuration = Configuration()
        configuration.maximumReaderCount =
            ChunkStoreLimits.readThreadCount + ChunkStoreLimits.repairThreadCount + 4
        configuration.prepareDatabase { db in
            try db.execute(sql: "PRAGMA synchronous = NORMAL")
            try db.execute(sql: "PRAGMA cache_size = -2048")
            try db.execute(sql: "PRAGMA journal_size_limit = 67108864")
        }
        pool = try DatabasePool(path: path, configuration: configuration)
        try pool.write { db in
            let version = try Int.fetchOne(db, sql: "PRAGMA user_version") ?? 0
            if version == Self.version { return }
            // Another version's index is made anew from the segments.
            guard version == 0 else { throw IndexOfOtherVersion() }
            try db.execute(
                sql: """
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
        _ = try pool.read { db in try Row.fetchOne(db, sql: "SELECT * FROM chunks LIMIT 1") }
    }

    struct IndexOfOtherVersion: Error {}

    func close() throws { try pool.close() }

    // MARK: Reading

    func entry(of chunk: ChunkID) throws -> ChunkEntry? {
        try pool.unsafeRead { db in try Self.entry(of: chunk, in: db) }
    }

    func entries(of chunks: [ChunkID]) throws -> [ChunkEntry?] {
        // One transaction and one statement: each costs more than a look-up.
        try pool.read { db in
            let statement = try db.cachedStatement(sql: Self.entryQuery)
            return try chunks.map { try Self.entry(of: $0, by: statement) }
        }
    }

    private static let entryQuery =
        "SELECT segment, offset, header, bytes FROM chunks WHERE high = ? AND low = ?"

    private static func entry(of chunk: ChunkID, in db: Database) throws -> ChunkEntry? {
        try entry(of: chunk, by: try db.cachedStatement(sql: entryQuery))
    }

    private static func entry(of chunk: ChunkID, by statement: Statement) throws -> ChunkEntry? {
        statement.setUncheckedArguments([signed(chunk.high), signed(chunk.low)])
        // The row is a view of the statement, which the cursor resets when it goes.
        let cursor = try Row.fetchCursor(statement)
        return try withExtendedLifetime(cursor) { try cursor.next().map(entry) }
    }

    static func entry(_ row: Row) throws -> ChunkEntry {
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
        _ row: Row, _ column: Int
    ) throws -> Value {
        let stored: DatabaseValue = row[column]
        guard let value = Int64.fromDatabaseValue(stored).flatMap(Value.init(exactly:)) else {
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
        let answer = try pool.unsafeRead { db in
            try String.fetchOne(db, sql: "PRAGMA quick_check(1)") ?? "no answer"
        }
        guard answer == "ok" else {
            throw DatabaseError(resultCode: .SQLITE_CORRUPT, message: answer)
        }
    }

    /// Chunks that are stored, in order.
    func stored(
        in partition: PartitionID, after: ChunkID?, limit: Int
    ) throws -> [ChunkID] {
        let first = ChunkID(high: UInt64(partition.idPrefix) << 48, low: 0)
        let end = first.high | (1 << 48 - 1)
        let after = after.map { max($0, first) }
        let start = after ?? first
        return try pool.unsafeRead { db in
            let statement = try db.cachedStatement(
                sql: """
                    SELECT high, low FROM chunks
                    WHERE (high, low) \(after == nil ? ">=" : ">") (?, ?) AND high <= ?
                    AND segment > 0 ORDER BY high, low LIMIT ?
                    """)
            statement.setUncheckedArguments([
                Self.signed(start.high), Self.signed(start.low), Self.signed(end), limit,
            ])
            var chunks: [ChunkID] = []
            let rows = try Row.fetchCursor(statement)
            while let row = try rows.next() {
                chunks.append(
                    ChunkID(
                        high: Self.unsigned(try Self.integer(row, 0)),
                        low: Self.unsigned(try Self.integer(row, 1))))
            }
            return chunks
        }
    }

    func marks() throws -> (segments: [SegmentMark], tombstones: TombstonePosition) {
        try pool.unsafeRead { db in
            let rows = try Row.fetchAll(db, sql: "SELECT number, identity, mark FROM segments")
            let marks = try rows.compactMap { row -> SegmentMark? in
                let identity = Data.fromDatabaseValue(row[1])
                return try identity.flatMap(StorageIdentity.init(bytes:)).map {
                    SegmentMark(
                        segment: try Self.integer(row, 0), identity: $0,
                        offset: try Self.integer(row, 2))
                }
            }
            let position = try Row.fetchOne(db, sql: "SELECT file, offset FROM tombstones")
            return (
                marks,
                try position.map {
                    TombstonePosition(
                        file: try Self.integer($0, 0), offset: try Self.integer($0, 1))
                } ?? .start
            )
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
                try db.execute(
                    sql: "INSERT OR REPLACE INTO segments VALUES (?, ?, ?)",
                    arguments: [mark.segment, Data(mark.identity.bytes), mark.offset])
            }
            for segment in batch.removedSegments {
                for table in ["segments", "segment_tails"] {
                    try db.execute(
                        sql: "DELETE FROM \(table) WHERE number = ?", arguments: [segment])
                }
                // Were there any chunks in it, the next start would find them lost.
                try db.execute(
                    sql: "DELETE FROM segment_sums WHERE number = ? AND chunks = 0",
                    arguments: [segment])
            }
            if let position = batch.tombstones {
                try db.execute(
                    sql: "UPDATE tombstones SET file = ?, offset = ?",
                    arguments: [position.file, position.offset])
            }
            if isTrusted { try Self.trust(in: db) }
        }
    }

    private static func put(_ chunk: ChunkID, _ entry: ChunkEntry, in db: Database) throws {
        let statement = try db.cachedStatement(
            sql: "INSERT OR REPLACE INTO chunks VALUES (?, ?, ?, ?, ?, ?)")
        switch entry {
        case .stored(let location):
            let header = location.headerBytes + (location.slot.map { ($0 + 1) * slotUnit } ?? 0)
            statement.setUncheckedArguments([
                signed(chunk.high), signed(chunk.low), Int64(location.segment), location.offset,
                header, location.payloadBytes,
            ])
        case .deleted(let milliseconds):
            statement.setUncheckedArguments([
                signed(chunk.high), signed(chunk.low), 0, milliseconds, 0, 0,
            ])
        case .dropped:
            let statement = try db.cachedStatement(
                sql: "DELETE FROM chunks WHERE high = ? AND low = ?")
            statement.setUncheckedArguments([signed(chunk.high), signed(chunk.low)])
            try statement.execute()
            return
        }
        try statement.execute()
    }

    /// Forgets tombstones that are old enough.
    ///
    /// - Parameter cutoff: Milliseconds since 1970; younger ones stay.
    func forgetTombstones(_ chunks: ArraySlice<ChunkID>, before cutoff: Int64) throws {
        try pool.write { db in
            let statement = try db.cachedStatement(
                sql: """
                    DELETE FROM chunks
                    WHERE high = ? AND low = ? AND segment = 0 AND offset < ?
                    """)
            for chunk in chunks {
                statement.setUncheckedArguments([
                    Self.signed(chunk.high), Self.signed(chunk.low), cutoff,
                ])
                try statement.execute()
            }
        }
    }

    /// Everything written so far is on stable storage when this returns: from here on a power loss
    /// leaves this state or a later one.
    func makeDurable() throws {
        _ = try pool.writeWithoutTransaction { db in try db.checkpoint(.full) }
    }

    // MARK: Order

    /// SQLite's integers are signed: this keeps the order of the unsigned ones.
    static func signed(_ value: UInt64) -> Int64 { Int64(bitPattern: value ^ 1 << 63) }
    static func unsigned(_ value: Int64) -> UInt64 { UInt64(bitPattern: value) ^ 1 << 63 }
}
