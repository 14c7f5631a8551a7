import SQLite

/// The integrity check of a store that is in use.
extension StoreFile {
    private static let pagesPerStep: Int = 256

    func check(until interruption: Interruption, afterStep: () -> Void) throws(CatalogueError) {
        var first: Int = 1
        while !interruption.isRequested, try verifyPages(first..<first + Self.pagesPerStep) {
            first += Self.pagesPerStep
            afterStep()
        }
        try withLongRead(until: interruption) {
            let connection = try SQLiteConnection(
                path: path, mode: .readOnly, cacheKiB: CatalogueLimits.readerCacheKiB)
            if FileSync.size(path) ?? 0 <= CatalogueLimits.checkAtOpenBytesMax {
                try connection.checkIntegrity(until: interruption)
            }
            // A read transaction keeps the write-ahead log from being reset.
            let logBytesMax: Int = logBytes + space.writeAheadBytes
            try TableCheck(connection).run {
                guard !interruption.isRequested else { throw SQLiteError.interrupted }
                return logBytes <= logBytesMax
            } afterStep: {
                afterStep()
            }
        }
    }

    /// Runs `body`, which opens a connection of its own. Replacing the file interrupts it.
    func withLongRead(
        until interruption: Interruption, _ body: () throws -> Void
    ) throws(CatalogueError) {
        try CatalogueError.at(path) {
            try longReadLock.withLock { _ in
                longRead.withLock { $0 = interruption }
                defer { longRead.withLock { $0 = nil } }
                guard isOpen.load(ordering: .relaxed), !interruption.isRequested else {
                    throw SQLiteError.interrupted
                }
                do { try body() } catch let error as SQLiteError where error.isInconsistency {
                    throw SQLiteError.damage(error.message)
                }
            }
        }
    }

    private var logBytes: Int { FileSync.size(path + "-wal") ?? 0 }

    /// - Returns: Whether the file has further pages.
    private func verifyPages(_ pages: Range<Int>) throws(CatalogueError) -> Bool {
        do {
            var hasMore: Bool = false
            _ = try withReader { connection throws(SQLiteError) in
                hasMore = try connection.verifyPages(pages)
                return []
            }
            return hasMore
        } catch {
            guard error.isDamage else { throw error }
            // A checkpoint may have been writing the page, or have yet to.
            return try exclusively { writer, _ in
                guard let connection = writer?.connection else { throw SQLiteError.closed }
                try connection.checkpointFully()
                return try connection.verifyPages(pages)
            }
        }
    }
}
