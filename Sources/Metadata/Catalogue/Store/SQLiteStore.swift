import Core
import Messages
import SQLite

/// How a store's file is opened.
package enum StoreOpening: Sendable {
    /// Damage that a quick check finds is an error.
    case checked
    /// A file with page checksums serves its intact pages.
    case unchecked
    /// The file is left untouched, and the store fails every call until it is replaced.
    case none
}

/// What ``RangeStore`` and ``SystemStore`` share.
///
/// Unchecked: it has subclasses, and none of them has mutable state.
package class SQLiteStore: CatalogueStore, @unchecked Sendable {
    let file: StoreFile

    init(file: StoreFile) { self.file = file }

    /// Opens the file of any range, or creates it.
    package static func open(
        _ range: RangeID, at path: String, supportedVersions: SupportedFeatureVersions = .current,
        space: FileSpace = .kept, opening: StoreOpening = .checked
    ) throws(CatalogueError) -> SQLiteStore {
        try range == .system
            ? SystemStore.open(path: path, supportedVersions: supportedVersions, opening: opening)
            : RangeStore.open(
                path: path, range: range, supportedVersions: supportedVersions, space: space,
                opening: opening)
    }

    package var path: String { file.path }
    package var isOpen: Bool { file.isOpen.load(ordering: .relaxed) }
    package var hasChecksums: Bool { file.hasChecksums.load(ordering: .relaxed) }
    /// Whether this process created the file, and has applied little to it since.
    package var isNew: Bool { file.isNew.load(ordering: .relaxed) && appliedIndex <= 10_000 }

    package static let rowsPerCheckStep: Int = 1_000

    /// Verifies every page, and checks the tables against each other. Blocks: O(bytes).
    ///
    /// - Parameter afterStep: Runs after each bounded piece of work, and may pause.
    package func check(
        until interruption: Interruption = Interruption(), afterStep: () -> Void = {}
    ) throws(CatalogueError) {
        try file.check(until: interruption, afterStep: afterStep)
    }

    /// Whether a snapshot was installed without a check of its B-trees. `true` once.
    package func takeCheckRequest() -> Bool { file.awaitsCheck.exchange(false, ordering: .relaxed) }

    /// While the file is large, `apply` leaves its checkpoints to the caller.
    ///
    /// - Parameter start: Must have ``checkpoint()`` called on another thread, and not wait for it.
    package func delegateCheckpoints(to start: @escaping @Sendable () -> Void) {
        file.background.withLock { $0.start = start }
    }

    package var delegatesCheckpoints: Bool { file.checkpointsInBackground }

    package func beginConversion() -> ChecksumConversion { ChecksumConversion(file) }

    /// Removes the files of a closed or damaged store, before it is rebuilt.
    package static func remove(path: String) throws(CatalogueError) {
        try StoreFile.removeFiles(at: path)
    }

    package var appliedIndex: UInt64 { file.appliedIndex }
    package var durableIndex: UInt64 { file.durableIndex }
    package var featureVersion: Int { file.featureVersion }
    package var changeRevision: UInt64 { file.changeRevision.load(ordering: .acquiring) }
    package var byteCount: Int { file.byteCount }
    package var reusableBytes: Int { get throws(CatalogueError) { try file.reusableBytes } }
    package var note: [UInt8] { file.note }

    package func apply(
        _ entries: [CatalogueEntry], note: [UInt8]?
    ) throws(CatalogueError) -> [[UInt8]] {
        try file.apply(entries, note: note)
    }

    package func runQuery(_ query: [UInt8]) throws(CatalogueError) -> [UInt8] {
        try file.runQuery(query)
    }

    package func runQuery(all queries: [[UInt8]]) throws(CatalogueError) -> [[UInt8]] {
        try file.runQuery(all: queries)
    }

    package func checkpoint() throws(CatalogueError) -> UInt64 { try file.checkpoint() }

    package func writeSnapshot(to path: String) throws(CatalogueError) -> CatalogueSnapshot {
        try file.writeSnapshot(to: path)
    }

    package func writeSnapshot(
        to path: String, until interruption: Interruption
    ) throws(CatalogueError) -> CatalogueSnapshot {
        try file.writeSnapshot(to: path, until: interruption)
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
        try file.install(snapshot: path) {
            try CatalogueFiles.discard(file.path, keepingAt: discarded)
        }
    }

    package func digest(token: UInt64) -> ProtoSpanDigest? { file.digests[token] }
    package func checkFileExists() throws(CatalogueError) { try file.checkExists() }

    package func close() { file.close() }

    /// SHA-256 over all content: equal on replicas that applied the same entries.
    package func contentDigest() throws(CatalogueError) -> [UInt8] { try file.contentDigest() }
}
