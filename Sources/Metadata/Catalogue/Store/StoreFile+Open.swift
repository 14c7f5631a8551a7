import Core
import SQLite

/// Opening and closing.
extension StoreFile {
    static func openWriter(
        path: String, machine: any StoreMachine, identity: Int64, space: FileSpace,
        check: StoreSchema.Check = .atOpen
    ) throws(CatalogueError) -> (writer: StoreWriter, note: [UInt8]) {
        try CatalogueError.at(path) {
            try DurableFile.rewriteAndSync(path + "-wal")
            if SQLiteConnection.hasDamagedLog(at: path) {
                throw SQLiteError.damage("its write-ahead log is corrupt")
            }
            let connection = try SQLiteConnection(
                path: path, mode: .readWrite, cacheKiB: CatalogueLimits.writerCacheKiB)
            let isNew = try StoreSchema.isEmpty(connection)
            if isNew {
                try connection.execute("PRAGMA page_size = \(StoreSchema.pageBytes)")
            } else {
                try StoreSchema.verify(
                    connection, path: path, machine: machine, identity: identity,
                    check: check)
            }
            try space.configure(connection, isNew: isNew)
            let mode = try connection.text("PRAGMA journal_mode = WAL")
            guard mode == "wal" else {
                throw CatalogueError.failed(
                    path: path, detail: "no write-ahead log on this file system (\(mode ?? ""))")
            }
            try connection.execute("PRAGMA synchronous = NORMAL")
            connection.disableAutoCheckpoints()
            if isNew {
                try StoreSchema.create(on: connection, machine: machine, identity: identity)
            }
            // A new file or a snapshot had a rollback journal until now. If a power cut brought
            // that journal back, it would be replayed over the pages of a later checkpoint.
            try FileSync.syncDirectory(of: path)
            return (try StoreWriter(connection: connection), try StoreSchema.note(on: connection))
        }
    }

    func close() {
        // If the checkpoint fails, the next start recovers from the log.
        if isOpen.exchange(false, ordering: .relaxed) { _ = try? checkpoint() }
        writer.withLock { $0 = nil }
        checkpointer.withLock { $0 = nil }
        for slot in readers { slot.connection.withLock { $0 = nil } }
    }
}
