import Core
import Messages

/// One range of the object index: a deterministic state machine in one SQLite file. See
/// <doc:Catalogue>.
package final class RangeStore: CatalogueStore {
    private let file: StoreFile
    package let range: RangeID

    private init(file: StoreFile, range: RangeID) {
        self.file = file
        self.range = range
    }

    /// Opens the range's file, or makes a new one where there is none.
    ///
    /// - Parameter rules: What the program knows: another's, in simulations.
    /// - Throws: ``CatalogueError`` of each kind but `gap`.
    package static func open(
        path: String, range: RangeID, rules: CatalogueRules = .current, space: FileSpace = .kept
    ) throws(CatalogueError) -> RangeStore {
        precondition(range != .system, "the system range has a store of its own")
        let file = try StoreFile(
            path: path, machine: RangeMachine(rules: rules), identity: Int64(range.rawValue),
            space: space)
        return RangeStore(file: file, range: range)
    }

    /// Removes the files of a closed or damaged store, for a replica that begins anew.
    package static func remove(path: String) throws(CatalogueError) {
        try StoreFile.removeFiles(at: path)
    }

    package var appliedIndex: UInt64 { file.appliedIndex }
    package var durableIndex: UInt64 { file.durableIndex }
    package var rules: Int { file.rules }
    package var changeRevision: UInt64 { file.changeRevision.load(ordering: .acquiring) }
    package var byteCount: Int { file.byteCount }
    package var reusableBytes: Int { get throws(CatalogueError) { try file.reusableBytes } }
    package var note: [UInt8] { file.note }

    package func apply(
        _ entries: [CatalogueEntry], note: [UInt8]?
    ) throws(CatalogueError) -> [[UInt8]] {
        try file.apply(entries, note: note)
    }

    package func answer(_ query: [UInt8]) throws(CatalogueError) -> [UInt8] {
        try file.answer(query)
    }

    package func answer(all queries: [[UInt8]]) throws(CatalogueError) -> [[UInt8]] {
        try file.answer(all: queries)
    }

    package func checkpoint() throws(CatalogueError) -> UInt64 { try file.checkpoint() }

    package func writeSnapshot(to path: String) throws(CatalogueError) -> CatalogueSnapshot {
        try file.writeSnapshot(to: path)
    }

    package func writeUncheckedSnapshot(
        to path: String
    ) throws(CatalogueError) -> CatalogueSnapshot {
        try file.writeSnapshot(to: path, isChecked: false)
    }

    package func install(snapshot path: String) throws(CatalogueError) -> CatalogueSnapshot {
        try file.install(snapshot: path)
    }

    package func replace(
        withSnapshot path: String, keepingOldAt discarded: String?
    ) throws(CatalogueError) -> CatalogueSnapshot {
        try file.install(snapshot: path) { [old = file.path] () throws(CatalogueError) in
            try CatalogueFiles.discard(old, keepingAt: discarded)
        }
    }

    package func digest(token: UInt64) -> ProtoSpanDigest? { file.digests[token] }
    package func checkFileExists() throws(CatalogueError) { try file.checkExists() }

    package func close() { file.close() }

    /// SHA-256 over all content: equal on replicas that applied the same entries.
    package func contentDigest() throws(CatalogueError) -> [UInt8] { try file.contentDigest() }
}
