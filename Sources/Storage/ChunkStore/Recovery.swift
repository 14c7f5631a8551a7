import CSQLite
import Core
import Foundation
import SQLite

/// Opens a store: reads what is on the disk and brings the index up to it.
///
/// 1. The file `store` names the store and its version.
/// 2. The index is opened; one that is missing, damaged, behind the tombstones that are left or of
///    another version is made anew, empty.
/// 3. Segment files are looked at: which there are, and whose they are.
/// 4. Tombstones after the index's position are applied: a delete to its chunk, a drop to the one
///    extent that it names. Files that end before it are not read, where the index's sums can be
///    trusted.
/// 5. Each segment is scanned from the index's mark on. Extents that a drop named are passed over.
///    Those of a segment that was not sealed, and all where the index was made anew, are believed
///    only if their payload is whole.
/// 6. What was found is written again and synced before the index has it, since a process that died
///    may have left it in memory alone, and no sync writes what another failed to write. What is
///    dead becomes holes, and they are synced before marks and position pass them.
/// 7. Chunks that their segment's file no longer holds are forgotten, and the damage is recorded.
///    Those that were forgotten earlier, and are there again, are taken back.
///
/// Repeating any part of it changes nothing: recovery may itself be interrupted anywhere.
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
    /// What the index has as its position in the tombstones.
    var position = TombstonePosition.start
    /// What could not be freed: to be named again and freed later.
    var stale: [StaleCopy] = []
    /// The index has no marks and no position: it is new, or was not finished.
    var isRebuild = false
    var found: [UInt32: FoundSegment] = [:]
    var batch: [ChunkID: ChunkEntry] = [:]
    var dead: [StaleCopy] = []
    /// Offsets in pages of extents that drops name, by segment: 8 bytes or so each, of 30 days
    /// where the index is made anew.
    var dropped: [UInt32: Set<UInt32>] = [:]
    let unreadable = UnreadablePages()
    /// Segments with something that is not synced: chunks and holes.
    var unsynced: Set<UInt32> = []

    /// A segment file as recovery goes on.
    struct FoundSegment {
        var header: SegmentHeader
        /// Scanned from here on.
        var mark: Int
        /// Behind everything that a chunk, a record or the index knows of.
        var next: Int
        /// Where something begins that could not be read: the next opening looks again.
        var unreadableFrom: Int?
        /// Its header could not be decoded.
        var hasBadHeader = false
        /// Its file was truncated or overwritten: it takes no more chunks.
        var isDamaged = false

        /// The place was given: nothing is put before it again. A record may name one that can't
        /// be.
        mutating func raise(_ end: Int) { next = max(next, min(end, header.bytes)) }
    }

    static let storeFile = "store"

    /// - Parameter isDiskFull: Keeps the changes to the index in memory.
    /// - Throws: ``ChunkStoreError/unusable(_:)`` and what the disk says.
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
            // Without it, nothing tells whether segments are missing too.
            damage.raise("the index was lost and has been rebuilt")
        }
        try recover(names)
        try restoreVersion()
        index.pool.refuseDeferredWrites()
        counters.unreadablePages = UInt64(unreadable.count)
    }

    // MARK: The store and its index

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
                    try file.writeAgain(0..<SegmentHeader.byteCount)
                    try file.sync()
                }
                return store
            } catch HeaderProblem.unknownVersion(let version) {
                throw ChunkStoreError.unusable(
                    "the chunk store has format version \(version); this binary supports "
                        + "1 to \(StoreFile.versions.upperBound)")
            } catch is HeaderProblem {
                // Cut off while it was made, or damaged: then the other files name the store.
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

    /// The store that the other files name, for when the file `store` is deleted or damaged.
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

    static func markerPath(ofIndex path: String) -> String { path + ".damaged" }

    /// - Returns: The index, whether it is empty for being new, and whether that is for damage.
    private static func openIndex(
        _ path: String, oldestTombstones: UInt32?, isDiskFull: Bool
    ) throws -> (ChunkIndex, isNew: Bool, isLost: Bool) {
        try DurableFile.confirm(path + "-wal")
        try FileSync.removeDatabase(ChunkStore.conversionPath(ofIndex: path))
        let marker = markerPath(ofIndex: path)
        let isMissing = try FileStatus(path: path)?.bytes ?? 0 == 0
        let doubt = IndexDoubt(at: marker)
        var isLost = true
        if doubt != .certain, !isMissing, !SQLiteConnection.hasDamagedLog(at: path) {
            do {
                let index = try ChunkIndex(path: path, defersWrites: isDiskFull)
                // A disk that failed for a moment looks the same, and to make it anew takes hours.
                if doubt == .possible { try index.check() }
                unlink(marker)
                let position = try index.marks().tombstones
                // Of a time before tombstones that are gone by now: a copy that somebody put
                // back.
                let isBehind = position != .start && position.file < oldestTombstones ?? 0
                if !isBehind { return (index, false, false) }
                // Opening removes an empty tombstone file, and a power cut may keep the index from
                // moving past it.
                isLost = position.offset > SegmentHeader.byteCount
                index.close()
            } catch {
                guard isDamage(error) || error is ChunkIndex.IndexOfOtherVersion else {
                    throw error
                }
            }
        }
        for suffix in ["", "-wal", "-shm", "-journal"] { unlink(path + suffix) }
        // The former one must not come back with a power loss: places are given anew from now on.
        let slash = path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "."
        try DurableFile.syncDirectory(slash)
        let index = try ChunkIndex(path: path, defersWrites: isDiskFull)
        unlink(marker)
        return (index, true, isLost)
    }

    /// Whether the index file itself is bad, or can't be read where it lies, as opposed to a disk
    /// without room or rights.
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
    /// What a simulation puts in the place of a store's files.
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

    /// Opens the store in `directory`, or makes one there.
    ///
    /// - Parameters:
    ///   - capacityBytes: What chunks may take, headers and rounding included. `nil`: whatever the
    ///     file system has.
    ///   - keptFreeBytes: Free space that chunks leave to other users of the file system.
    ///   - name: Begins the names of its threads.
    ///   - simulated: Keeps segments and tombstones instead of files; the index lies in `directory`
    ///     all the same.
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

    /// The same on a given disk. Blocks.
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
            // Most of the index is read only when its chunks are counted.
            guard Recovery.isDamage(error) else { throw error }
            try IndexDoubt.note(error, at: Recovery.markerPath(ofIndex: indexPath))
            return try recover()
        }
    }
}
