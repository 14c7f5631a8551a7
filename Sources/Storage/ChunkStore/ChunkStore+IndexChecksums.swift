import Core
import SQLite

/// Page checksums of the SQLite index: the one-time conversion of an index that was created without
/// them, and the verification of its pages.
extension ChunkStore {
    /// Free space that a conversion needs in addition to its copy of the index.
    private static let conversionMarginBytes: Int = 4 << 20

    static func conversionPath(ofIndex path: String) -> String { path + ".converted" }

    /// Rewrites an index that has no checksums. Meanwhile changes stay in memory, up to a limit.
    /// Release 0.3.0 must not open the store afterwards. Blocks: O(chunks).
    ///
    /// - Returns: Whether it was rewritten.
    package func addIndexChecksums(until interruption: Interruption) throws -> Bool {
        if try index.pool.read(\.hasChecksums) { return false }
        let bytes: Int = [indexPath, indexPath + "-wal"].compactMap(FileSync.size).reduce(0, +)
        guard !index.pool.defersWrites, try disk.freeBytes() > bytes + Self.conversionMarginBytes
        else { throw ChunkStoreError.full }
        do {
            try index.pool.read { try $0.checkIntegrity(until: interruption) }
        } catch let error as SQLiteError where error.isDamage {
            throw indexFailed(ChunkIndex.damage(error.message))
        }
        try indexConversion.withLock { _ in try rewriteIndex(until: interruption) }
        return true
    }

    private func rewriteIndex(until interruption: Interruption) throws {
        let copy: String = Self.conversionPath(ofIndex: indexPath)
        // Every write to the index holds this lock.
        tombstoneLog.withLock { _ in state.withLock { $0.isIndexFrozen = true } }
        defer { state.withLock { $0.isIndexFrozen = false } }
        // Here a failure can be retried; during the replacement it would stop the store.
        try index.pool.checkpoint()
        do {
            try SQLiteConnection.copyAddingChecksums(of: indexPath, to: copy, until: interruption)
        } catch {
            try FileSync.removeDatabase(copy)
            throw error
        }
        try fileCheck.withLock { try replaceIndex(with: copy, seen: &$0.index) }
    }

    /// Swaps in the converted index. Updates `seen`, the last known status of the index's files, so
    /// that the file check does not take the swap for a change from outside, yet misses no real
    /// one.
    private func replaceIndex(with copy: String, seen: inout [String: FileStatus]) throws {
        // The copy of a replaced index may lack rows. The next opening removes it.
        try checkIndex(&seen)
        if let fileDamage { throw ChunkStoreError.diskFailed(fileDamage) }
        guard let status: FileStatus = try FileStatus(path: copy) else {
            throw ChunkStoreError.diskFailed("the copy of the index was deleted")
        }
        do {
            try index.pool.replaceFile(with: copy)
            seen = [indexPath: status]
            // SQLite creates the write-ahead log with the first transaction.
            try index.pool.write { _ in }
        } catch {
            throw indexFailed(error)
        }
        try checkIndex(&seen)
    }

    /// Verifies the checksums of index pages. Damage stops the store, and its next start rebuilds
    /// the index. Blocks.
    ///
    /// - Returns: Whether the index has further pages.
    package func verifyIndexPages(_ pages: Range<Int>) throws(ChunkStoreError) -> Bool {
        do {
            return try index.pool.verifyPages(pages)
        } catch {
            throw Recovery.isFull(error) ? .full : indexFailed(error)
        }
    }
}
