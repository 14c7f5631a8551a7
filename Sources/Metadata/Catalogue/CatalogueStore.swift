import Messages

/// A deterministic state machine on disk, as the Raft runner sees it: both the ranges of the object
/// index (``RangeStore``) and the system range (``SystemStore``).
///
/// The same commands in the same order give the same content and the same results on every replica,
/// however they are cut into batches.
///
/// The caller's duties:
/// - `apply`, `checkpoint` and `install` are called from one thread at a time (each may block on
///   the disk); `runQuery` and `writeSnapshot` from any thread at any time, also meanwhile.
/// - After an error of `apply`, `checkpoint` or `install` the store is not used again: the process
///   stops, and replays its log after the restart, or the content is replaced with `replace`.
/// - The log keeps every entry above ``durableIndex``.
package protocol CatalogueStore: AnyObject, Sendable {
    /// The last applied log index; 0 if nothing has been applied. A query sees a state that is at
    /// least as new as this was when the query arrived.
    var appliedIndex: UInt64 { get }

    /// The last index that survives a power cut. The log may be truncated up to here.
    var durableIndex: UInt64 { get }

    /// The active feature version (``SupportedFeatureVersions``) in the applied state; 1 at first.
    var featureVersion: Int { get }

    /// The change log's revision in the applied state; 0 without a change log.
    var changeRevision: UInt64 { get }

    /// Whether every page is verified when it is read.
    var hasChecksums: Bool { get }

    /// The size of the store's files, which is about that of a snapshot. Accesses the disk.
    var byteCount: Int { get }

    /// Free space within the files, left by deleted rows. New rows use it before the files grow.
    var reusableBytes: Int { get throws(CatalogueError) }

    /// The note of the last `apply` that gave one, or of the installed snapshot; empty at first.
    var note: [UInt8] { get }

    /// Applies entries in one transaction, together with the applied index and `note`.
    ///
    /// - Parameters:
    ///   - entries: Without gaps, beginning at ``appliedIndex`` + 1. An empty payload (Raft's own
    ///     entries) only moves the index.
    ///   - note: Opaque bytes to store with this state (the term and the members of the group). A
    ///     replica that installs a snapshot gets them too. `nil` keeps the last note.
    /// - Returns: One serialized result for each entry, in order; empty for an empty payload. A
    ///   payload that cannot be decoded gets `INVALID_COMMAND`.
    func apply(_ entries: [CatalogueEntry], note: [UInt8]?) throws(CatalogueError) -> [[UInt8]]

    /// Runs a serialized query against one consistent state, and returns the serialized response. A
    /// query that cannot be decoded gets `INVALID_COMMAND`.
    func runQuery(_ query: [UInt8]) throws(CatalogueError) -> [UInt8]

    /// The same for several queries, which may share a transaction and its file locks.
    func runQuery(all queries: [[UInt8]]) throws(CatalogueError) -> [[UInt8]]

    /// Makes all that is applied durable: copies the write-ahead log into the file and syncs it.
    ///
    /// - Returns: The new ``durableIndex``.
    func checkpoint() throws(CatalogueError) -> UInt64

    /// Writes one consistent state as a file of its own, synced. Overwrites a file at `path`.
    func writeSnapshot(to path: String) throws(CatalogueError) -> CatalogueSnapshot

    /// The same without the sync and the integrity check, for a copy that is read once and
    /// removed. The caller checks it with ``CatalogueSnapshot/check(at:)``.
    func writeUncheckedSnapshot(to path: String) throws(CatalogueError) -> CatalogueSnapshot

    /// Replaces all content by a snapshot, durably, or leaves everything as it was. The file at
    /// `path` is moved into place, so it must be on the same file system. Queries that arrive
    /// meanwhile wait.
    func install(snapshot path: String) throws(CatalogueError) -> CatalogueSnapshot

    /// As ``install(snapshot:)``, for content that may be damaged. A crash may leave no file.
    ///
    /// - Parameter discarded: Where the old file is moved; `nil` deletes it.
    func replace(
        withSnapshot path: String, keepingOldAt discarded: String?
    ) throws(CatalogueError) -> CatalogueSnapshot

    /// The digest taken for a recent `DigestSpan` command.
    func digest(token: UInt64) -> ProtoSpanDigest?

    /// Throws `damaged` if the file has been deleted while open. Accesses the disk.
    func checkFileExists() throws(CatalogueError)

    /// Closes the files after a last checkpoint. The store is not used afterwards.
    func close()
}

extension CatalogueStore {
    package func apply(_ entries: [CatalogueEntry]) throws(CatalogueError) -> [[UInt8]] {
        try apply(entries, note: nil)
    }

    package func writeUncheckedSnapshot(
        to path: String
    ) throws(CatalogueError) -> CatalogueSnapshot {
        try writeSnapshot(to: path)
    }

    package func replace(
        withSnapshot path: String, keepingOldAt discarded: String?
    ) throws(CatalogueError) -> CatalogueSnapshot {
        try install(snapshot: path)
    }

    package func runQuery(all queries: [[UInt8]]) throws(CatalogueError) -> [[UInt8]] {
        try queries.map { query throws(CatalogueError) in try runQuery(query) }
    }

    package var changeRevision: UInt64 { 0 }
    package var hasChecksums: Bool { false }
    package func digest(token: UInt64) -> ProtoSpanDigest? { nil }
    package func checkFileExists() throws(CatalogueError) {}
}

/// One committed entry of a group's log.
package struct CatalogueEntry: Equatable, Sendable {
    package let index: UInt64
    package let payload: [UInt8]

    package init(index: UInt64, payload: [UInt8]) {
        self.index = index
        self.payload = payload
    }
}

/// What a snapshot file holds.
package struct CatalogueSnapshot: Equatable, Sendable {
    package let appliedIndex: UInt64
    package let note: [UInt8]
    /// Size of the file.
    package let bytes: Int

    package init(appliedIndex: UInt64, note: [UInt8], bytes: Int) {
        self.appliedIndex = appliedIndex
        self.note = note
        self.bytes = bytes
    }
}

/// Operating errors of the catalogue's stores.
package enum CatalogueError: Error, Equatable {
    /// The file's content contradicts itself. The replica's data is removed and fetched again from
    /// the other members.
    case damaged(path: String, detail: String)
    /// Another release wrote the file. Nothing was changed; the process reports it and refuses to
    /// start.
    case unknownSchema(path: String, found: Int, known: Int)
    /// A feature version that this binary does not support is active, or an entry would activate
    /// it. Nothing was changed; the process exits and reports that it needs an upgrade.
    case unsupportedFeatureVersion(path: String, found: Int, known: Int)
    /// The file belongs to another range, or is not a catalogue file. The process refuses to start.
    case foreign(path: String, detail: String)
    /// The log does not continue where the file ends. The replica's data is removed and fetched
    /// again from the other members.
    case gap(path: String, appliedIndex: UInt64, nextIndex: UInt64)
    /// The disk is full. The process stops.
    case full(path: String)
    /// SQLite or the file system failed. The process stops.
    case failed(path: String, detail: String)
}
