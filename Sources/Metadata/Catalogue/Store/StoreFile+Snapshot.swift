import Core
import SQLite

extension CatalogueSnapshot {
    /// Checks the B-trees and tables of a snapshot whose pages the copy has verified. Blocks.
    package static func check(at path: String) throws(CatalogueError) {
        try CatalogueError.at(path) {
            let connection = try SQLiteConnection(
                path: path, mode: .readOnly, cacheKiB: CatalogueLimits.readerCacheKiB)
            if !StoreFile.isCheckedByPages(connection, at: path) {
                try connection.checkIntegrity(until: Interruption())
            }
            try TableCheck(connection).run()
        }
    }
}

package enum CatalogueFiles {
    /// How far the file of a closed store has applied its log. Changes no data. Blocks.
    package static func position(of path: String) throws -> CatalogueSnapshot {
        let file: SQLiteConnection = try SQLiteConnection(path: path, mode: .readOnly, cacheKiB: 64)
        return try StoreFile.describe(file, bytes: FileSync.size(path) ?? 0)
    }

    /// Removes the files of a closed store, durably.
    ///
    /// - Parameter target: Replaced by them, in the same file system; `nil` deletes them.
    package static func discard(_ path: String, keepingAt target: String?) throws(CatalogueError) {
        try CatalogueError.at(path) {
            if let target, FileSync.size(path) != nil {
                try FileSync.removeDatabase(target)
                for suffix in ["-wal", ""] where FileSync.size(path + suffix) != nil {
                    try FileSync.rename(path + suffix, to: target + suffix)
                }
            }
            try FileSync.removeDatabase(path)
            try FileSync.syncDirectory(of: path)
        }
    }
}

/// Writing a snapshot, which is a copy of the file's pages, and installing one.
extension StoreFile {
    /// Whether page checksums stand in for SQLite's own check, which reads in random order.
    static func isCheckedByPages(_ connection: SQLiteConnection, at path: String) -> Bool {
        connection.hasChecksums && FileSync.size(path) ?? 0 > CatalogueLimits.checkAtOpenBytesMax
    }

    /// - Parameter isChecked: Whether the copy is checked for damage and synced.
    func writeSnapshot(
        to target: String, isChecked: Bool = true, until interruption: Interruption = Interruption()
    ) throws(CatalogueError) -> CatalogueSnapshot {
        do {
            return try CatalogueError.at(target) {
                try snapshots.withLock { _ in
                    try copy(to: target, isChecked: isChecked, until: interruption)
                }
            }
        } catch {
            try Self.removeFiles(at: target)
            guard case .damaged(_, let detail) = error else { throw error }
            throw .damaged(path: path, detail: detail)
        }
    }

    private func copy(
        to target: String, isChecked: Bool, until interruption: Interruption
    ) throws -> CatalogueSnapshot {
        try FileSync.removeDatabase(target)
        let source = try SQLiteConnection(
            path: path, mode: .readOnly, cacheKiB: CatalogueLimits.readerCacheKiB)
        let copy = try SQLiteConnection(
            path: target, mode: .readWrite, cacheKiB: CatalogueLimits.readerCacheKiB)
        // Synced as a whole below.
        try copy.execute("PRAGMA synchronous = OFF")
        let pages = Int32(CatalogueLimits.snapshotUnsyncedBytesMax / StoreSchema.pageBytes)
        let isSynced: Bool = isChecked || byteCount > CatalogueLimits.checkAtOpenBytesMax
        try source.copy(to: copy, pagesPerStep: pages) { () throws(SQLiteError) in
            if interruption.isRequested { throw .interrupted }
            if isSynced { try copy.syncMainFile() }
        }
        // One file, without a log beside it.
        try copy.execute("PRAGMA journal_mode = DELETE")
        // With checksums, copying has verified every page.
        if isChecked, !source.hasChecksums { try CatalogueSnapshot.check(at: target) }
        if Mutation.isOnForTest(.snapshotOmitsBodies) { try? copy.execute("DELETE FROM bodies") }
        if isChecked {
            _ = try FileSync.syncFile(target)
            try FileSync.syncDirectory(of: target)
        }
        return try Self.describe(copy, bytes: FileSync.size(target) ?? 0)
    }

    /// - Parameter discardOld: Called when the snapshot is verified and the old file is closed.
    func install(
        snapshot source: String, discardOld: () throws -> Void = {}
    ) throws(CatalogueError) -> CatalogueSnapshot {
        let snapshot = try verify(snapshot: source)
        _ = try CatalogueError.at(source) { try FileSync.syncFile(source) }
        isNew.store(false, ordering: .relaxed)
        try exclusively { try swap(in: source, &$0, &$1, discardOld: discardOld) }
        awaitsCheck.store(snapshot.bytes > CatalogueLimits.checkAtOpenBytesMax, ordering: .relaxed)
        return snapshot
    }

    /// Lends the writer and the checkpointer, while no snapshot is written.
    func exclusively<Value: Sendable>(
        _ body: (inout StoreWriter?, inout SQLiteConnection?) throws -> Value
    ) throws(CatalogueError) -> Value {
        try CatalogueError.at(path) {
            try snapshots.withLock { _ in
                try checkpointer.withLock { checkpointer in
                    try writer.withLock { try body(&$0, &checkpointer) }
                }
            }
        }
    }

    /// Replaces the file with a verified and synced one. The old write-ahead log goes first, and
    /// durably: it would be replayed over the wrong file.
    func swap(
        in source: String, _ writer: inout StoreWriter?, _ checkpointer: inout SQLiteConnection?,
        discardOld: () throws -> Void = {}
    ) throws {
        try withReadersClosed(from: 0) {
            isOpen.store(false, ordering: .relaxed)
            // Interrupts a check or a conversion, and waits until it has closed its connection.
            longRead.withLock { $0 }?.request()
            withExtendedLifetime(writer) { longReadLock.withLock { _ in } }
            checkpointer = nil
            // The last connection to close copies the log back, and removes it.
            writer = nil
            try discardOld()
            if FileSync.size(path + "-wal") != nil {
                // Another process has the file open.
                try SQLiteConnection(path: path, mode: .readWrite, cacheKiB: 64).checkpointFully()
                for suffix in ["-wal", "-shm"] { try FileSync.remove(path + suffix) }
            }
            try FileSync.syncDirectory(of: path)
            try FileSync.rename(source, to: path)
            try FileSync.syncDirectory(of: path)
            writer = try open(check: .byChecksums)
            // Opened later, it would recreate a deleted file, and so hide the deletion.
            checkpointer = try openCheckpointer()
            durable.store(appliedIndex, ordering: .releasing)
        }
    }

    private func withReadersClosed(from number: Int, _ body: () throws -> Void) throws {
        guard number < readers.count else { return try body() }
        try readers[number].connection.withLock { connection in
            connection = nil
            try withReadersClosed(from: number + 1, body)
        }
    }

    func verify(snapshot source: String) throws(CatalogueError) -> CatalogueSnapshot {
        guard let bytes = FileSync.size(source) else {
            throw .failed(path: source, detail: "there is no such file")
        }
        return try CatalogueError.at(source) {
            let connection = try SQLiteConnection(
                path: source, mode: .readWrite, cacheKiB: CatalogueLimits.readerCacheKiB)
            let isByPages: Bool = Self.isCheckedByPages(connection, at: source)
            try StoreSchema.verify(
                connection, path: source, machine: machine, identity: identity,
                check: isByPages ? .atOpen : .whole)
            if isByPages { _ = try connection.verifyPages(1..<bytes / StoreSchema.pageBytes + 1) }
            return try Self.describe(connection, bytes: bytes)
        }
    }

    static func describe(_ file: SQLiteConnection, bytes: Int) throws -> CatalogueSnapshot {
        CatalogueSnapshot(
            appliedIndex: UInt64(bitPattern: try Registers.read(.applied, on: file)),
            note: try StoreSchema.note(on: file), bytes: bytes)
    }

    /// Removes a store's files, for a replica that is rebuilt.
    static func removeFiles(at path: String) throws(CatalogueError) {
        try CatalogueError.at(path) { try FileSync.removeDatabase(path) }
    }

    // MARK: Comparing replicas

    /// SHA-256 over every row of every table: equal on replicas that applied the same entries.
    func contentDigest() throws(CatalogueError) -> [UInt8] {
        try withReader { (connection) throws(SQLiteError) -> [UInt8] in
            try connection.execute("BEGIN")
            defer { try? connection.execute("COMMIT") }
            var digest = Digest(.sha256)
            let tables = try connection.prepare(
                "SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY name")
            while try tables.step() {
                let name = tables.text(0)
                digest.update(Array(name.utf8))
                let rows = try connection.prepare("SELECT * FROM \"\(name)\"")
                while try rows.step() {
                    var row: [UInt8] = []
                    for column in 0..<rows.columnCount { rows.appendCanonical(column, to: &row) }
                    digest.update(row)
                }
            }
            return digest.finish()
        }
    }
}
