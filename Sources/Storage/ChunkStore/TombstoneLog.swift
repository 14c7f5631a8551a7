import Core
import Foundation

/// An offset in the tombstone log. The index stores one as its checkpoint: it reflects all earlier
/// records, and the holes of their extents are on stable storage.
struct TombstonePosition: Hashable, Sendable, Comparable {
    var file: UInt32
    var offset: Int

    static let start = TombstonePosition(file: 0, offset: 0)

    static func < (left: Self, right: Self) -> Bool {
        (left.file, left.offset) < (right.file, right.offset)
    }
}

/// The durable log of deleted chunks and dropped copies, which keeps recovery from bringing them
/// back. It consists of fixed-size files that are filled in turn. Each begins with a
/// ``SegmentHeader`` of kind 0, followed by ``TombstoneRecord``s. One empty spare file is
/// preallocated, so that a full disk still accepts at least a file's worth of deletes. Not
/// thread-safe.
struct TombstoneLog {
    /// The file format version. Files of version 1 have shorter records; they are read but not
    /// appended to.
    static let version: UInt16 = 2

    private let disk: any ChunkDisk
    private let store: StorageIdentity
    private let fileBytes: Int
    private var file: (any ChunkFile)?
    /// The preallocated next file.
    private var spare: (number: UInt32, file: any ChunkFile)?
    /// Where the next record goes.
    private(set) var end: TombstonePosition
    /// All files except the spare, oldest first, each with the time of its newest record if known.
    private var files: [(number: UInt32, newest: Int64?)] = []

    static func fileName(_ number: UInt32) -> String {
        let digits = String(number, radix: 16)
        return "deleted-" + String(repeating: "0", count: 8 - digits.count) + digits
    }

    static func number(ofFile name: String) -> UInt32? {
        guard name.utf8.count == 16, let number = UInt32(name.dropFirst(8), radix: 16),
            ChunkStoreLimits.fileNumbers.contains(number), fileName(number) == name
        else { return nil }
        return number
    }

    init(disk: any ChunkDisk, store: StorageIdentity, fileBytes: Int) {
        self.disk = disk
        self.store = store
        self.fileBytes = fileBytes
        end = .start
    }

    /// The number of records that fit one file, which is also the limit for one append.
    var recordsPerFile: Int { (fileBytes - SegmentHeader.byteCount) / TombstoneRecord.byteCount }

    // MARK: Appending

    /// Appends the records and syncs them, so that they are durable when this returns.
    ///
    /// - Parameter records: At most ``recordsPerFile``.
    /// - Throws: ``DiskError/full`` before anything was written. After any other error, the caller
    ///   must stop the store.
    mutating func append(_ records: [TombstoneRecord]) throws(DiskError) {
        let bytes = records.count * TombstoneRecord.byteCount
        precondition(records.count <= recordsPerFile, "a group fits one file")
        if file == nil || end.offset + bytes > fileBytes { try rotate() }
        guard let file else { preconditionFailure("the file must have been created") }
        var writer = RecordWriter(capacity: bytes)
        for record in records { record.append(to: &writer) }
        try file.write(writer.bytes, at: end.offset)
        if !Mutation.isOnForTest(.tombstoneUnsynced) { try file.sync() }
        if let damage = try damage(of: file, number: end.file) { throw .failed(damage) }
        end.offset += bytes
        let times = records.map(\.milliseconds) + [files[files.count - 1].newest ?? 0]
        files[files.count - 1].newest = times.max()
    }

    /// Describes how the current or spare file was deleted, replaced or truncated from outside;
    /// `nil` if both are intact.
    func damage() throws(DiskError) -> String? {
        if let file, let damage = try damage(of: file, number: end.file) { return damage }
        guard let spare else { return nil }
        return try damage(of: spare.file, number: spare.number)
    }

    private func damage(of file: any ChunkFile, number: UInt32) throws(DiskError) -> String? {
        let name = Self.fileName(number)
        return try FileStatus.change(to: try disk.status(name), of: file, bytes: fileBytes)
            .map { "the tombstone file \(name) was \($0)" }
    }

    /// Creates the current and the spare file if they do not exist.
    ///
    /// - Throws: ``DiskError/full``: the existing files remain usable, and the call may be
    ///   repeated.
    mutating func prepare() throws(DiskError) {
        if file == nil { try rotate() }
        if spare == nil {
            let number = end.file + 1
            spare = (number, try createFile(number))
        }
    }

    private mutating func rotate() throws(DiskError) {
        let number = spare?.number ?? max(files.last?.number ?? 0, end.file) + 1
        if let spare { file = spare.file } else { file = try createFile(number) }
        spare = nil
        end = TombstonePosition(file: number, offset: SegmentHeader.byteCount)
        files.append((number, 0))
    }

    private func createFile(_ number: UInt32) throws(DiskError) -> any ChunkFile {
        let file = try disk.create(Self.fileName(number), bytes: fileBytes)
        let header = SegmentHeader(
            kind: nil, number: number, store: store, identity: StorageIdentity(high: 0, low: 0),
            bytes: fileBytes, version: Self.version)
        try file.write(header.encoded(), at: 0)
        try file.sync()
        return file
    }

    // MARK: Opening

    /// A file that was read during recovery.
    private struct Found {
        let number: UInt32
        let file: any ChunkFile
        /// Whether records may be appended.
        let isAppendable: Bool
        var newest: Int64 = 0
        /// The offset after its last record; `nil` if it has none.
        var end: Int?
    }

    /// Reads the existing files, and positions the log after their last record.
    ///
    /// - Parameters:
    ///   - position: The index reflects all records before it.
    ///   - isAllNeeded: Also reads the files before `position`, which cover 30 days.
    ///   - unreadable: Reads past bad pages. If a record is lost, the sweep (the periodic deletion
    ///     of chunks that no object refers to) deletes its chunk again.
    ///   - found: Receives each record in order, and whether it is after `position`. The record is
    ///     on stable storage by then.
    /// - Returns: The number of damaged records that are followed by valid ones.
    /// - Throws: ``RecoveryProblem`` for a file of another version.
    mutating func recover(
        numbers: [UInt32], from position: TombstonePosition, isAllNeeded: Bool,
        _ unreadable: UnreadablePages, found: (TombstoneRecord, _ isNew: Bool) throws -> Void
    ) throws -> Int {
        var damaged = 0
        var all: [Found] = []
        for number in numbers.sorted() {
            if number < position.file, !isAllNeeded {
                files.append((number, nil))
                continue
            }
            let file = try disk.open(Self.fileName(number))
            let size = try file.size()
            let failuresBefore = unreadable.failureCount
            let bytes = try unreadable.read(
                0..<min(size, max(fileBytes, ChunkStoreLimits.tombstoneFileBytes)), of: file,
                named: Self.fileName(number))
            let isReadable = unreadable.failureCount == failuresBefore
            // A crashed process may have left these records only in the page cache.
            if number >= position.file {
                let start = number == position.file ? position.offset : 0
                let end = Self.usedBytes(bytes)
                if isReadable {
                    try file.writeAgain(min(start, end)..<end)
                } else {
                    try Self.writeAgain(bytes, in: file, from: start, to: end)
                }
                try file.sync()
            }
            // Do not append to a file with unreadable pages: a partial write to such a page fails.
            let isAppendable =
                try hasCurrentHeader(bytes, number) && size >= fileBytes && isReadable
            var one = Found(number: number, file: file, isAppendable: isAppendable)
            damaged += try Self.read(bytes, of: &one, after: position, found: found)
            all.append(one)
        }
        try resume(after: all, position)
        return damaged
    }

    /// Rewrites the pages from `start` to `end`, except the unreadable ones, which are zeros in
    /// `bytes`.
    private static func writeAgain(
        _ bytes: [UInt8], in file: any ChunkFile, from start: Int, to end: Int
    ) throws(DiskError) {
        let page = ChunkStoreLimits.alignment
        for place in stride(from: start / page * page, to: end, by: page)
        where blankBytes(bytes, at: place) == 0 {
            try file.writeAgain(place..<min(place + page, end))
        }
    }

    /// - Returns: Whether the header is valid, belongs to this file and has the current version.
    private func hasCurrentHeader(_ bytes: [UInt8], _ number: UInt32) throws -> Bool {
        do throws(HeaderProblem) {
            let header = try SegmentHeader.decode(bytes, versions: 1...Self.version)
            return header.store == store && header.number == number
                && header.version == Self.version
        } catch .unknownVersion(let version) {
            throw RecoveryProblem.unknownVersion(file: Self.fileName(number), version: version)
        } catch {
            // The file's creation was interrupted, or its header is damaged. The records are still
            // usable, because each has its own checksum.
            return false
        }
    }

    /// Makes the last file with records the current one, and an empty file after it the spare.
    /// Other empty files after it are removed.
    private mutating func resume(
        after all: [Found], _ position: TombstonePosition
    ) throws(DiskError) {
        let used = all.lastIndex { $0.end != nil } ?? -1
        for one in all[..<(used + 1)] { files.append((one.number, one.newest)) }
        if used >= 0 {
            let last = all[used]
            end = TombstonePosition(file: last.number, offset: last.end!)
            file = last.isAppendable ? last.file : nil
        }
        // The index is ahead of the log if records were lost or damaged. New records must come
        // after its position, or the next recovery would skip them.
        if end < position {
            if end.file != position.file { file = nil }
            end = position
        }
        for one in all[(used + 1)...] {
            if one.isAppendable, spare == nil, one.number > end.file {
                spare = (one.number, one.file)
            } else {
                try disk.remove(Self.fileName(one.number))
            }
        }
        // A crash may have come between the creation of the first file and its first record.
        if file == nil, spare != nil { try rotate() }
    }

    /// Passes each valid record to `found`, and whether it is after `position`.
    ///
    /// - Returns: The number of invalid 32-byte units before a valid record. Those at the end of
    ///   the file may be an unfinished append, and do not count as damage.
    private static func read(
        _ bytes: [UInt8], of file: inout Found, after position: TombstonePosition,
        found: (TombstoneRecord, Bool) throws -> Void
    ) throws -> Int {
        var suspects = 0
        var damaged = 0
        var offset = SegmentHeader.byteCount
        let step = TombstoneRecord.byteCountOfVersion1
        while offset + step <= bytes.count {
            let blank = blankBytes(bytes, at: offset)
            if blank > 0 {
                suspects += blank / step
                offset += blank
                continue
            }
            let result = bytes.withUnsafeBytes { raw in
                Result { () throws(HeaderProblem) in
                    try TombstoneRecord.decode(raw.part(offset..<raw.count))
                }
            }
            switch result {
            case .success(let (record, count)):
                damaged += suspects
                suspects = 0
                offset += count
                file.end = offset
                file.newest = max(file.newest, record.milliseconds)
                let place = TombstonePosition(file: file.number, offset: offset)
                try found(record, place > position)
            case .failure:
                suspects += 1
                offset += step
            }
        }
        return damaged
    }

    /// - Returns: The offset at which the trailing blank pages begin.
    private static func usedBytes(_ bytes: [UInt8]) -> Int {
        let pages = stride(from: 0, to: bytes.count, by: ChunkStoreLimits.alignment)
        let last = pages.reversed().first { blankBytes(bytes, at: $0) == 0 }
        return last.map { min($0 + ChunkStoreLimits.alignment, bytes.count) } ?? 0
    }

    /// Lets callers skip blank pages, which make up most of a file and are slow to parse.
    ///
    /// - Returns: The page size if a page of zeros begins at `offset`; otherwise 0.
    private static func blankBytes(_ bytes: [UInt8], at offset: Int) -> Int {
        let page = ChunkStoreLimits.alignment
        guard offset % page == 0, offset + page <= bytes.count else { return 0 }
        return bytes.withUnsafeBytes { raw in
            let start = raw.baseAddress! + offset
            return raw[offset] == 0 && memcmp(start, start + 1, page - 1) == 0 ? page : 0
        }
    }

    // MARK: Expiry

    /// The oldest file whose records are all older than `cutoff` and before `position`; never the
    /// current file.
    ///
    /// - Returns: If `isKnown` is `false`, the file's age is unknown. Read the file, pass the
    ///   result to ``setNewestTime(_:ofFile:)``, and call this again.
    func expired(
        before cutoff: Int64, _ position: TombstonePosition
    ) -> (number: UInt32, isKnown: Bool)? {
        for (number, newest) in files.dropLast() where number < position.file {
            guard let newest else { return (number, false) }
            if newest < cutoff { return (number, true) }
            // Later files are newer still, unless this one was written while the clock was ahead.
            if newest <= cutoff + ChunkStoreLimits.tombstoneMilliseconds { return nil }
        }
        return nil
    }

    /// - Parameter newest: The time of the file's newest record; `nil` if the file is unreadable,
    ///   in which case it is skipped until the next start.
    mutating func setNewestTime(_ newest: Int64?, ofFile number: UInt32) {
        guard let place = files.firstIndex(where: { $0.number == number }) else { return }
        files[place].newest = newest ?? .max
    }

    /// Reads the time of a file's newest record, and its deleted chunks. For any file but the
    /// current one, this may be called on a copy of the log, without a lock.
    func records(inFile number: UInt32) throws -> (newest: Int64, deleted: [ChunkID]) {
        let file = try disk.open(Self.fileName(number))
        let bytes = try UnreadablePages().read(
            0..<min(try file.size(), max(fileBytes, ChunkStoreLimits.tombstoneFileBytes)),
            of: file, named: Self.fileName(number))
        var chunks: [ChunkID] = []
        var found = Found(number: number, file: file, isAppendable: false)
        _ = try Self.read(bytes, of: &found, after: .start) { record, _ in
            if record.kind == .deleted { chunks.append(record.chunk) }
        }
        return (found.newest, chunks)
    }

    mutating func removeFile(_ number: UInt32) throws(DiskError) {
        try disk.remove(Self.fileName(number))
        files.removeAll { $0.number == number }
    }
}

/// Why a store cannot be opened.
enum RecoveryProblem: Error, Equatable {
    case unknownVersion(file: String, version: UInt16)
}
