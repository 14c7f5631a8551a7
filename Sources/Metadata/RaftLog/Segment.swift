import Core

/// One preallocated file of the Raft log, which holds a sequence of checksummed records.
struct Segment {
    let number: UInt32
    let file: any LogFile
    /// A random number that every record in the file repeats, so that foreign bytes are not
    /// mistaken for a record.
    let salt: UInt64
    /// Where the last record ends.
    var end: Int

    /// Rewrites the records from `start` on, so that the next sync really stores them. After a
    /// failed sync in an earlier process, the page cache may still serve those bytes but treat them
    /// as clean, so that no later sync would write them.
    func rewrite(from start: Int) throws(DiskError) {
        if Mutation.isOnForTest(.logNotConfirmed) { return }
        for offset in stride(from: start, to: end, by: RaftLogLimits.scanBytes) {
            let bytes = try file.read(offset..<min(offset + RaftLogLimits.scanBytes, end))
            do { try file.write(bytes, at: offset) } catch {
                // Only copy-on-write file systems need free space to overwrite, and they discard
                // cached data that they failed to write.
                guard error.isFull else { throw error }
                return
            }
        }
    }

    static func name(_ number: UInt32) -> String {
        "raft-" + Hex.encode(number.bigEndianBytes) + ".log"
    }

    /// - Returns: `nil` for files that are not segments.
    static func number(ofName name: String) -> UInt32? {
        guard name.count == 17, name.hasPrefix("raft-"), name.hasSuffix(".log") else { return nil }
        guard let number = UInt32(name.dropFirst(5).dropLast(4), radix: 16) else { return nil }
        return Segment.name(number) == name ? number : nil
    }
}

/// The start of the payload of a segment's first record. Items with each Raft group's hard state
/// and mark (the position up to which its log is compacted) follow, so that older segments are not
/// needed for those. Little-endian.
///
/// | offset | bytes | field       |                                                               |
/// |-------:|------:|-------------|---------------------------------------------------------------|
/// |      0 |     4 | number      | as in the file's name                                         |
/// |      4 |     4 | previousEnd | where the previous segment's records end; 0 for the first one |
///
/// Recovery compares `previousEnd` with the records that it finds, to detect a damaged end of the
/// previous segment.
struct SegmentHead: Hashable {
    static let byteCount = 8
    var number: UInt32
    var previousEnd: UInt32
}

/// Reads and verifies a segment's records during recovery, through a read-ahead buffer (`window`).
struct SegmentReader {
    let file: any LogFile
    let fileBytes: Int
    private var window: [UInt8] = []
    private var windowStart = 0

    init(_ file: any LogFile) throws(DiskError) {
        self.file = file
        self.fileBytes = try file.size()
    }

    /// Makes the window hold at least `count` bytes from `offset`, if the file has them.
    ///
    /// - Returns: The index in `window` that corresponds to `offset`.
    private mutating func load(_ offset: Int, count: Int) throws(DiskError) -> Int {
        let end = min(offset + count, fileBytes)
        if offset < windowStart || end > windowStart + window.count {
            let windowEnd = min(max(end, offset + RaftLogLimits.scanBytes), fileBytes)
            window = try file.read(offset..<max(windowEnd, offset))
            windowStart = offset
        }
        return offset - windowStart
    }

    /// A record read and verified.
    struct Record {
        var header: RecordHeader
        /// The whole record.
        var bytes: [UInt8]
        var payload: Range<Int> {
            RecordHeader.byteCount..<RecordHeader.byteCount + Int(header.length)
        }
    }

    /// Reads the record at `offset`. Pass a `salt` of `nil` while the segment's salt is unknown.
    ///
    /// - Returns: `nil` unless a whole record with a matching checksum begins at `offset`.
    mutating func record(at offset: Int, salt: UInt64?) throws(DiskError) -> Record? {
        let start = try load(offset, count: RecordHeader.byteCount)
        guard let header = RecordHeader(window, at: start),
            header.isPlausible(at: offset, salt: salt, fileBytes: fileBytes)
        else { return nil }
        let bodyStart = try load(offset, count: header.recordBytes)
        guard window.count - bodyStart >= header.recordBytes else { return nil }
        let bytes = Array(window[bodyStart..<bodyStart + header.recordBytes])
        guard RecordHeader.checksum(of: bytes, length: Int(header.length)) == header.checksum else {
            return nil
        }
        return Record(header: header, bytes: bytes)
    }

    /// Distinguishes corruption from a torn write by scanning past the invalid record at offset
    /// `bad`.
    ///
    /// - Returns: Whether a later valid record was written when `bad` had already been synced.
    mutating func wasDurable(_ bad: Int, salt: UInt64?) throws(DiskError) -> Bool {
        var offset = bad + RecordHeader.alignment
        while offset + RecordHeader.byteCount <= fileBytes {
            let start = try load(offset, count: RecordHeader.byteCount)
            let next = candidate(from: start)
            offset = windowStart + next.position
            guard next.isFound else { continue }
            if let record = try record(at: offset, salt: salt), Int(record.header.durable) > bad {
                return true
            }
            offset += RecordHeader.alignment
        }
        return false
    }

    /// How many zero bytes the scan skips at once.
    private static let strideBytes = 128

    private static func areZeros(_ bytes: UnsafeRawBufferPointer, from start: Int) -> Bool {
        guard start + strideBytes <= bytes.count else { return false }
        var bits: UInt64 = 0
        for word in 0..<strideBytes / 8 {
            bits |= bytes.loadUnaligned(fromByteOffset: start &+ word &* 8, as: UInt64.self)
        }
        return bits == 0
    }

    /// Finds the next window position from `start` that could begin a record, because its offset
    /// field equals its own file offset. If there is none, returns where the search stopped.
    private func candidate(from start: Int) -> (position: Int, isFound: Bool) {
        window.withUnsafeBytes { bytes in
            var position = start
            while position + RecordHeader.byteCount <= bytes.count {
                // A `RecordHeader` has its offset field at byte 16.
                let field = position + 16
                // Most of the space after the last record is preallocated zeros.
                if Self.areZeros(bytes, from: field) {
                    position += Self.strideBytes
                    continue
                }
                let offset = bytes.loadUnaligned(fromByteOffset: field, as: UInt32.self)
                if Int(UInt32(littleEndian: offset)) == windowStart + position {
                    return (position, true)
                }
                position += RecordHeader.alignment
            }
            return (position, false)
        }
    }
}
