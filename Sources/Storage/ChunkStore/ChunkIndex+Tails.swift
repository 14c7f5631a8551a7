import Core
import SQLite

/// The tail of a segment is the chunk that was written furthest into it. The index stores it to
/// detect damage: a file that was truncated and extended again, or overwritten by an older copy,
/// has the right size but lacks its tail.
///
/// Release 0.1.0 ignores the table, so a tail counts only while the chunk's row agrees with it.
extension ChunkIndex {
    static let tailsSchema = """
        CREATE TABLE IF NOT EXISTS segment_tails (
            number INTEGER PRIMARY KEY, offset INTEGER NOT NULL, high INTEGER NOT NULL,
            low INTEGER NOT NULL)
        """

    /// Moves each segment's tail to the furthest of these chunks, unless it is further already.
    static func raiseTails(_ entries: [(ChunkID, ChunkEntry)], in db: SQLiteConnection) throws {
        var tails: [UInt32: (offset: Int, chunk: ChunkID)] = [:]
        for case (let chunk, .stored(let location)) in entries
        where location.offset > tails[location.segment]?.offset ?? 0 {
            tails[location.segment] = (location.offset, chunk)
        }
        for (number, tail) in tails.sorted(by: { $0.key < $1.key }) {
            try db.statement(
                """
                INSERT INTO segment_tails VALUES (?, ?, ?, ?) ON CONFLICT (number) DO UPDATE
                SET offset = excluded.offset, high = excluded.high, low = excluded.low
                WHERE excluded.offset >= offset
                """
            ).bind(1, Int64(number)).bind(2, tail.offset).bind(3, signed(tail.chunk.high)).bind(
                4, signed(tail.chunk.low)
            ).run()
        }
    }

    /// The tail of each segment, except those whose tail chunk has been deleted.
    func tails() throws -> [UInt32: ChunkLocation] {
        try pool.read { db in
            let query = try db.prepare(
                """
                SELECT c.segment, c.offset, c.header, c.bytes
                FROM segment_tails t CROSS JOIN chunks c ON c.high = t.high AND c.low = t.low
                WHERE c.segment = t.number AND c.offset = t.offset
                """)
            let locations = try query.rows(Self.entry).compactMap(\.location)
            return Dictionary(locations.map { ($0.segment, $0) }, uniquingKeysWith: { $1 })
        }
    }

    /// The chunks of each of the segments, sorted by offset. Scans all rows.
    func chunks(
        inSegments numbers: [UInt32]
    ) throws -> [UInt32: [(chunk: ChunkID, location: ChunkLocation)]] {
        try pool.read { db in
            let row = try db.prepare(
                """
                SELECT segment, offset, header, bytes, high, low FROM chunks
                WHERE segment IN \(Self.list(numbers))
                """)
            var chunks: [UInt32: [(chunk: ChunkID, location: ChunkLocation)]] = [:]
            while try row.step() {
                guard let location = try Self.entry(row).location else { continue }
                let chunk = ChunkID(
                    high: Self.unsigned(try Self.integer(row, 4)),
                    low: Self.unsigned(try Self.integer(row, 5)))
                chunks[location.segment, default: []].append((chunk, location))
            }
            return chunks.mapValues { $0.sorted { $0.location.offset < $1.location.offset } }
        }
    }

    /// Records that a damaged segment's file ends at `bytes`, and clears its tail. The rows of the
    /// chunks beyond that must already be removed.
    func shorten(segment: UInt32, to bytes: Int) throws {
        try pool.write { db in
            try db.statement("UPDATE segment_sums SET behind = min(behind, ?) WHERE number = ?")
                .bind(1, bytes).bind(2, Int64(segment)).run()
            try db.statement("DELETE FROM segment_tails WHERE number = ?")
                .bind(1, Int64(segment)).run()
        }
    }
}
