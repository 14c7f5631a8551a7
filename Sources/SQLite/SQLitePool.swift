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

    /// Commits are atomic, but durable only after ``checkpoint()``.
    package init(path: String, readerCountMax: Int, cacheKiB: Int) throws(SQLiteError) {
        let connection = try SQLiteConnection(path: path, mode: .readWrite, cacheKiB: cacheKiB)
        try connection.execute("PRAGMA synchronous = NORMAL; PRAGMA journal_size_limit = 67108864")
        try connection.enableWriteAheadLog()
        self.path = path
        self.cacheKiB = cacheKiB
        self.readerCountMax = readerCountMax
        readerSlots = DispatchSemaphore(value: readerCountMax)
        writer = Mutex(connection)
    }

    deinit { close() }

    /// Waits for the calls in progress. Later ones throw.
    package func close() {
        writer.withLock { writer in
            for _ in 0..<readerCountMax { readerSlots.wait() }
            // The last connection to close checkpoints the log, which a reader cannot do.
            idleReaders.withLock { $0 = nil }
            writer = nil
            for _ in 0..<readerCountMax { readerSlots.signal() }
        }
    }

    /// Each statement sees the latest commit, unless `body` starts a transaction.
    package func read<Value>(_ body: (SQLiteConnection) throws -> Value) throws -> Value {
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
            guard let connection = writer else { throw SQLiteError.closed }
            return try connection.transaction("BEGIN IMMEDIATE") { try body(connection) }
        }
    }

    /// Every earlier commit is on stable storage when this returns.
    package func checkpoint() throws {
        try writer.withLock { writer in
            guard let writer else { throw SQLiteError.closed }
            try writer.checkpointFully()
        }
    }
}
