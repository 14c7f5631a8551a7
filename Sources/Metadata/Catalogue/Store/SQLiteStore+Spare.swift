import SQLite

/// A snapshot beside the store's file. With the Raft log since, it replaces a damaged file that has
/// no other replica. All calls block.
extension SQLiteStore {
    package var sparePath: String { path + ".spare" }

    /// The last entry in the spare; `nil` if it is missing or damaged.
    package var spareIndex: UInt64? { try? file.verify(snapshot: sparePath).appliedIndex }

    package func writeSpare() throws(CatalogueError) {
        _ = try writeSnapshot(to: sparePath + ".new")
        try move(sparePath + ".new", to: sparePath)
    }

    package func removeSpare() throws(CatalogueError) {
        if FileSync.size(sparePath) != nil { try Self.remove(path: sparePath) }
    }

    /// The store must be closed, and its file discarded.
    package func promoteSpare() throws(CatalogueError) { try move(sparePath, to: path) }

    private func move(_ source: String, to target: String) throws(CatalogueError) {
        try CatalogueError.at(target) {
            try FileSync.rename(source, to: target)
            try FileSync.syncDirectory(of: target)
        }
    }
}
