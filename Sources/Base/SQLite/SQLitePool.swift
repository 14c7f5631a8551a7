import Dispatch
import Synchronization

/// One writer and a bounded number of concurrent readers on a database in WAL mode. Calls block.
package final class SQLitePool: Sendable {
    private let path: String
    private let cacheKiB: Int
    private let readerCountMax: Int
    private let readerSlots: DispatchSemaphore
    /// Both are `nil` once the pool is closed.
    private let writer: Mutex<SQLiteConnection?>
    private let idleReaders: Mutex<[SQLiteConnection]?> = Mutex([])
    /// Both change under the lock of ``writer``.
    private let isDeferring: Atomic<Bool>
    private let refusesWrites: Atomic<Bool> = Atomic(false)
    private static let deferredPagesMax: Int = 100_000

    /// Commits are atomic, but durable only after ``checkpoint()``.
    ///
    /// - Parameter defersWrites: Needs no free space. Until ``resumeWrites(freeBytes:)``, all calls
    ///   share one connection, whose changes stay in memory in one open transaction.
    package init(
        path: String, readerCountMax: Int, cacheKiB: Int, defersWrites: Bool = false
    ) throws(SQLiteError) {
        let connection = try Self.openWriter(path, defersWrites ? .exclusive : .readWrite, cacheKiB)
        if defersWrites {
            try connection.execute("PRAGMA cache_spill = \(Self.deferredPagesMax); BEGIN IMMEDIATE")
        }
        isDeferring = Atomic(defersWrites)
        self.path = path
        self.cacheKiB = cacheKiB
        self.readerCountMax = readerCountMax
        readerSlots = DispatchSemaphore(value: readerCountMax)
        writer = Mutex(connection)
    }

    deinit { close() }

    private static func openWriter(
        _ path: String, _ mode: SQLiteConnection.Mode, _ cacheKiB: Int
    ) throws(SQLiteError) -> SQLiteConnection {
        let connection = try SQLiteConnection(path: path, mode: mode, cacheKiB: cacheKiB)
        try connection.keepLogFiles()
        try connection.execute("PRAGMA synchronous = NORMAL; PRAGMA journal_size_limit = 67108864")
        try connection.enableWriteAheadLog()
        return connection
    }

    /// Waits for the calls in progress. Later ones throw.
    package func close() {
        writer.withLock { writer in
            for _ in 0..<readerCountMax { readerSlots.wait() }
            // The last connection to close checkpoints the log, which a reader cannot do.
            withExtendedLifetime(writer.take()) { idleReaders.withLock { $0 = nil } }
            for _ in 0..<readerCountMax { readerSlots.signal() }
        }
    }

    /// Each statement sees the latest commit, unless `body` starts a transaction.
    package func read<Value>(_ body: (SQLiteConnection) throws -> Value) throws -> Value {
        if defersWrites {
            var value: Value?
            try writer.withLock { writer in
                guard defersWrites else { return }
                let connection: SQLiteConnection = try usable(writer)
                defer { connection.resetStatements() }
                value = .some(try body(connection))
            }
            if let value { return value }
        }
        readerSlots.wait()
        defer { readerSlots.signal() }
        let idle: SQLiteConnection? = try idleReaders.withLock { readers in
            guard readers != nil else { throw SQLiteError.closed }
            return readers?.popLast()
        }
        let reader = try idle ?? SQLiteConnection(path: path, mode: .readOnly, cacheKiB: cacheKiB)
        defer {
            reader.resetStatements()
            if !reader.isInTransaction { idleReaders.withLock { $0?.append(reader) } }
        }
        return try body(reader)
    }

    /// Runs `body` in a transaction, which is rolled back if it throws.
    package func write<Value: Sendable>(_ body: (SQLiteConnection) throws -> Value) throws -> Value
    {
        try writer.withLock { writer in
            let connection: SQLiteConnection = try usable(writer)
            if refusesWrites.load(ordering: .relaxed) { throw SQLiteError.full }
            return try connection.transaction("BEGIN IMMEDIATE") { try body(connection) }
        }
    }

    /// Every earlier commit is on stable storage when this returns.
    package func checkpoint() throws {
        try writer.withLock { writer in
            guard let writer else { throw SQLiteError.closed }
            if defersWrites { throw SQLiteError.full }
            try writer.checkpointFully()
        }
    }

    /// As ``SQLiteConnection/verifyPages(_:)``, while the database is in use.
    package func verifyPages(_ pages: Range<Int>) throws -> Bool {
        do {
            return try read { try $0.verifyPages(pages) }
        } catch let error as SQLiteError where error.isChecksumFailure {
            return try writer.withLock { writer in
                if defersWrites { throw SQLiteError.full }
                try usable(writer).checkpointFully()
                return try usable(writer).verifyPages(pages)
            }
        }
    }

    /// Replaces the file with a synced one. Other calls wait. After an error, the pool is unusable.
    package func replaceFile(with copy: String) throws {
        try writer.withLock { writer in
            for _ in 0..<readerCountMax { readerSlots.wait() }
            defer { for _ in 0..<readerCountMax { readerSlots.signal() } }
            idleReaders.withLock { $0 = nil }
            try usable(writer).checkpointFully()
            writer = nil
            for suffix in ["-wal", "-shm"] { try FileSync.remove(path + suffix) }
            try FileSync.syncDirectory(of: path)
            try FileSync.rename(copy, to: path)
            try FileSync.syncDirectory(of: path)
            writer = try Self.openWriter(path, .readWrite, cacheKiB)
            // Enabling the log used a rollback journal, which a power cut must not bring back.
            try FileSync.syncDirectory(of: path)
            idleReaders.withLock { $0 = [] }
        }
    }

    // MARK: Deferred writes

    package var defersWrites: Bool { isDeferring.load(ordering: .acquiring) }

    /// Bounds the deferred changes: further writes fail as on a full disk, until they resume.
    package func refuseDeferredWrites() {
        writer.withLock { _ in refusesWrites.store(defersWrites, ordering: .relaxed) }
    }

    /// Commits the deferred changes if they fit. After an error, the pool is unusable.
    package func resumeWrites(freeBytes: Int) throws {
        guard defersWrites else { return }
        try writer.withLock { writer in
            guard defersWrites else { return }
            // A changed row dirties a few pages at most.
            let needed: Int64? = try usable(writer).integer(
                """
                SELECT (min(page_count, 3 * total_changes(), \(Self.deferredPagesMax)) + 1024)
                    * page_size FROM pragma_page_count, pragma_page_size
                """)
            guard let needed, needed <= freeBytes else { return }
            try writer.take()?.execute("COMMIT")
            writer = try Self.openWriter(path, .readWrite, cacheKiB)
            refusesWrites.store(false, ordering: .relaxed)
            isDeferring.store(false, ordering: .releasing)
        }
    }

    /// An error that rolls deferred changes back must not expose the state before them.
    private func usable(_ writer: SQLiteConnection?) throws(SQLiteError) -> SQLiteConnection {
        guard let writer, writer.isInTransaction == defersWrites else { throw .closed }
        return writer
    }
}
