import Core
import SQLite

/// The state of checkpoints on another thread, which a large file needs. With random keys each row
/// dirties a page of its own, and writing those would keep `apply` waiting for seconds.
struct BackgroundCheckpoints: Sendable {
    /// Starts a checkpoint on another thread. `nil`: the writer does it.
    var start: (@Sendable () -> Void)?
    var isLarge: Bool = false
    /// The length of the log when one was last started.
    var startedAtPages: Int = 0
}

/// Checkpoints: copying the write-ahead log into the file.
extension StoreFile {
    var checkpointsInBackground: Bool { background.withLock { $0.isLarge && $0.start != nil } }

    func updateIsLarge() {
        let isLarge = FileSync.size(path) ?? 0 >= CatalogueLimits.backgroundCheckpoints.fileBytes
        background.withLock { $0.isLarge = isLarge }
    }

    /// After each commit.
    func limitWriteAheadLog(of connection: SQLiteConnection) throws(SQLiteError) {
        let pages: Int = connection.writeAheadPages
        guard checkpointsInBackground else {
            guard space.isCheckpointDue(writeAheadPages: pages) else { return }
            _ = try connection.checkpointPassively()
            return updateIsLarge()
        }
        let step: Int = min(
            CatalogueLimits.backgroundCheckpoints.pages,
            space.writeAheadBytes / StoreSchema.pageBytes / 2)
        let start = background.withLock { state -> (@Sendable () -> Void)? in
            if pages < state.startedAtPages { state.startedAtPages = 0 }
            guard pages >= state.startedAtPages + step else { return nil }
            state.startedAtPages = pages
            return state.start
        }
        start?()
    }

    /// Checkpoints in passes. The long ones run concurrently with `apply`. The last one blocks
    /// `apply` and copies the few pages written meanwhile; without it, the log would never be
    /// reset.
    func checkpoint() throws(CatalogueError) -> UInt64 {
        if Mutation.isOnForTest(.checkpointWithoutCopy) {
            return try finishCheckpoint(index: appliedIndex, isComplete: true)
        }
        return try checkpointer.withLock { (connection) throws(CatalogueError) -> UInt64 in
            try CatalogueError.at(path) {
                let copier = try connection ?? openCheckpointer()
                connection = copier
                for _ in 0..<CatalogueLimits.checkpointPassesMax {
                    let before: UInt64 = appliedIndex
                    _ = try copier.checkpointPassively()
                    if appliedIndex == before { break }
                }
                let (index, isComplete) = try writer.withLock {
                    (_) throws(SQLiteError) -> (UInt64, Bool) in
                    (appliedIndex, try copier.checkpointPassively())
                }
                return try finishCheckpoint(index: index, isComplete: isComplete)
            }
        }
    }

    /// If a reader kept the log from being copied completely, the log itself is synced, which is
    /// equally durable.
    private func finishCheckpoint(
        index: UInt64, isComplete: Bool
    ) throws(CatalogueError) -> UInt64 {
        if !isComplete { _ = try CatalogueError.at(path) { try FileSync.syncFile(path + "-wal") } }
        durable.store(index, ordering: .releasing)
        updateIsLarge()
        return index
    }

    func openCheckpointer() throws(SQLiteError) -> SQLiteConnection {
        let connection = try SQLiteConnection(
            path: path, mode: .readWrite, cacheKiB: CatalogueLimits.readerCacheKiB)
        try connection.execute("PRAGMA synchronous = NORMAL")
        connection.disableAutoCheckpoints()
        return connection
    }
}
