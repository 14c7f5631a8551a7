import CSQLite
import Core

/// One connection to one file. It is opened without SQLite's own mutexes, so only the thread that
/// holds its lock may use it.
///
/// Unchecked: every connection lies in a `Mutex` and is used under its lock only (`Mutex` itself
/// cannot lend it to a closure that it is given).
package final class SQLiteConnection: @unchecked Sendable {
    package enum Mode {
        case readWrite, readOnly
        /// The only connection to its file, which therefore needs no shared memory file.
        case exclusive
        /// Read-only, for ``copyAddingChecksums(of:to:until:)``.
        case copySource
        /// Read-only, for the file of a stopped process. Not even its shared memory file changes.
        case untouched
    }

    let handle: OpaquePointer
    /// Pages in the write-ahead log after the last commit of this connection.
    private let logPages: UnsafeMutablePointer<Int32>
    /// By the address of the SQL literal.
    private var statements: [UnsafePointer<UInt8>: SQLiteStatement] = [:]
    /// A lower bound of the feature version of the file, which only rises.
    package var knownFeatureVersion: Int64 = 0

    package init(path: String, mode: Mode, cacheKiB: Int) throws(SQLiteError) {
        var handle: OpaquePointer?
        let flags =
            mode == .readWrite || mode == .exclusive
            ? SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE : SQLITE_OPEN_READONLY
        let vfs = dst_checksum_vfs(mode == .copySource)
        let name: String = mode == .untouched ? Self.untouchedURI(of: path) : path
        let uri: Int32 = mode == .untouched ? SQLITE_OPEN_URI : 0
        let code = sqlite3_open_v2(name, &handle, flags | uri | SQLITE_OPEN_NOMUTEX, vfs)
        guard code == SQLITE_OK, let handle else {
            let message = handle.map { String(cString: sqlite3_errmsg($0)) } ?? "out of memory"
            sqlite3_close_v2(handle)
            throw SQLiteError(code: code, message: message)
        }
        self.handle = handle
        logPages = .allocate(capacity: 1)
        logPages.initialize(to: 0)
        sqlite3_extended_result_codes(handle, 1)
        // Two connections of this process meet at a checkpoint or a recovery only, and briefly.
        sqlite3_busy_timeout(handle, 10_000)
        if mode == .exclusive { try execute("PRAGMA locking_mode = EXCLUSIVE") }
        try execute("PRAGMA cache_size = -\(ProcessMemory.cache(cacheKiB, atLeast: 128))")
        try execute("PRAGMA temp_store = MEMORY")
    }

    /// A log without a shared memory file cannot be read unless SQLite creates one.
    private static func untouchedURI(of path: String) -> String {
        let escaped: String = path.utf8.map { "%" + Hex.encode([$0]) }.joined()
        guard FileSync.size(path + "-wal") != nil else { return "file:\(escaped)?immutable=1" }
        return "file:\(escaped)?readonly_shm=\(FileSync.size(path + "-shm") == nil ? 0 : 1)"
    }

    deinit {
        statements = [:]
        sqlite3_close_v2(handle)
        logPages.deallocate()
    }

    /// Runs SQL text and ignores any rows; not for hot paths.
    package func execute(_ sql: String) throws(SQLiteError) {
        try check(sqlite3_exec(handle, sql, nil, nil, nil))
    }

    /// The prepared statement of a literal, reset and ready to be bound. Each literal in the source
    /// is prepared once per connection.
    package func statement(_ sql: StaticString) throws(SQLiteError) -> SQLiteStatement {
        if let found = statements[sql.utf8Start] {
            found.reset()
            return found
        }
        let prepared = try SQLiteStatement(sql.description, on: handle, isPersistent: true)
        statements[sql.utf8Start] = prepared
        return prepared
    }

    /// A statement used once.
    package func prepare(_ sql: String) throws(SQLiteError) -> SQLiteStatement {
        try SQLiteStatement(sql, on: handle, isPersistent: false)
    }

    /// The first column of the first row; `nil` without a row.
    package func integer(_ sql: String) throws(SQLiteError) -> Int64? {
        let statement = try prepare(sql)
        return try statement.step() ? statement.integer(0) : nil
    }

    package func text(_ sql: String) throws(SQLiteError) -> String? {
        let statement = try prepare(sql)
        return try statement.step() ? statement.text(0) : nil
    }

    /// Commits if `body` returns, and rolls back if it or the commit throws. May be nested.
    package func transaction<Value>(
        _ begin: StaticString = "BEGIN", _ body: () throws -> Value
    ) throws -> Value {
        let isNested: Bool = isInTransaction
        try statement(isNested ? "SAVEPOINT nested" : begin).run()
        do {
            let value = try body()
            resetStatements()
            try statement(isNested ? "RELEASE nested" : "COMMIT").run()
            return value
        } catch {
            resetStatements()
            // After some errors, SQLite has already rolled back.
            if isInTransaction {
                try execute(isNested ? "ROLLBACK TO nested; RELEASE nested" : "ROLLBACK")
            }
            throw error
        }
    }

    /// A statement that has not reached its last row keeps its snapshot open.
    package func resetStatements() {
        var statement: OpaquePointer? = sqlite3_next_stmt(handle, nil)
        while statement != nil {
            if sqlite3_stmt_busy(statement) != 0 { sqlite3_reset(statement) }
            statement = sqlite3_next_stmt(handle, statement)
        }
    }

    func enableWriteAheadLog() throws(SQLiteError) {
        // To the end, since the commit that follows the row may fail.
        try execute("PRAGMA journal_mode = WAL")
        guard try text("PRAGMA journal_mode") == "wal" else {
            throw SQLiteError(code: SQLITE_ERROR, message: "cannot enable the write-ahead log")
        }
    }

    /// Closing leaves the write-ahead log's files: a full disk may not allow creating them again.
    func keepLogFiles() throws(SQLiteError) {
        var isKept: Int32 = 1
        try check(sqlite3_file_control(handle, "main", SQLITE_FCNTL_PERSIST_WAL, &isKept))
    }

    /// Waits for readers of older snapshots, copies the whole log into the file and syncs it.
    package func checkpointFully() throws(SQLiteError) {
        try check(sqlite3_wal_checkpoint_v2(handle, nil, SQLITE_CHECKPOINT_FULL, nil, nil))
    }

    /// Whether the open file is no longer the one at its path.
    package var hasMoved: Bool {
        var moved: Int32 = 0
        return sqlite3_file_control(handle, "main", SQLITE_FCNTL_HAS_MOVED, &moved) == SQLITE_OK
            && moved != 0
    }

    package var isInTransaction: Bool { sqlite3_get_autocommit(handle) == 0 }

    /// Rows that the last statement inserted, changed or deleted.
    package var changeCount: Int { Int(sqlite3_changes(handle)) }

    /// Replaces SQLite's automatic checkpoints, which would sync the disk in the middle of an
    /// apply, with a count of the write-ahead log's pages. The caller must then run the
    /// checkpoints.
    package func disableAutoCheckpoints() {
        sqlite3_wal_hook(
            handle,
            { context, _, _, pages in
                context?.assumingMemoryBound(to: Int32.self).pointee = pages
                return SQLITE_OK
            }, logPages)
    }

    package var writeAheadPages: Int { Int(logPages.pointee) }

    /// Copies as much of the write-ahead log into the file as it can without waiting for other
    /// connections.
    ///
    /// - Returns: Whether all of the log is in the file now, synced.
    package func checkpointPassively() throws(SQLiteError) -> Bool {
        var pages: Int32 = 0
        var copied: Int32 = 0
        let code = sqlite3_wal_checkpoint_v2(
            handle, nil, SQLITE_CHECKPOINT_PASSIVE, &pages, &copied)
        if code & 0xFF == SQLITE_BUSY { return false }
        try check(code)
        return pages >= 0 && copied == pages
    }

    /// Copies all pages of one consistent state over `target`.
    ///
    /// - Parameter pagesPerStep: `betweenSteps` runs after so many; negative for a single step.
    package func copy(
        to target: SQLiteConnection, pagesPerStep: Int32 = -1,
        betweenSteps: () throws(SQLiteError) -> Void = {}
    ) throws(SQLiteError) {
        // Without one read transaction around all steps, every commit would restart the copy.
        let reading = try prepare("SELECT count(*) FROM sqlite_schema")
        _ = try reading.step()
        defer { reading.reset() }
        guard let backup = sqlite3_backup_init(target.handle, "main", handle, "main") else {
            throw target.error(sqlite3_errcode(target.handle))
        }
        var code = sqlite3_backup_step(backup, pagesPerStep)
        while code == SQLITE_OK {
            do { try betweenSteps() } catch {
                sqlite3_backup_finish(backup)
                throw error
            }
            code = sqlite3_backup_step(backup, pagesPerStep)
        }
        let end = sqlite3_backup_finish(backup)
        guard code == SQLITE_DONE, end == SQLITE_OK else {
            throw target.error(code == SQLITE_DONE ? end : code)
        }
    }

    /// Syncs what has been written to the main file, even within a transaction.
    package func syncMainFile() throws(SQLiteError) {
        var file: UnsafeMutablePointer<sqlite3_file>?
        try check(sqlite3_file_control(handle, "main", SQLITE_FCNTL_FILE_POINTER, &file))
        let code = file?.pointee.pMethods?.pointee.xSync(file, SQLITE_SYNC_NORMAL) ?? SQLITE_MISUSE
        guard code == SQLITE_OK else {
            throw SQLiteError(code: code, message: String(cString: sqlite3_errstr(code)))
        }
    }

    func check(_ code: Int32) throws(SQLiteError) {
        if code != SQLITE_OK { throw error(code) }
    }

    private func error(_ code: Int32) -> SQLiteError {
        SQLiteError(code: code, message: String(cString: sqlite3_errmsg(handle)))
    }
}
