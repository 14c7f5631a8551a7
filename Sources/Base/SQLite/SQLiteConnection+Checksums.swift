import CSQLite
import Core
import Foundation

/// Page checksums. See <doc:SQLite>.
extension SQLiteConnection {
    package static let pageBytes: Int = Int(DST_PAGE_BYTES)
    /// SQLite locks the bytes at 1 GiB, and never writes their page.
    private static let lockPage: Int = (1 << 30) / pageBytes + 1

    package var hasChecksums: Bool {
        var result: Int32 = 0
        return sqlite3_file_control(handle, "main", DST_FCNTL_HAS_CHECKSUMS, &result) == SQLITE_OK
            && result != 0
    }

    /// Writes the rows of one committed state to a new, synced file with checksums.
    package static func copyAddingChecksums(
        of path: String, to target: String, until interruption: Interruption
    ) throws(SQLiteError) {
        let source = try SQLiteConnection(path: path, mode: .copySource, cacheKiB: 2048)
        // Without `secure_delete`, a page that is freed on the way is never written.
        try source.execute("PRAGMA page_size = \(pageBytes); PRAGMA secure_delete = ON")
        var bytes: Int32 = DST_TRAILER_BYTES
        try source.check(
            sqlite3_file_control(source.handle, "main", SQLITE_FCNTL_RESERVE_BYTES, &bytes))
        try source.run(until: interruption) { () throws(SQLiteError) in
            try source.prepare("VACUUM INTO ?1").bind(1, target).run()
        }
        try SQLiteConnection(path: target, mode: .readWrite, cacheKiB: 64).syncMainFile()
    }

    /// Checks the B-trees, and the indexes against their tables, in one read transaction.
    package func checkIntegrity(until interruption: Interruption) throws(SQLiteError) {
        try run(until: interruption) { () throws(SQLiteError) in
            let result: String = try text("PRAGMA integrity_check(1)") ?? "no result"
            guard result == "ok" else {
                throw .damage(result)
            }
        }
    }

    /// Reads pages from the main file, whatever the cache and the write-ahead log hold. So a
    /// failure counts only while the whole log is checkpointed and nothing is written.
    ///
    /// - Parameter pages: Counted from 1.
    /// - Returns: Whether the file has further pages.
    package func verifyPages(_ pages: Range<Int>) throws(SQLiteError) -> Bool {
        guard hasChecksums else { return false }
        var file: UnsafeMutablePointer<sqlite3_file>?
        try check(sqlite3_file_control(handle, "main", SQLITE_FCNTL_FILE_POINTER, &file))
        guard let methods = file?.pointee.pMethods?.pointee else { throw .closed }
        var size: Int64 = 0
        var code: Int32 = methods.xFileSize(file, &size)
        let count: Int = Int(size) / Self.pageBytes
        var page = [UInt8](repeating: 0, count: Self.pageBytes)
        for number in pages where code == SQLITE_OK && number <= count && number != Self.lockPage {
            code = methods.xRead(file, &page, DST_PAGE_BYTES, Int64((number - 1) * Self.pageBytes))
        }
        guard code == SQLITE_OK else {
            throw SQLiteError(code: code, message: String(cString: sqlite3_errstr(code)))
        }
        return pages.upperBound <= count
    }

    /// Whether the write-ahead log is damaged at a frame that a checkpoint has passed. SQLite would
    /// take that for the log's end, and lay older pages over newer ones.
    ///
    /// No connection of this process may have the file open: its locks would be lost.
    package static func hasDamagedLog(at path: String) -> Bool {
        let files: [Int32] = ["", "-wal"].map { openWaiting(path + $0, O_RDONLY | O_CLOEXEC) }
        defer { for file in files where file >= 0 { close(file) } }
        // Opening the database reports why a file cannot be opened.
        return files.allSatisfy { $0 >= 0 } && dst_log_lost_checkpointed_frames(files[0], files[1])
    }

    private func run(
        until interruption: Interruption, _ body: () throws(SQLiteError) -> Void
    ) throws(SQLiteError) {
        sqlite3_progress_handler(
            handle, 10_000,
            { context in
                let flag = context.map { Unmanaged<Interruption>.fromOpaque($0) }
                return flag?.takeUnretainedValue().isRequested == true ? 1 : 0
            }, Unmanaged.passUnretained(interruption).toOpaque())
        defer {
            withExtendedLifetime(interruption) { sqlite3_progress_handler(handle, 0, nil, nil) }
        }
        try body()
    }
}
