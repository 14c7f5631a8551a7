import CSQLite
import Core
import Foundation
import SQLite

/// Opens a store after a shutdown or crash, and brings its index up to date with the segment files
/// and the tombstone log, which are the source of truth. The index stores how far it has got: a
/// mark (an offset) in each segment, and a position in the tombstone log.
///
/// 1. Read the store's identity and format version from the file `store`.
/// 2. Open the index. Replace it with an empty one if it is missing, damaged, of another version,
///    or older than the oldest remaining tombstone file.
/// 3. Read the header of each segment file, and check that it belongs to this store.
/// 4. Apply the records after the index's position. A delete removes its chunk wherever it is. A
///    drop (the removal of one copy) removes it only if it is still at the extent (byte range) that
///    the record names, since it may have been written again elsewhere. Earlier files are skipped
///    if the index's per-segment totals, which include how far each is allocated, can be trusted.
/// 5. Scan each segment from its mark, skipping dropped extents. In an unsealed segment, and
///    everywhere during an index rebuild, accept an extent only if its payload matches its
///    checksums.
/// 6. Rewrite and sync what was found before indexing it. A crashed process may have left it only
///    in the page cache, and after a failed sync no later one writes those pages. Punch out dead
///    extents, and sync the holes before the marks and the position pass them.
/// 7. Unindex the chunks that their segment file no longer holds, and record the damage. Index
///    again those that were missing earlier and have reappeared.
///
/// Steps 1 and 2 are in this file, 3 to 6 in `Recovery+Segments.swift`, and 7 in
/// `Recovery+Damage.swift`. Every step is idempotent, so recovery itself may be interrupted at any
/// point.
struct Recovery {
    let identity: StorageIdentity
    let disk: any ChunkDisk
    let clocks: any Clocks
    var index: ChunkIndex
    let indexPath: String
    let files: SegmentFiles
    let damage: DamageRecord
    var log: TombstoneLog
    var segments = SegmentTable()
    var counters = ChunkStoreCounters()
    /// The tombstone log position that the index has stored.
    var position = TombstonePosition.start
    /// Dead extents that could not be freed. The running store records and frees them later.
    var stale: [StaleCopy] = []
    /// The index has no marks and no position: it is new, or was not finished.
    var isRebuild = false
    var found: [UInt32: FoundSegment] = [:]
    /// Index changes that have not been written yet.
    var batch: [ChunkID: ChunkEntry] = [:]
    /// Extents to free once `batch` is written.
    var dead: [StaleCopy] = []
    /// The page numbers of dropped extents, by segment. Each takes about 8 bytes, and an index
    /// rebuild collects all drops in the tombstone log, whose files are kept for 30 days.
    var dropped: [UInt32: Set<UInt32>] = [:]
    let unreadable = UnreadablePages()
    /// Segments with chunks or holes that still need a sync.
    var unsynced: Set<UInt32> = []

    /// The state of a segment file during recovery.
    struct FoundSegment {
        var header: SegmentHeader
        /// The offset at which the scan starts.
        var mark: Int
        /// The end of the allocated space: past every extent known to the scan, the log or the
        /// index.
        var next: Int
        /// The offset of the first unreadable extent. The next recovery scans from there again.
        var unreadableFrom: Int?
        /// Its header could not be decoded.
        var hasBadHeader = false
        /// Its file was truncated or overwritten: it takes no more chunks.
        var isDamaged = false

        /// Marks the space up to `end` as allocated. Clamped, because a record may point past the
        /// end of the segment.
        mutating func markAllocated(_ end: Int) { next = max(next, min(end, header.bytes)) }
    }

    static let storeFile = "store"

    /// - Parameter isDiskFull: Keeps the changes to the index in memory.
    /// - Throws: ``ChunkStoreError/unusable(_:)``, or an error of the disk or of SQLite.
    init(
        disk: any ChunkDisk, indexPath: String, tombstoneFileBytes: Int?, clocks: any Clocks,
        isDiskFull: Bool = false
    ) throws {
        ChunkStoreLimits.check()
        self.disk = disk
        self.indexPath = indexPath
        self.clocks = clocks
        files = SegmentFiles(disk: disk)
        damage = DamageRecord(indexPath: indexPath)
        let names = try disk.list()
        identity = try Self.identity(disk, names)
        log = TombstoneLog(
            disk: disk, store: identity,
            fileBytes: tombstoneFileBytes ?? ChunkStoreLimits.tombstoneFileBytes)
        let isNew: Bool
        let isLost: Bool
        (index, isNew, isLost) = try Self.openIndex(
            indexPath, oldestTombstones: names.compactMap(TombstoneLog.number(ofFile:)).min(),
            isDiskFull: isDiskFull)
        let isUsed = names.contains { SegmentHeader.number(ofFile: $0) != nil }
        if isNew, isUsed { counters.indexRebuilds = 1 }
        if isLost, isUsed {
            // Without the old index, there is no way to tell whether segments are missing too.
            damage.record("the index was lost and has been rebuilt")
        }
        try recover(names)
        // A recreated `store` file has format version 1; raise it if the store holds fragments.
        try restoreVersion()
        // With `isDiskFull`, the index's changes are in memory. To bound them, further writes fail
        // until there is space. Otherwise this has no effect.
        index.pool.refuseDeferredWrites()
        counters.unreadablePages = UInt64(unreadable.count)
    }

    // MARK: The store and its index

    /// Reads the store's identity from the file `store`, creating that file if necessary.
    private static func identity(
        _ disk: any ChunkDisk, _ names: [String]
    ) throws -> StorageIdentity {
        let isUsed = names.contains {
            SegmentHeader.number(ofFile: $0) != nil || TombstoneLog.number(ofFile: $0) != nil
        }
        if names.contains(storeFile) {
            let file = try disk.open(storeFile)
            let bytes = try file.read(0..<SegmentHeader.byteCount)
            do {
                let store = try SegmentHeader.decode(bytes, versions: StoreFile.versions).store
                if !isUsed {
                    // The process that created the file may have crashed before its sync.
                    try file.writeAgain(0..<SegmentHeader.byteCount)
                    try file.sync()
                }
                return store
            } catch HeaderProblem.unknownVersion(let version) {
                throw ChunkStoreError.unusable(
                    "the chunk store has format version \(version); this binary supports "
                        + "1 to \(StoreFile.versions.upperBound)")
            } catch is HeaderProblem {
                // Its creation was interrupted, or it is damaged. Other files have the identity
                // too.
                if isUsed, try formerIdentity(disk, names) == nil {
                    throw ChunkStoreError.unusable("the file 'store' is damaged")
                }
            }
        }
        var random = Randomness.system
        let store = try formerIdentity(disk, names) ?? .random(using: &random)
        let file = try disk.create(storeFile, bytes: ChunkStoreLimits.alignment)
        try file.write(StoreFile.header(of: store, version: SegmentHeader.version), at: 0)
        try file.sync()
        return store
    }

    /// The store's identity according to the other files, for when `store` is deleted or damaged.
    private static func formerIdentity(
        _ disk: any ChunkDisk, _ names: [String]
    ) throws -> StorageIdentity? {
        for name in names.sorted(by: >)
        where SegmentHeader.number(ofFile: name) ?? TombstoneLog.number(ofFile: name) != nil {
            let bytes = try disk.open(name).read(0..<SegmentHeader.byteCount)
            if let header = try? SegmentHeader.decode(bytes, versions: StoreFile.versions) {
                return header.store
            }
        }
        return nil
    }

    /// The file in which ``IndexDamage`` records that the index needs a check or rebuild.
    static func markerPath(ofIndex path: String) -> String { path + ".damaged" }

    /// - Parameter oldestTombstones: The number of the oldest tombstone file, if there is any.
    /// - Returns: The index, whether it was newly created, and whether the old one was lost to
    ///   damage.
    private static func openIndex(
        _ path: String, oldestTombstones: UInt32?, isDiskFull: Bool
    ) throws -> (ChunkIndex, isNew: Bool, isLost: Bool) {
        // After a failed sync by an earlier process, parts of SQLite's write-ahead log may be only
        // in the page cache.
        try DurableFile.rewriteAndSync(path + "-wal")
        try FileSync.removeDatabase(ChunkStore.conversionPath(ofIndex: path))
        let marker = markerPath(ofIndex: path)
        let bytes = try FileStatus(path: path)?.bytes ?? 0
        let isMissing = bytes == 0
        if bytes >= ChunkStoreLimits.largeIndexBytes { FileDisk.load(path, bytes: bytes) }
        let indexDamage = IndexDamage(at: marker)
        var isLost = true
        if indexDamage != .certain, !isMissing, !SQLiteConnection.hasDamagedLog(at: path) {
            do {
                let index = try ChunkIndex(path: path, defersWrites: isDiskFull)
                // A transient disk error looks like damage, and a rebuild takes hours, so check
                // first.
                if indexDamage == .possible { try index.check() }
                unlink(marker)
                let position = try index.marks().tombstones
                // An index that predates the remaining tombstone files is an old copy that was
                // restored.
                let isBehind = position != .start && position.file < oldestTombstones ?? 0
                if !isBehind { return (index, false, false) }
                // This is not damage if the position is at the start of a file: recovery removes an
                // empty tombstone file, and a power cut may keep the index from moving past it.
                isLost = position.offset > SegmentHeader.byteCount
                index.close()
            } catch {
                guard isDamage(error) || error is ChunkIndex.IndexOfOtherVersion else {
                    throw error
                }
            }
        }
        for suffix in ["", "-wal", "-shm", "-journal"] { unlink(path + suffix) }
        // The old index must not reappear after a power loss, because the extents that it refers to
        // may be allocated again.
        let slash = path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "."
        try DurableFile.syncDirectory(slash)
        let index = try ChunkIndex(path: path, defersWrites: isDiskFull)
        unlink(marker)
        return (index, true, isLost)
    }

    /// Whether the error means that the index file is corrupt or unreadable, as opposed to a full
    /// disk or missing permissions.
    static func isDamage(_ error: any Error) -> Bool {
        if error is ChunkIndex.ImpossibleRow { return true }
        guard let error = error as? SQLiteError else { return false }
        // SQLITE_IOERR_READ, a macro that Swift cannot import.
        let readFailed: Int32 = SQLITE_IOERR | 1 << 8
        return error.isDamage || error.code == readFailed || error.code & 0xFF == SQLITE_ERROR
    }

    static func isFull(_ error: any Error) -> Bool {
        (error as? SQLiteError)?.isFull == true
    }

    /// Whether opening a store failed on a full disk.
    static func lacksSpace(_ error: any Error) -> Bool {
        if case DiskError.full = error { return true }
        // SQLITE_IOERR_SHMSIZE: the log's shared memory file cannot grow.
        return isFull(error) || (error as? SQLiteError)?.code == SQLITE_IOERR | 19 << 8
    }
}

extension ChunkStore {
    /// The disk and file sizes that a simulation uses instead of real files.
    package struct SimulatedStore: Sendable {
        package var disk: any ChunkDisk
        package var segmentBytes: Int
        package var tombstoneFileBytes: Int

        package init(disk: any ChunkDisk, segmentBytes: Int, tombstoneFileBytes: Int) {
            self.disk = disk
            self.segmentBytes = segmentBytes
            self.tombstoneFileBytes = tombstoneFileBytes
        }
    }

    /// Opens the store in `directory`, or creates one there.
    ///
    /// - Parameters:
    ///   - capacityBytes: The most that chunks may use, including headers and padding. `nil` means
    ///     all that the file system has.
    ///   - keptFreeBytes: Free space that chunks leave to other users of the file system.
    ///   - name: The prefix of the store's thread names.
    ///   - simulated: Replaces the segment and tombstone files. The index is still in `directory`.
    package static func open(
        directory: String, capacityBytes: Int?, keptFreeBytes: Int = 0, name: String = "chunk",
        clocks: any Clocks = SystemClocks(), simulated: SimulatedStore? = nil
    ) async throws(ChunkStoreError) -> ChunkStore {
        let thread = DiskThread(name: name + "-open", jobCountMax: 1)
        defer { thread.stop() }
        do {
            return try await thread.run {
                _ = try FileDisk(directory: directory)
                let disk: any ChunkDisk =
                    try simulated?.disk ?? FileDisk(directory: directory + "/segments")
                return try open(
                    disk: disk, indexPath: directory + "/index.sqlite",
                    capacityBytes: capacityBytes, keptFreeBytes: keptFreeBytes,
                    segmentBytes: simulated?.segmentBytes,
                    tombstoneFileBytes: simulated?.tombstoneFileBytes, name: name, clocks: clocks)
            }
        } catch let error as ChunkStoreError {
            throw error
        } catch {
            throw Recovery.lacksSpace(error) ? .full : .unusable("\(error)")
        }
    }

    /// Opens the store on the given disk. Blocks.
    static func open(
        disk: any ChunkDisk, indexPath: String, capacityBytes: Int?, keptFreeBytes: Int = 0,
        segmentBytes: Int? = nil, tombstoneFileBytes: Int? = nil, name: String = "chunk",
        clocks: any Clocks = SystemClocks()
    ) throws -> ChunkStore {
        let space = ChunkSpace(capacityBytes: capacityBytes, keptFreeBytes: keptFreeBytes)
        func recover(isDiskFull: Bool = false) throws -> ChunkStore {
            do {
                let recovered = try Recovery(
                    disk: disk, indexPath: indexPath, tombstoneFileBytes: tombstoneFileBytes,
                    clocks: clocks, isDiskFull: isDiskFull)
                return ChunkStore(recovered, space: space, segmentBytes: segmentBytes, name: name)
            } catch let error as SQLiteError where !isDiskFull && Recovery.lacksSpace(error) {
                return try recover(isDiskFull: true)
            }
        }
        do {
            return try recover()
        } catch {
            // Recovery can find damage late, when it counts the index's rows. Mark the index and
            // try once more.
            guard Recovery.isDamage(error) else { throw error }
            try IndexDamage.record(error, at: Recovery.markerPath(ofIndex: indexPath))
            return try recover()
        }
    }
}
