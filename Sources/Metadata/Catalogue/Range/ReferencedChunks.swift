import Core
import Foundation
import Messages
import SQLite

/// The table `named`, which lists every chunk that an object, a part or the garbage queue of the
/// range references. The sweep uses it to decide whether a chunk on a storage node is still in use.
///
/// A chunk is added by the command that first references it, and removed by the command that
/// reports it deleted from every replica node. Overwriting, completing or queueing in between does
/// not touch the table. So a chunk costs one insert and one delete in its life, and inline objects
/// cost none.
struct ReferencedChunks {
    let connection: SQLiteConnection

    /// The id with the creation time (`born`) first, so that new chunks are inserted side by side,
    /// into pages that are already cached.
    static func key(_ id: some Collection<UInt8>) -> [UInt8] {
        let bytes = Array(id)
        return Array(bytes[2..<6] + bytes[..<2] + bytes[6...])
    }

    static func chunk(key: [UInt8]) -> ChunkID? {
        key.count == ChunkID.byteCount
            ? ChunkID(bytes: Array(key[4..<6] + key[..<4] + key[6...])) : nil
    }

    func add(_ body: ProtoBody) throws(SQLiteError) {
        for chunk in body.chunked.chunks { try add(Self.key(chunk.id)) }
    }

    private func add(_ key: [UInt8]) throws(SQLiteError) {
        try connection.statement("INSERT OR IGNORE INTO named (chunk) VALUES (?1)")
            .bind(1, key).run()
    }

    /// - Parameter chunks: Ids, one after the other.
    func remove(_ chunks: [UInt8]) throws(SQLiteError) {
        for start in stride(from: 0, to: chunks.count, by: ChunkID.byteCount) {
            let id = chunks[start..<min(start + ChunkID.byteCount, chunks.count)]
            try connection.statement("DELETE FROM named WHERE chunk = ?1")
                .bind(1, Self.key(id)).run()
        }
    }

    func contains(_ id: ChunkID) throws(SQLiteError) -> Bool {
        let row = try connection.statement("SELECT 1 FROM named WHERE chunk = ?1")
        row.bind(1, Self.key(id.bytes))
        defer { row.reset() }
        return try row.step()
    }
}
