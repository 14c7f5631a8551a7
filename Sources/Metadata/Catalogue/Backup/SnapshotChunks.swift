import Core
import Messages
import SQLite

/// Lists the chunks that a range's snapshot references, ordered by the time in their ids.
///
/// It sorts runs that fit SQLite's cache in a temporary file, and merges them. SQLite's own sorter
/// would need a temporary directory for the whole process.
///
/// Unchecked: all calls block, and the caller makes one at a time.
package final class SnapshotChunks: @unchecked Sendable {
    private static let cacheKiB = 16 << 10
    private static let rowsPerPiece = 2_048

    private let path: String
    private let rowsPerRun: Int
    private let snapshot: SQLiteConnection
    private let runs: SQLiteConnection
    private var query = ProtoWalkObjects.with { ($0.withBodies, $0.skipsInline) = (true, true) }
    /// The next row of each run, the lowest key last.
    private var heads: [(key: [UInt8], rows: SQLiteStatement)] = []
    package private(set) var count = 0

    /// - Parameter path: Of the temporary file, which the caller removes.
    package init(
        of snapshotPath: String, sortingIn path: String, rowsPerRun: Int = 65_536
    ) throws(CatalogueError) {
        self.path = path
        self.rowsPerRun = rowsPerRun
        try StoreFile.removeFiles(at: path)
        do throws(SQLiteError) {
            snapshot = try SQLiteConnection(
                path: snapshotPath, mode: .readOnly, cacheKiB: CatalogueLimits.readerCacheKiB)
            runs = try SQLiteConnection(path: path, mode: .readWrite, cacheKiB: Self.cacheKiB)
            try runs.execute(
                """
                PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; BEGIN;
                CREATE TABLE runs (run INTEGER, key BLOB, value BLOB, PRIMARY KEY (run, key))
                WITHOUT ROWID
                """)
        } catch {
            throw StoreFile.translate(error, path: path)
        }
    }

    /// Reads one page of the snapshot.
    ///
    /// - Returns: `false` after the last one. Then ``next()`` may be called.
    package func collect() throws(CatalogueError) -> Bool {
        do throws(SQLiteError) {
            let page = try RangeWalk.page(query, on: snapshot)
            for entry in page.entries { try add(entry) }
            query.from = page.next
            if page.hasNext { return true }
            try runs.execute("COMMIT")
            for run in 0...count / rowsPerRun {
                let sql = "SELECT key, value FROM runs WHERE run = ?1 ORDER BY key"
                try advance(try runs.prepare(sql).bind(1, run))
            }
            return false
        } catch {
            throw StoreFile.translate(error, path: path)
        }
    }

    /// - Returns: The next ``ListedChunk`` rows; `nil` at the end.
    package func next() throws(CatalogueError) -> [UInt8]? {
        var piece: [UInt8] = []
        while piece.count < Self.rowsPerPiece * ListedChunk.byteCount, let head = heads.popLast() {
            head.rows.withBytes(1) { piece.append(contentsOf: $0) }
            do { try advance(head.rows) } catch { throw StoreFile.translate(error, path: path) }
        }
        return piece.isEmpty ? nil : piece
    }

    private func add(_ entry: ProtoWalkEntry) throws(SQLiteError) {
        let body = entry.body.chunked
        for (position, chunk) in zip(Int(entry.firstChunk)..., body.chunks) {
            guard let listed = ListedChunk(chunk, at: position, key: body.key) else {
                throw .damage("a chunk reference is invalid")
            }
            try runs.statement("INSERT OR IGNORE INTO runs VALUES (?1, ?2, ?3)")
                .bind(1, count / rowsPerRun).bind(2, ReferencedChunks.key(chunk.id))
                .bind(3, listed.row).run()
            count += runs.changeCount
        }
    }

    private func advance(_ rows: SQLiteStatement) throws(SQLiteError) {
        guard try rows.step() else { return }
        let key = rows.bytes(0)
        let higher = heads.lastIndex { key.lexicographicallyPrecedes($0.key) }
        heads.insert((key, rows), at: higher.map { $0 + 1 } ?? 0)
    }
}
