import Core
import Foundation

/// A place in the tombstone files. The index has one: what earlier records say is in it, and the
/// holes of the extents that they name are on stable storage.
struct TombstonePosition: Hashable, Sendable, Comparable {
    var file: UInt32
    var offset: Int

    static let start = TombstonePosition(file: 0, offset: 0)

    static func < (left: Self, right: Self) -> Bool {
        (left.file, left.offset) < (right.file, right.offset)
    }
}

/// The durable list of what was deleted: files of fixed size, filled one after another. Each begins
/// with a ``SegmentHeader`` of kind 0, then come ``TombstoneRecord``s. One empty file is kept
/// ahead, so that a disk without room takes deletes still: at least as many as fill a file. Used
/// from one thread at a time.
struct TombstoneLog {
    /// Of the files. Version 1 had shorter records; such files are read and not added to.
    static let version: UInt16 = 2

    private let disk: any ChunkDisk
    private let store: StorageIdentity
    private let fileBytes: Int
    private var file: (any ChunkFile)?
    /// The next file, empty.
    private var spare: (number: UInt32, file: any ChunkFile)?
    /// Where the next record goes.
    private(set) var end: TombstonePosition
    /// Files that are there, but the spare, with the time of their newest record where that is
    /// known; oldest first.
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

    /// Records that fit one file, hence one group.
    var recordsPerFile: Int { (fileBytes - SegmentHeader.byteCount) / TombstoneRecord.byteCount }

    // MARK: Adding

    /// Appends and syncs: what the records say is so for good when this returns.
    ///
    /// - Parameter records: At most ``recordsPerFile``.
    /// - Throws: ``DiskError/full`` before anything was written; other errors poison the store.
    mutating func append(_ records: [TombstoneRecord]) throws(DiskError) {
        let bytes = records.count * TombstoneRecord.byteCount
        precondition(records.count <= recordsPerFile, "a group fits one file")
        if file == nil || end.offset + bytes > fileBytes { try rotate() }
        guard let file else { preconditionFailure("a file was made") }
        var writer = RecordWriter(capacity: bytes)
        for record in records { record.append(to: &writer) }
        try file.write(writer.bytes, at: end.offset)
        if !Mutation.isOn(.tombstoneUnsynced) { try file.sync() }
        if let damage = try damage(of: file, number: end.file) { throw .failed(damage) }
        end.offset += bytes
        let times = records.map(\.milliseconds) + [files[files.count - 1].newest ?? 0]
        files[files.count - 1].newest = times.max()
    }

    /// What was done from outside to the file in use or to the spare; `nil` if nothing was.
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

    /// Makes the file in use and the one after it, where they are not there.
    ///
    /// - Throws: ``DiskError/full``: what is there serves on; call it again.
    mutating func prepare() throws(DiskError) {
        if file == nil { try rotate() }
        if spare == nil {
            let number = end.file + 1
            spare = (number, try make(number))
        }
    }

    private mutating func rotate() throws(DiskError) {
        let number = spare?.number ?? max(files.last?.number ?? 0, end.file) + 1
        if let spare { file = spare.file } else { file = try make(number) }
        spare = nil
        end = TombstonePosition(file: number, offset: SegmentHeader.byteCount)
        files.append((number, 0))
    }

    private func make(_ number: UInt32) throws(DiskError) -> any ChunkFile {
        let file = try disk.create(Self.fileName(number), bytes: fileBytes)
        let header = SegmentHeader(
            kind: nil, number: number, store: store, identity: StorageIdentity(high: 0, low: 0),
            bytes: fileBytes, version: Self.version)
        try file.write(header.encoded(), at: 0)
        try file.sync()
        return file
    }

    // MARK: Opening

    /// A file as it was found.
    private struct Found {
        let number: UInt32
        let file: any ChunkFile
        /// Whether records may be added.
        let isOpen: Bool
        var newest: Int64 = 0
        /// After its last record; `nil` if nothing was ever written there.
        var end: Int?
    }

    /// Reads what is on disk and goes on after it.
    ///
    /// - Parameters:
    ///   - position: The index has what comes before.
    ///   - isAllNeeded: Reads files too that end before the position: 30 days of them.
    ///   - unreadable: Reads the files. A record that is lost gives its chunk back to the sweep.
    ///   - found: Takes each record in order, and whether it is after the position; what it gets
    ///     is on stable storage.
    /// - Returns: Records that are damaged although others follow them.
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
            let isWhole = unreadable.failureCount == failuresBefore
            // A process that died may have left it in memory alone.
            if number >= position.file {
                let start = number == position.file ? position.offset : 0
                let end = Self.usedBytes(bytes)
                if isWhole {
                    try file.writeAgain(min(start, end)..<end)
                } else {
                    try Self.writeAgain(bytes, in: file, from: start, to: end)
                }
                try file.sync()
            }
            // Nothing is added beside what can't be read: a part of such a page can't be written.
            let isOpen = try isOurs(bytes, number) && size >= fileBytes && isWhole
            var one = Found(number: number, file: file, isOpen: isOpen)
            damaged += try Self.read(bytes, of: &one, after: position, found: found)
            all.append(one)
        }
        try goOn(after: all, position)
        return damaged
    }

    /// Leaves alone what could not be read, which is blank in `bytes`.
    private static func writeAgain(
        _ bytes: [UInt8], in file: any ChunkFile, from start: Int, to end: Int
    ) throws(DiskError) {
        let page = ChunkStoreLimits.alignment
        for place in stride(from: start / page * page, to: end, by: page)
        where blankBytes(bytes, at: place) == 0 {
            try file.writeAgain(place..<min(place + page, end))
        }
    }

    /// - Returns: Whether the header is good and of the version that is written now.
    private func isOurs(_ bytes: [UInt8], _ number: UInt32) throws -> Bool {
        do throws(HeaderProblem) {
            let header = try SegmentHeader.decode(bytes, versions: 1...Self.version)
            return header.store == store && header.number == number
                && header.version == Self.version
        } catch .unknownVersion(let version) {
            throw RecoveryProblem.unknownVersion(file: Self.fileName(number), version: version)
        } catch {
            // Its creation was cut off, or it is damaged: the records speak for themselves by
            // their checksums.
            return false
        }
    }

    /// The last file with records is the one in use; one after it is the spare.
    private mutating func goOn(
        after all: [Found], _ position: TombstonePosition
    ) throws(DiskError) {
        let used = all.lastIndex { $0.end != nil } ?? -1
        for one in all[..<(used + 1)] { files.append((one.number, one.newest)) }
        if used >= 0 {
            let last = all[used]
            end = TombstonePosition(file: last.number, offset: last.end!)
            file = last.isOpen ? last.file : nil
        }
        // Records of files that were lost, or that are damaged, were in the index: new ones must
        // come after them.
        if end < position {
            if end.file != position.file { file = nil }
            end = position
        }
        for one in all[(used + 1)...] {
            if one.isOpen, spare == nil, one.number > end.file {
                spare = (one.number, one.file)
            } else {
                try disk.remove(Self.fileName(one.number))
            }
        }
        // What made the first file may have died before its first record.
        if file == nil, spare != nil { try rotate() }
    }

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

    /// - Returns: Where blank pages begin that go on to the end.
    private static func usedBytes(_ bytes: [UInt8]) -> Int {
        let pages = stride(from: 0, to: bytes.count, by: ChunkStoreLimits.alignment)
        let last = pages.reversed().first { blankBytes(bytes, at: $0) == 0 }
        return last.map { min($0 + ChunkStoreLimits.alignment, bytes.count) } ?? 0
    }

    /// - Returns: Bytes of the page that begins there, if all are zeros: most of a file is, and to
    ///   look at each record's place takes long.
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
    /// one in use.
    ///
    /// - Returns: With `isKnown` `false` a file of which that is not known: read it,
    ///   ``note(_:ofFile:)`` what it says, and ask again.
    func expired(
        before cutoff: Int64, _ position: TombstonePosition
    ) -> (number: UInt32, isKnown: Bool)? {
        for (number, newest) in files.dropLast() where number < position.file {
            guard let newest else { return (number, false) }
            if newest < cutoff { return (number, true) }
            // Others are younger still, but for those that follow a time when the clock was ahead.
            if newest <= cutoff + ChunkStoreLimits.tombstoneMilliseconds { return nil }
        }
        return nil
    }

    /// - Parameter newest: When the last record of the file was made; `nil` where it can't be read:
    ///   it is passed over until the next start.
    mutating func note(_ newest: Int64?, ofFile number: UInt32) {
        guard let place = files.firstIndex(where: { $0.number == number }) else { return }
        files[place].newest = newest ?? .max
    }

    /// When the last record of a file was made, and which chunks the file says are deleted. Of a
    /// file that is not in use a copy of the log may read it, at any time.
    func records(inFile number: UInt32) throws -> (newest: Int64, deleted: [ChunkID]) {
        let file = try disk.open(Self.fileName(number))
        let bytes = try UnreadablePages().read(
            0..<min(try file.size(), max(fileBytes, ChunkStoreLimits.tombstoneFileBytes)),
            of: file, named: Self.fileName(number))
        var chunks: [ChunkID] = []
        var found = Found(number: number, file: file, isOpen: false)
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

/// Why a store can't be opened.
enum RecoveryProblem: Error, Equatable {
    case unknownVersion(file: String, version: UInt16)
}
