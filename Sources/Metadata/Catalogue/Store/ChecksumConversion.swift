import Core
import SQLite
import Synchronization

/// Rewrites a store's file with page checksums while the store is in use: copies one state, applies
/// the entries that came since to the copy, and swaps the files. Until the swap, a failure or a
/// crash leaves the store as it was.
package final class ChecksumConversion: Sendable {
    private static let entriesPerBatch: Int = 512
    /// After so many batches, the rest is applied while the store waits.
    private static let batchesMax: Int = 1 << 20

    static func copyPath(of path: String) -> String { path + ".converted" }
    static func backlogPath(of path: String) -> String { path + ".backlog" }

    private let file: StoreFile
    /// The entries since the start, on disk: copying a large range takes minutes.
    private let backlog: Mutex<Result<SQLiteConnection, SQLiteError>> = Mutex(.failure(.closed))
    private let copy: Mutex<StoreFile?> = Mutex(nil)

    init(_ file: StoreFile) { self.file = file }

    /// Blocks: O(bytes). The caller then calls ``finish()``, and in any case ``cleanUp()``.
    package func prepare(until interruption: Interruption) throws(CatalogueError) {
        let path: String = Self.copyPath(of: file.path)
        try cleanUp()
        try CatalogueError.at(path) {
            let entries = try SQLiteConnection(
                path: Self.backlogPath(of: file.path), mode: .readWrite, cacheKiB: 2048)
            try entries.execute(
                """
                PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; BEGIN;
                CREATE TABLE entries (number INTEGER PRIMARY KEY, payload BLOB, crc INTEGER)
                """)
            backlog.withLock { $0 = .success(entries) }
        }
        file.writer.withLock { $0?.conversion = self }
        try file.withLongRead(until: interruption) {
            try SQLiteConnection.copyAddingChecksums(of: file.path, to: path, until: interruption)
        }
        let opened = try StoreFile(
            path: path, machine: file.machine, identity: file.identity, space: file.space,
            opening: .unchecked)
        copy.withLock { $0 = opened }
        // Waits here for a snapshot in progress, because waiting here blocks no write.
        file.snapshots.withLock { _ in }
        for _ in 0..<Self.batchesMax {
            guard !interruption.isRequested, try advance(opened) else { break }
        }
        _ = try opened.checkpoint()
    }

    /// Swaps the files. Call it on the thread that calls `apply`. After an error, the store is
    /// usable if it is still open.
    package func finish() throws(CatalogueError) {
        guard file.snapshots.withLockIfAvailable({ _ in true }) == true else {
            throw .failed(path: file.path, detail: "a snapshot is being written")
        }
        try file.exclusively { writer, checkpointer in
            guard writer?.conversion === self, writer?.hasFailed == false,
                let copy = copy.withLock({ $0 })
            else { throw SQLiteError.interrupted }
            while try advance(copy) {}
            if copy.note != file.note { _ = try copy.apply([], note: file.note) }
            _ = try copy.checkpoint()
            copy.close()
            guard copy.appliedIndex == file.appliedIndex, FileSync.size(copy.path + "-wal") == nil
            else { throw CatalogueError.failed(path: copy.path, detail: "the copy is incomplete") }
            try file.swap(in: copy.path, &writer, &checkpointer)
        }
    }

    package func cleanUp() throws(CatalogueError) {
        file.writer.withLock { $0?.conversion = nil }
        backlog.withLock { $0 = .failure(.closed) }
        copy.withLock { $0.take() }?.close()
        try StoreFile.removeFiles(at: Self.copyPath(of: file.path))
        try StoreFile.removeFiles(at: Self.backlogPath(of: file.path))
    }

    /// A failure ends the conversion, and not the store.
    func record(_ entries: [CatalogueEntry]) {
        backlog.withLock { backlog in
            do throws(SQLiteError) {
                for entry in entries {
                    try backlog.get().statement("INSERT INTO entries VALUES (?1, ?2, ?3)")
                        .bind(1, Int64(entry.index)).bind(2, entry.payload)
                        .bind(3, Int64(CRC32C.of(entry.payload))).run()
                }
            } catch {
                backlog = .failure(error)
            }
        }
    }

    /// - Returns: Whether more entries may be waiting.
    private func advance(_ copy: StoreFile) throws(CatalogueError) -> Bool {
        let path: String = Self.backlogPath(of: file.path)
        let entries: [CatalogueEntry] = try CatalogueError.at(path) {
            try backlog.withLock { backlog in
                try backlog.get()
                    .statement("SELECT * FROM entries WHERE number > ?1 ORDER BY number LIMIT ?2")
                    .bind(1, Int64(copy.appliedIndex)).bind(2, Self.entriesPerBatch).rows { row in
                        let entry = CatalogueEntry(
                            index: try row.unsigned(0), payload: row.bytes(1))
                        guard CRC32C.of(entry.payload) == row.integer(2) else {
                            throw CatalogueError.failed(path: path, detail: "an entry is corrupt")
                        }
                        return entry
                    }
            }
        }
        _ = try copy.apply(entries, note: nil)
        return entries.count == Self.entriesPerBatch
    }
}
