import SQLite
import Synchronization

/// The part that all stores share: one SQLite file in WAL mode, with one connection that writes, a
/// few that read, and one that runs checkpoints.
///
/// ```
/// apply ──▶ writer ──▶ file-wal ──checkpoint──▶ file
/// answer ─▶ reader 0…3 (a free one)   each response from one committed state
/// ```
///
/// A commit is not synced (`synchronous = NORMAL`). Commits that a power cut loses are replayed
/// from the Raft log, which is kept from ``durableIndex`` on.
final class StoreFile: Sendable {
    /// One reading connection, opened when first needed.
    final class ReaderSlot: Sendable {
        let connection = Mutex<SQLiteConnection?>(nil)
    }

    let path: String
    let machine: any StoreMachine
    /// Which range this is; in the file, so that files cannot be mixed up.
    let identity: Int64
    let space: FileSpace
    /// `nil` once closed.
    let writer = Mutex<StoreWriter?>(nil)
    let checkpointer = Mutex<SQLiteConnection?>(nil)
    let readers: [ReaderSlot]
    /// Held while a snapshot is written or installed, so that these never overlap.
    let snapshots = Mutex(())
    private let nextReader = Atomic<Int>(0)
    let applied = Atomic<UInt64>(0)
    let durable = Atomic<UInt64>(0)
    let noteBytes = Mutex<[UInt8]>([])
    let activeFeatureVersion = Atomic<Int>(1)
    let changeRevision = Atomic<UInt64>(0)
    let digests = RecentDigests()

    /// Held by a check or a conversion for as long as its own connection is open.
    let longReadLock = Mutex(())
    let longRead = Mutex<Interruption?>(nil)
    let isOpen = Atomic(false)
    let hasChecksums = Atomic(false)
    /// Whether this process has applied every entry.
    let isNew = Atomic(false)
    /// Set by installing a snapshot that was too large for a check of its B-trees.
    let awaitsCheck = Atomic(false)
    let background = Mutex(BackgroundCheckpoints())

    init(
        path: String, machine: any StoreMachine, identity: Int64, space: FileSpace = .kept,
        opening: StoreOpening = .checked
    ) throws(CatalogueError) {
        self.space = space
        self.path = path
        self.machine = machine
        self.identity = identity
        readers = (0..<CatalogueLimits.readersMax).map { _ in ReaderSlot() }
        try Self.removeFiles(at: ChecksumConversion.copyPath(of: path))
        try Self.removeFiles(at: ChecksumConversion.backlogPath(of: path))
        guard opening != .none else { return }
        let opened = try open(check: opening == .checked ? .atOpen : .byChecksums)
        writer.withLock { $0 = opened }
        isNew.store(appliedIndex == 0, ordering: .relaxed)
        _ = try checkpoint()
    }

    /// Opens the file, and publishes its state.
    func open(check: StoreSchema.Check) throws(CatalogueError) -> StoreWriter {
        let (writer, note) = try Self.openWriter(
            path: path, machine: machine, identity: identity, space: space, check: check)
        noteBytes.withLock { $0 = note }
        changeRevision.store(writer.changeRevision, ordering: .releasing)
        activeFeatureVersion.store(writer.featureVersion, ordering: .releasing)
        applied.store(UInt64(bitPattern: writer.registers[.applied]), ordering: .releasing)
        hasChecksums.store(writer.connection.hasChecksums, ordering: .relaxed)
        isOpen.store(true, ordering: .relaxed)
        updateIsLarge()
        return writer
    }

    var appliedIndex: UInt64 { applied.load(ordering: .acquiring) }
    var durableIndex: UInt64 { durable.load(ordering: .acquiring) }
    var featureVersion: Int { activeFeatureVersion.load(ordering: .acquiring) }
    var byteCount: Int { (FileSync.size(path) ?? 0) + (FileSync.size(path + "-wal") ?? 0) }
    var reusableBytes: Int {
        get throws(CatalogueError) {
            var pages: Int64 = 0
            _ = try withReader { (connection) throws(SQLiteError) -> [UInt8] in
                pages = try connection.integer("PRAGMA freelist_count") ?? 0
                return []
            }
            return Int(pages) * StoreSchema.pageBytes
        }
    }
    var note: [UInt8] { noteBytes.withLock { $0 } }

    func checkExists() throws(CatalogueError) {
        guard FileSync.size(path) == nil else { return }
        throw .damaged(path: path, detail: "the file has been deleted")
    }

    // MARK: Applying

    func apply(
        _ entries: [CatalogueEntry], note: [UInt8]?
    ) throws(CatalogueError) -> [[UInt8]] {
        if entries.isEmpty && note == nil { return [] }
        return try writer.withLock { (writer) throws(CatalogueError) -> [[UInt8]] in
            guard let writer, !writer.hasFailed else {
                throw .failed(path: path, detail: "the store is closed, or failed before")
            }
            var next = appliedIndex + 1
            for entry in entries {
                guard entry.index == next else {
                    throw .gap(path: path, appliedIndex: next - 1, nextIndex: entry.index)
                }
                next += 1
            }
            let committed: [[UInt8]]?
            do throws(SQLiteError) {
                committed = try commitDespiteDigests(entries, note: note, by: writer)
            } catch {
                writer.hasFailed = true
                throw error.isInconsistency
                    ? .damaged(path: path, detail: error.message) : translate(error)
            }
            guard let results = committed else {
                writer.hasFailed = true
                throw .unsupportedFeatureVersion(
                    path: path, found: writer.featureVersion,
                    known: machine.supportedVersions.newest)
            }
            applied.store(next - 1, ordering: .releasing)
            activeFeatureVersion.store(writer.featureVersion, ordering: .releasing)
            changeRevision.store(writer.changeRevision, ordering: .releasing)
            if let note { noteBytes.withLock { $0 = note } }
            writer.conversion?.record(entries)
            return results
        }
    }

    /// A digest that cannot read its span aborts the transaction, but must not stop the store: the
    /// batch is applied again, at most once for each digest in it.
    private func commitDespiteDigests(
        _ entries: [CatalogueEntry], note: [UInt8]?, by writer: StoreWriter
    ) throws(SQLiteError) -> [[UInt8]]? {
        let registers = writer.registers
        defer { (writer.digests, writer.unreadableSpans) = ([], [:]) }
        while true {
            let failures = writer.unreadableSpans.count
            do {
                let results = try commit(entries, note: note, by: writer)
                if !writer.digests.isEmpty { digests.add(writer.digests) }
                return results
            } catch {
                guard writer.unreadableSpans.count > failures else { throw error }
                (writer.registers, writer.digests) = (registers, [])
                writer.consumers = ConsumerCache()
            }
        }
    }

    /// - Returns: `nil`, with nothing applied, if an entry activates a feature version that this
    ///   binary does not support.
    private func commit(
        _ entries: [CatalogueEntry], note: [UInt8]?, by writer: StoreWriter
    ) throws(SQLiteError) -> [[UInt8]]? {
        let connection = writer.connection
        try connection.statement("BEGIN IMMEDIATE").run()
        do throws(SQLiteError) {
            var results: [[UInt8]] = []
            results.reserveCapacity(entries.count)
            for entry in entries {
                results.append(
                    entry.payload.isEmpty ? [] : try machine.execute(entry.payload, in: writer))
                guard writer.featureVersion <= machine.supportedVersions.newest else {
                    try connection.execute("ROLLBACK")
                    return nil
                }
                writer.countIfSimulated()
            }
            if let last = entries.last {
                writer.registers[.applied] = Int64(bitPattern: last.index)
            }
            try writer.consumers.write(to: connection)
            try writer.registers.write(to: connection)
            if let note { try StoreSchema.write(note: note, to: connection) }
            try connection.statement("COMMIT").run()
            try limitWriteAheadLog(of: connection)
            return results
        } catch {
            try? connection.execute("ROLLBACK")
            throw error
        }
    }

    // MARK: Queries

    func runQuery(_ query: [UInt8]) throws(CatalogueError) -> [UInt8] {
        try withReader { (connection) throws(SQLiteError) -> [UInt8] in
            try machine.runQuery(query, on: connection)
        }
    }

    func runQuery(all queries: [[UInt8]]) throws(CatalogueError) -> [[UInt8]] {
        if queries.count == 1 { return [try runQuery(queries[0])] }
        var responses: [[UInt8]] = []
        _ = try withReader { (connection) throws(SQLiteError) -> [UInt8] in
            try connection.statement("BEGIN").run()
            defer { try? connection.statement("COMMIT").run() }
            for query in queries { responses.append(try machine.runQuery(query, on: connection)) }
            return []
        }
        return responses
    }

    /// Lends a reading connection: a free one, or else the next in turn.
    func withReader(
        _ body: (SQLiteConnection) throws(SQLiteError) -> [UInt8]
    ) throws(CatalogueError) -> [UInt8] {
        func use(_ connection: inout SQLiteConnection?) throws(SQLiteError) -> [UInt8] {
            if let connection { return try body(connection) }
            guard isOpen.load(ordering: .relaxed) else { throw .closed }
            let opened = try SQLiteConnection(
                path: path, mode: .readOnly, cacheKiB: CatalogueLimits.readerCacheKiB)
            connection = opened
            return try body(opened)
        }
        do throws(SQLiteError) {
            for slot in readers {
                let response = try slot.connection.withLockIfAvailable {
                    (connection) throws(SQLiteError) -> [UInt8] in try use(&connection)
                }
                if let response { return response }
            }
            let number = nextReader.wrappingAdd(1, ordering: .relaxed).newValue
            let slot = readers[Int(UInt(bitPattern: number) % UInt(readers.count))]
            return try slot.connection.withLock { (connection) throws(SQLiteError) -> [UInt8] in
                try use(&connection)
            }
        } catch {
            throw translate(error)
        }
    }

    func translate(_ error: SQLiteError) -> CatalogueError {
        Self.translate(error, path: path)
    }

    static func translate(_ error: SQLiteError, path: String) -> CatalogueError {
        if error.isFull { return .full(path: path) }
        if error.isDamage { return .damaged(path: path, detail: error.message) }
        return .failed(path: path, detail: "SQLite \(error.code): \(error.message)")
    }
}
