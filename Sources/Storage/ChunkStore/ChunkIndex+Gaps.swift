import Core
import SQLite

/// A gap is the part of a segment file in which recovery once found indexed chunks missing. The
/// file may only have been incomplete, for example while it was being copied, so every later start
/// scans the gap again and recovers the chunks that have reappeared.
///
/// The table exists only after such a loss, and earlier releases ignore it.
extension ChunkIndex {
    /// - Parameter gap: The segment, and the offset of its first missing chunk. If the segment
    ///   already has a gap, the lower offset stays.
    func recordGap(_ gap: SegmentMark) throws {
        try pool.write { db in
            try db.execute(
                """
                CREATE TABLE IF NOT EXISTS segment_gaps (
                    number INTEGER NOT NULL, identity BLOB NOT NULL, offset INTEGER NOT NULL,
                    PRIMARY KEY (number, identity))
                """)
            try db.prepare(
                """
                INSERT INTO segment_gaps VALUES (?, ?, ?) ON CONFLICT (number, identity) DO UPDATE
                SET offset = min(offset, excluded.offset)
                """
            ).bind(1, Int64(gap.segment)).bind(2, gap.identity.bytes).bind(3, gap.offset).run()
        }
    }

    /// All gaps, each with the offset of its first missing chunk.
    func gaps() throws -> [SegmentMark] {
        try pool.read { db in
            guard try db.integer("SELECT 1 FROM sqlite_schema WHERE name = 'segment_gaps'") != nil
            else { return [] }
            let query: SQLiteStatement = try db.prepare(
                "SELECT number, identity, offset FROM segment_gaps ORDER BY number")
            return try query.rows { row in
                try StorageIdentity(bytes: row.data(1)).map {
                    SegmentMark(
                        segment: try Self.integer(row, 0), identity: $0,
                        offset: try Self.integer(row, 2))
                }
            }.compactMap { $0 }
        }
    }

    func forgetGap(_ gap: SegmentMark) throws {
        try pool.write { db in
            try db.prepare("DELETE FROM segment_gaps WHERE number = ? AND identity = ?")
                .bind(1, Int64(gap.segment)).bind(2, gap.identity.bytes).run()
        }
    }
}
