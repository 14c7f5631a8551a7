import Core
import SQLite

extension CatalogueSnapshot {
    /// Checks the structure of a snapshot file. Blocks: O(bytes).
    package static func check(at path: String) throws(CatalogueError) {
        let integrity: String?
        do throws(SQLiteError) {
            integrity = try SQLiteConnection(
                path: path, mode: .readOnly, cacheKiB: CatalogueLimits.readerCacheKiB
            ).text("PRAGMA quick_check(1)")
        } catch {
            throw StoreFile.translate(error, path: path)
        }
        guard integrity == "ok" else {
            throw .damaged(path: path, detail: integrity ?? "the integrity check has no result")
        }
    }
}

package enum CatalogueFiles {
    /// Takes the files of a closed store away, durably.
    ///
    /// - Parameter target: Replaced by them, in the same file system; `nil` deletes them.
    package static func discard(_ path: String, keepingAt target: String?) throws(CatalogueError) {
        if let target, FileSync.size(path) != nil {
            try StoreFile.removeFiles(at: target)
            for suffix in ["-wal", ""] where FileSync.size(path + suffix) != nil {
                try FileSync.rename(path + suffix, to: target + suffix)
            }
        }
        try StoreFile.removeFiles(at: path)
        try FileSync.syncDirectory(of: path)
    }
}

/// Snapshots: a copy of the file's pages, and taking one in.
extension StoreFile {
    /// - Parameter isChecked: Whether the copy is checked for damage and synced.
    func writeSnapshot(
        to target: String, isChecked: Bool = true
    ) throws(CatalogueError) -> CatalogueSnapshot {
        try snapshots.withLock { (_) throws(CatalogueError) in
            try copy(to: target, isChecked: isChecked)
        }
    }

    private func copy(
        to target: String, isChecked: Bool
    ) throws(CatalogueError) -> CatalogueSnapshot {
        try Self.removeFiles(at: target)
        let applied: UInt64
        let note: [UInt8]
        let integrity: String?
        do throws(SQLiteError) {
            let source = try SQLiteConnection(
                path: path, mode: .readOnly, cacheKiB: CatalogueLimits.readerCacheKiB)
            let copy = try SQLiteConnection(
                path: target, mode: .readWrite, cacheKiB: CatalogueLimits.readerCacheKiB)
            // Synced as a whole below.
            try copy.execute("PRAGMA synchronous = OFF")
            let pages = Int32(CatalogueLimits.snapshotUnsyncedBytesMax / StoreSchema.pageBytes)
            try source.copy(to: copy, pagesPerStep: pages) { () throws(SQLiteError) in
                if isChecked { try copy.syncMainFile() }
            }
            if Mutation.isOn(.snapshotOmitsBodies) { try? copy.execute("DELETE FROM bodies") }
            // One file, without a log beside it.
            try copy.execute("PRAGMA journal_mode = DELETE")
            applied = UInt64(bitPattern: try Registers.read(.applied, on: copy))
            note = try StoreSchema.note(on: copy)
            // Pages are copied as they are: damage would stop whoever gets them.
            integrity = isChecked ? try copy.text("PRAGMA quick_check(1)") : "ok"
        } catch {
            throw Self.translate(error, path: target)
        }
        guard integrity == "ok" || Mutation.isOn(.damageIsSent) else {
            try Self.removeFiles(at: target)
            throw .damaged(path: path, detail: integrity ?? "it says nothing of itself")
        }
        if isChecked {
            _ = try FileSync.syncFile(target)
            try FileSync.syncDirectory(of: target)
        }
        return CatalogueSnapshot(
            appliedIndex: applied, note: note, bytes: FileSync.size(target) ?? 0)
    }

    /// - Parameter discardOld: Called when the snapshot is verified and the old file is closed.
    func install(
        snapshot source: String, discardOld: () throws(CatalogueError) -> Void = {}
    ) throws(CatalogueError) -> CatalogueSnapshot {
        let snapshot = try verify(snapshot: source)
        _ = try FileSync.syncFile(source)
        // Who writes one reads the file by a connection of its own.
        try snapshots.withLock { (_) throws(CatalogueError) in
            try checkpointer.withLock { (checkpointer) throws(CatalogueError) in
                try writer.withLock { (writer) throws(CatalogueError) in
                    try withReadersClosed(from: 0) { () throws(CatalogueError) in
                        writer?.isBroken = true
                        checkpointer = nil
                        writer = nil
                        try discardOld()
                        try swap(in: source)
                        writer = try begin(with: snapshot)
                    }
                }
            }
        }
        return snapshot
    }

    private func begin(with snapshot: CatalogueSnapshot) throws(CatalogueError) -> StoreWriter {
        let opened = try Self.openWriter(
            path: path, machine: machine, identity: identity, space: space)
        if Mutation.isOn(.installForgetsLedger) {
            try? opened.writer.connection.execute("DELETE FROM commands")
        }
        // The snapshot had a rollback journal until now. Were it back after a power cut, it would
        // be played over what a checkpoint has brought meanwhile.
        try FileSync.syncDirectory(of: path)
        noteBytes.withLock { $0 = opened.note }
        changeRevision.store(opened.writer.changeRevision, ordering: .releasing)
        rulesInForce.store(opened.writer.rules, ordering: .releasing)
        applied.store(snapshot.appliedIndex, ordering: .releasing)
        durable.store(snapshot.appliedIndex, ordering: .releasing)
        return opened.writer
    }

    /// Replaces the closed file. The last connection to close has copied its log back and removed
    /// it; were one left, or brought back by a power cut, it would be replayed over the wrong file.
    private func swap(in source: String) throws(CatalogueError) {
        guard FileSync.size(path + "-wal") == nil else {
            throw .failed(path: path, detail: "the old write-ahead log could not be removed")
        }
        try FileSync.syncDirectory(of: path)
        try FileSync.rename(source, to: path)
        try FileSync.syncDirectory(of: path)
    }

    private func withReadersClosed(
        from number: Int, _ body: () throws(CatalogueError) -> Void
    ) throws(CatalogueError) {
        guard number < readers.count else { return try body() }
        try readers[number].connection.withLock { (connection) throws(CatalogueError) in
            connection = nil
            try withReadersClosed(from: number + 1, body)
        }
    }

    private func verify(snapshot source: String) throws(CatalogueError) -> CatalogueSnapshot {
        guard let bytes = FileSync.size(source) else {
            throw .failed(path: source, detail: "there is no such file")
        }
        do {
            let connection = try SQLiteConnection(
                path: source, mode: .readWrite, cacheKiB: CatalogueLimits.readerCacheKiB)
            try StoreSchema.verify(
                connection, path: source, machine: machine, identity: identity, isThorough: true)
            return CatalogueSnapshot(
                appliedIndex: UInt64(bitPattern: try Registers.read(.applied, on: connection)),
                note: try StoreSchema.note(on: connection), bytes: bytes)
        } catch let error as SQLiteError {
            throw Self.translate(error, path: source)
        } catch let error as CatalogueError {
            throw error
        } catch {
            throw .failed(path: source, detail: "\(error)")
        }
    }

    /// Removes a store's files, for a replica that begins anew.
    static func removeFiles(at path: String) throws(CatalogueError) {
        for suffix in ["-wal", "-shm", "-journal", ""] { try FileSync.remove(path + suffix) }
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
