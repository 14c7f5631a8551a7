import Core
import Raft

/// Rebuilds the log's in-memory state at start-up by replaying all segments. It drops a torn write
/// at the end of the last segment, and reports any other invalid record as corruption. Its only
/// change to the disk is to remove a last segment whose creation was interrupted.
struct LogRecovery {
    private(set) var groups: [RangeID: GroupLog] = [:]
    private(set) var segments: [Segment] = []
    /// How many bytes of the last segment are known to have been synced.
    private(set) var durable = 0
    private let disk: any LogDisk

    init(disk: any LogDisk) throws(RaftLogError) {
        self.disk = disk
        let numbers = try attempt { () throws(DiskError) in try disk.list() }
            .compactMap(Segment.number(ofName:)).sorted()
        for (number, next) in zip(numbers, numbers.dropFirst()) where next != number + 1 {
            throw .corrupt(file: Segment.name(number + 1), offset: 0, what: "the file is missing")
        }
        for number in numbers { try read(number, isLast: number == numbers.last) }
        try checkGroups()
    }

    // MARK: One segment

    private mutating func read(_ number: UInt32, isLast: Bool) throws(RaftLogError) {
        let name = Segment.name(number)
        let file = try attempt { () throws(DiskError) in try disk.open(name) }
        var reader = try attempt { () throws(DiskError) in try SegmentReader(file) }
        let first = try attempt { () throws(DiskError) in try reader.record(at: 0, salt: nil) }
        guard let first else {
            try discard(number, &reader, isLast: isLast)
            return
        }
        let head = try checkHead(first, number: number)
        if let before = segments.last, before.end != Int(head.previousEnd) {
            throw .corrupt(
                file: before.file.name, offset: before.end,
                what: "corrupt record; the segment should end at \(head.previousEnd)")
        }
        let salt = first.header.salt
        durable = 0
        try replay(first, number: number, from: SegmentHead.byteCount)
        var end = first.bytes.count
        while true {
            let offset = end
            let record = try attempt { () throws(DiskError) in
                try reader.record(at: offset, salt: salt)
            }
            guard let record else { break }
            if isLast, Mutation.isOnForTest(.loseLastLogRecord) {
                let behind = try attempt { () throws(DiskError) in
                    try reader.record(at: offset + record.bytes.count, salt: salt)
                }
                if behind == nil { break }
            }
            try checkVersion(record, name: name)
            guard record.header.kind == RecordHeader.Kind.batch.rawValue else {
                throw .corrupt(
                    file: name, offset: end, what: "segment header in the middle of a segment")
            }
            try replay(record, number: number, from: 0)
            durable = Int(record.header.durable)
            end += record.bytes.count
        }
        if isLast { try checkTail(&reader, at: end, salt: salt) }
        segments.append(Segment(number: number, file: file, salt: salt, end: end))
    }

    private func checkVersion(
        _ record: SegmentReader.Record, name: String
    ) throws(RaftLogError) {
        guard record.header.version == RecordHeader.version else {
            throw .unsupportedVersion(file: name, version: Int(record.header.version))
        }
    }

    private func checkHead(
        _ record: SegmentReader.Record, number: UInt32
    ) throws(RaftLogError) -> SegmentHead {
        let name = Segment.name(number)
        try checkVersion(record, name: name)
        var fields = ByteReader(
            record.bytes, from: record.payload.lowerBound, to: record.payload.upperBound)
        guard record.header.kind == RecordHeader.Kind.segmentHead.rawValue,
            let found = fields.next(UInt32.self), let previousEnd = fields.next(UInt32.self)
        else { throw .corrupt(file: name, offset: 0, what: "missing segment header") }
        guard found == number else {
            throw .corrupt(file: name, offset: 0, what: "the file was named \(Segment.name(found))")
        }
        return SegmentHead(number: found, previousEnd: previousEnd)
    }

    /// An invalid record at the end of the last segment counts as a torn write, unless a later
    /// record proves that it had been synced.
    private func checkTail(
        _ reader: inout SegmentReader, at end: Int, salt: UInt64?
    ) throws(RaftLogError) {
        let wasDurable = try attempt { () throws(DiskError) in
            try reader.wasDurable(end, salt: salt)
        }
        guard wasDurable else { return }
        throw .corrupt(
            file: reader.file.name, offset: end, what: "corrupt record followed by valid records")
    }

    /// Removes a segment without a valid first record, if a power cut interrupted its creation.
    /// That is so only if it is the last segment, nothing in it was ever durable, and the previous
    /// one is not yet truncated to its last record, which happens only after the creation. Anything
    /// else is corruption.
    private func discard(
        _ number: UInt32, _ reader: inout SegmentReader, isLast: Bool
    ) throws(RaftLogError) {
        let name = Segment.name(number)
        let before = segments.last
        let sizeBefore = try attempt { () throws(DiskError) in try before?.file.size() }
        // A segment is removed only once its successor is durable. So a segment other than number 1
        // that has no predecessor on disk was once valid.
        let isFirstOrHasPredecessor = number == 1 || before != nil
        guard isLast, isFirstOrHasPredecessor, sizeBefore == nil || sizeBefore != before?.end else {
            throw .corrupt(file: name, offset: 0, what: "corrupt segment header")
        }
        try checkTail(&reader, at: 0, salt: nil)
        try attempt { () throws(DiskError) in
            try disk.remove(name)
            try disk.syncDirectory()
        }
    }

    // MARK: Items

    /// Applies the record's items to `groups`, after the first `skipped` bytes of its payload.
    private mutating func replay(
        _ record: SegmentReader.Record, number: UInt32, from skipped: Int
    ) throws(RaftLogError) {
        var offset = record.payload.lowerBound + skipped
        let recordStart = Int(record.header.offset)
        for _ in 0..<record.header.itemCount {
            let start = offset
            guard
                let item = LogItem.decode(
                    record.bytes, at: &offset, to: record.payload.upperBound),
                replay(item, segment: number, offset: recordStart + start, bytes: offset - start)
            else {
                throw .corrupt(
                    file: Segment.name(number), offset: recordStart + start,
                    what: "invalid item in a record")
            }
        }
        guard offset == record.payload.upperBound else {
            throw .corrupt(
                file: Segment.name(number), offset: recordStart + offset,
                what: "trailing bytes in a record")
        }
    }

    /// - Returns: `false` for an entry of an unknown group, or one at or before its group's mark
    ///   (the position up to which the group's log is compacted).
    private mutating func replay(
        _ item: LogItem, segment: UInt32, offset: Int, bytes: Int
    ) -> Bool {
        switch item {
        case .hardState(let range, let state):
            groups[range, default: GroupLog()].set(state)
        case .mark(let range, let mark):
            groups[range, default: GroupLog()].truncate(to: mark)
        case .reset(let range, let mark):
            groups[range, default: GroupLog()].reset(to: mark)
        case .removal(let range):
            groups[range] = nil
        case .entry(let range, let entry):
            guard let slot = groups.index(forKey: range),
                entry.index > groups.values[slot].mark.position.index
            else { return false }
            let location = EntryLocation(
                term: entry.term, segment: segment, offset: UInt32(offset), bytes: UInt32(bytes))
            if groups.values[slot].append(entry, at: location) { return true }
            // A gap is not corruption yet: the missing entries may have been compacted, and their
            // segment removed. The mark of that compaction then comes later in the log and covers
            // the gap, which `checkGroups` verifies.
            groups.values[slot].skip(to: entry.index)
            return groups.values[slot].append(entry, at: location)
        }
        return true
    }

    private func checkGroups() throws(RaftLogError) {
        for (range, group) in groups.sorted(by: { $0.key < $1.key }) where !group.isContiguous {
            throw .corrupt(
                file: segments.first?.file.name ?? "", offset: 0,
                what: "\(range) lacks the entries after \(group.mark.position.index)")
        }
    }
}
