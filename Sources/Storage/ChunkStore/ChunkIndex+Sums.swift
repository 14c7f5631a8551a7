@_spi(ChunkPartition) import Core
import SQLite

/// The totals of one segment's live chunks according to the index, or a change to those totals.
struct SegmentUsage: Hashable, Sendable {
    var chunkCount = 0
    /// The size of their extents.
    var bytes = 0
    /// The end of the last extent (the column `behind`). In the stored totals, this also covers all
    /// extents that were allocated by the time of the index's tombstone log position.
    var end = 0

    mutating func add(_ extent: Extent) {
        chunkCount += 1
        bytes += extent.bytes
        end = max(end, extent.offset + extent.bytes)
    }

    mutating func remove(_ extent: Extent) {
        chunkCount -= 1
        bytes -= extent.bytes
    }
}

/// The index's totals by segment and by partition, or a change to those totals.
struct ChunkSums: Hashable, Sendable {
    /// May include segments whose files were removed.
    var segments: [UInt32: SegmentUsage] = [:]
    var partitions: [PartitionID: Int] = [:]

    mutating func add(_ chunk: ChunkID, in extent: Extent) {
        segments[extent.segment, default: SegmentUsage()].add(extent)
        partitions[chunk.partition, default: 0] += 1
    }

    mutating func remove(_ chunk: ChunkID, from extent: Extent) {
        segments[extent.segment, default: SegmentUsage()].remove(extent)
        partitions[chunk.partition, default: 0] -= 1
    }

    mutating func extendEnd(_ segment: UInt32, to end: Int) {
        segments[segment, default: SegmentUsage()].end = max(segments[segment]?.end ?? 0, end)
    }

    /// Each chunk is counted by segment and by partition, so a single corrupt count is detected.
    var agree: Bool {
        let counts = segments.values.map(\.chunkCount)
        return (counts + partitions.values).allSatisfy { $0 >= 0 }
            && counts.reduce(0, &+) == partitions.values.reduce(0, &+)
    }
}

/// Totals over the chunks, updated in the same transaction as their rows, so that a start need not
/// count hundreds of millions of rows.
///
/// An older binary updates the rows but not the totals. To detect that, triggers in the database
/// delete the single row of the table `trust` on every change, and only code that also updates the
/// totals inserts it again.
extension ChunkIndex {
    private static let schema = """
        CREATE TABLE IF NOT EXISTS segment_sums (
            number INTEGER PRIMARY KEY, chunks INTEGER NOT NULL, bytes INTEGER NOT NULL,
            behind INTEGER NOT NULL);
        CREATE TABLE IF NOT EXISTS partition_sums (
            number INTEGER PRIMARY KEY, chunks INTEGER NOT NULL);
        CREATE TABLE IF NOT EXISTS trust (id INTEGER PRIMARY KEY CHECK (id = 1));
        CREATE TRIGGER IF NOT EXISTS chunk_put AFTER INSERT ON chunks
            BEGIN DELETE FROM trust; END;
        CREATE TRIGGER IF NOT EXISTS chunk_gone AFTER DELETE ON chunks WHEN OLD.segment > 0
            BEGIN DELETE FROM trust; END;
        CREATE TRIGGER IF NOT EXISTS position_moved AFTER UPDATE ON tombstones
            BEGIN DELETE FROM trust; END;
        """

    /// Ensures that the totals are valid, recounting all rows if they cannot be trusted.
    ///
    /// - Returns: Whether the stored totals could be trusted. If not, each segment's end covers
    ///   only its live chunks, and old tombstone records may refer to extents beyond it, until a
    ///   batch with `hasAllEnds` is written.
    func prepareSums() throws -> Bool {
        let isTrusted = try pool.write { db in
            try db.execute(Self.schema)
            try db.execute(Self.tailsSchema)
            return try Self.isTrusted(in: db)
        }
        if isTrusted, try areSumsSound() { return true }
        try pool.write { db in
            try db.execute(
                "DELETE FROM trust; DELETE FROM segment_sums; DELETE FROM partition_sums")
            try Self.add(try Self.count(in: db), in: db)
        }
        return false
    }

    /// The counts must agree, and each segment with a mark (a stored offset from which recovery
    /// scans it) must have totals. If a segment's number is corrupt, its chunks count for another
    /// segment, and it would be removed as empty.
    private func areSumsSound() throws -> Bool {
        let sums = try sums()
        return try sums.agree && marks().segments.allSatisfy { sums.segments[$0.segment] != nil }
    }

    static func isTrusted(in db: SQLiteConnection) throws -> Bool {
        try db.integer("SELECT id FROM trust") != nil
    }

    static func trust(in db: SQLiteConnection) throws {
        try db.execute("INSERT OR REPLACE INTO trust VALUES (1)")
    }

    static let countQuery =
        "SELECT segment, offset, header, bytes, high FROM chunks WHERE segment > 0"

    func sums() throws -> ChunkSums {
        try pool.read { db in
            var sums = ChunkSums()
            var row = try db.prepare("SELECT number, chunks, bytes, behind FROM segment_sums")
            while try row.step() {
                sums.segments[try Self.integer(row, 0)] = SegmentUsage(
                    chunkCount: try Self.integer(row, 1), bytes: try Self.integer(row, 2),
                    end: try Self.integer(row, 3))
            }
            row = try db.prepare("SELECT number, chunks FROM partition_sums")
            while try row.step() {
                guard let partition = PartitionID(rawValue: try Self.integer(row, 0)) else {
                    throw Self.damage("chunk index is corrupt: invalid partition number")
                }
                sums.partitions[partition] = try Self.integer(row, 1)
            }
            return sums
        }
    }

    /// Counts the stored chunks row by row, in about a second per five million.
    func count() throws -> ChunkSums { try pool.read { db in try Self.count(in: db) } }

    /// Sums in Swift, because SQLite would sort all rows in a temporary file of 18 bytes per row. A
    /// node with many chunks could then not start if there is little space for temporary files.
    private static func count(in db: SQLiteConnection) throws -> ChunkSums {
        var sums = ChunkSums()
        try eachStored(in: db, countQuery) { sums.add($0, in: $1) }
        return sums
    }

    private static func eachStored(
        in db: SQLiteConnection, _ query: String, _ body: (ChunkID, Extent) -> Void
    ) throws {
        let row = try db.prepare(query)
        while try row.step() {
            guard case .stored(let location) = try entry(row) else { continue }
            // Only the partition is needed, which the high half of the id contains.
            body(ChunkID(high: unsigned(try integer(row, 4)), low: 0), location.extent)
        }
    }

    static func add(_ change: ChunkSums, in db: SQLiteConnection) throws {
        for (number, usage) in change.segments.sorted(by: { $0.key < $1.key }) {
            let statement = try db.statement(
                """
                INSERT INTO segment_sums VALUES (?, ?, ?, ?) ON CONFLICT (number) DO UPDATE
                SET chunks = chunks + excluded.chunks, bytes = bytes + excluded.bytes,
                    behind = max(behind, excluded.behind)
                """)
            try statement.bind(1, Int64(number)).bind(2, usage.chunkCount).bind(3, usage.bytes)
                .bind(4, usage.end).run()
        }
        for (partition, count) in change.partitions.sorted(by: { $0.key < $1.key }) {
            let statement = try db.statement(
                """
                INSERT INTO partition_sums VALUES (?, ?) ON CONFLICT (number) DO UPDATE
                SET chunks = chunks + excluded.chunks
                """)
            try statement.bind(1, Int64(partition.rawValue)).bind(2, count).run()
        }
    }

    /// Removes missing segments and all their chunks from the index. If any of them has chunks,
    /// this scans all rows.
    ///
    /// - Parameter willLose: Called before the removal, for each segment that has chunks.
    /// - Returns: The number of chunks removed.
    func forget(segments: [UInt32], willLose: (UInt32) -> Void = { _ in }) throws -> Int {
        guard !segments.isEmpty else { return 0 }
        let list: String = Self.list(segments)
        return try pool.write { db in
            let isTrusted = try Self.isTrusted(in: db)
            let counts: [(segment: UInt32, chunks: Int)] = try db.prepare(
                "SELECT number, chunks FROM segment_sums WHERE chunks != 0 AND number IN \(list)"
            ).rows { (try Self.integer($0, 0), try Self.integer($0, 1)) }
            for count in counts { willLose(count.segment) }
            if !counts.isEmpty {
                var change = ChunkSums()
                try Self.eachStored(in: db, Self.countQuery + " AND segment IN \(list)") {
                    change.remove($0, from: $1)
                }
                try db.execute("DELETE FROM chunks WHERE segment IN \(list)")
                try Self.add(change, in: db)
            }
            for table in ["segment_sums", "segments", "segment_tails"] {
                try db.execute("DELETE FROM \(table) WHERE number IN \(list)")
            }
            if isTrusted { try Self.trust(in: db) }
            return counts.reduce(0) { $0 &+ $1.chunks }
        }
    }

    /// For SQL's `IN`.
    static func list(_ segments: [UInt32]) -> String {
        "(" + segments.map(String.init).joined(separator: ",") + ")"
    }
}
