@_spi(ChunkPartition) import Core
import SQLite

/// Chunks that live in a segment by the index, or by how much they change.
struct SegmentUsage: Hashable, Sendable {
    var chunkCount = 0
    /// Of extents.
    var bytes = 0
    /// Behind the last one. In the sums that the index keeps also behind all extents that were
    /// given by the time of its position.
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

/// Chunks that the index has, counted, or by how much that changes.
struct ChunkSums: Hashable, Sendable {
    /// Also of segments that are gone.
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

    mutating func raise(_ segment: UInt32, to end: Int) {
        segments[segment, default: SegmentUsage()].end = max(segments[segment]?.end ?? 0, end)
    }

    /// Each chunk is counted twice: one number that rots is noticed.
    var agree: Bool {
        let counts = segments.values.map(\.chunkCount)
        return (counts + partitions.values).allSatisfy { $0 >= 0 }
            && counts.reduce(0, &+) == partitions.values.reduce(0, &+)
    }
}

/// Sums over the chunks, changed with their rows in one transaction: a start need not go through
/// hundreds of millions of them.
///
/// Programs of the version before know the rows and not the sums. Triggers, which they run as well,
/// take the sums' trust away with every change; who changes the sums too gives it back.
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

    /// Makes sums where there are none that can be trusted: goes through all chunks.
    ///
    /// - Returns: Whether they could be. Else the ends of segments are those of what lives there,
    ///   and old tombstones may name places behind them, until a batch has all ends.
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

    /// The numbers must agree, and each segment with a mark have its own: where the number of a
    /// segment has rotted, its chunks are counted for another, and the segment would go with them.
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

    /// Counts what is stored, row by row: a second for five million.
    func count() throws -> ChunkSums { try pool.read { db in try Self.count(in: db) } }

    /// Added up here: SQLite would sort all rows for it, in a temporary file of 18 bytes for each,
    /// and a node with many chunks could not start where there is little room for such files.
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
            // Its partition is all that is asked for.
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

    /// Forgets every chunk of segments that are not there any more. Goes through all chunks if they
    /// have any.
    ///
    /// - Parameter willLose: Called first, with each of them that has any.
    /// - Returns: How many.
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
