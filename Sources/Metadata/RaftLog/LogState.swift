import Core
import Raft

/// Counters of the log since it was opened.
package struct RaftLogMetrics: Hashable, Sendable {
    package var syncCount: UInt64 = 0
    package var recordCount: UInt64 = 0
    package var entryCount: UInt64 = 0
    package var writtenBytes: UInt64 = 0
    package var segmentCount = 0
    package init() {}
}

/// The implementation of ``RaftLog``: it appends records to preallocated segment files, indexes
/// each Raft group's entries in memory, and removes segments that hold no live entry. An entry is
/// *live* if it is after its group's *mark*, the position up to which that log is compacted.
///
/// Not thread-safe; ``RaftLog`` adds the lock.
struct LogState {
    private let disk: any LogDisk
    private let segmentBytes: Int
    private var random: SeededRandom
    private(set) var segments: [Segment]
    private(set) var groups: [RangeID: GroupLog]
    /// Synced bytes of the last segment.
    private var durable = 0
    /// Set after a disk failure or `close()`. All further writes and syncs are refused.
    private var isPoisoned = false
    private(set) var metrics = RaftLogMetrics()
    /// Items written since the log was opened.
    private(set) var itemCount = 0

    /// The record being built.
    private var builder = RecordBuilder()
    /// The items in `builder` with their byte ranges, to be applied to `groups` once it is written.
    private var pending: [(item: LogItem, span: Range<Int>)] = []

    mutating func close() {
        segments = []
        groups = [:]
        isPoisoned = true
    }

    init(disk: any LogDisk, segmentBytes: Int, seed: UInt64) throws(RaftLogError) {
        precondition(segmentBytes >= RaftLogLimits.segmentBytesMin)
        precondition(segmentBytes <= RaftLogLimits.segmentBytesMax)
        precondition(segmentBytes % RecordHeader.alignment == 0)
        self.disk = disk
        self.segmentBytes = segmentBytes
        self.random = SeededRandom(seed: seed)
        let recovery = try LogRecovery(disk: disk)
        self.segments = recovery.segments
        self.groups = recovery.groups
        // A killed process may have left directory entries unsynced. If the new segment's entry
        // became durable before them, a power cut would leave a gap in the segment numbers.
        if !segments.isEmpty { try attempt { () throws(DiskError) in try disk.syncDirectory() } }
        try attempt { () throws(DiskError) in
            try segments.last?.rewrite(from: recovery.durable)
        }
        // Always start a new segment, so that nothing is ever appended after a torn tail.
        try beginSegment()
        try removeUnneeded()
    }

    private var current: Segment { segments[segments.count - 1] }

    /// Records never fill a segment completely, so recovery can tell that a file which ends exactly
    /// at its last record was truncated there when the next segment began.
    private var usableBytes: Int { segmentBytes - RecordHeader.byteCount }

    // MARK: Writing

    /// Appends `items` in order, in one or more records. They are durable after ``sync()``.
    mutating func append(_ items: some Sequence<LogItem>) throws(RaftLogError) {
        guard !isPoisoned else { throw .poisoned }
        builder.removeAll()
        pending = []
        for item in items {
            let bytes = item.byteCount
            precondition(
                bytes <= RaftLogLimits.itemBytesMax(segmentBytes: segmentBytes),
                "an item larger than a quarter of a segment")
            let target = min(RaftLogLimits.recordBytesTarget, segmentBytes / 4)
            if !builder.isEmpty && builder.recordBytes + bytes > target { try writeRecord() }
            pending.append((item, builder.append(item)))
        }
        if !builder.isEmpty { try writeRecord() }
    }

    /// Copies the group's entries to the end of the log. They must be in one record, which a power
    /// cut keeps or drops as a whole: replaying only the first of them would truncate the rest.
    mutating func relocateEntries(_ range: RangeID) throws(RaftLogError) {
        guard !isPoisoned else { throw .poisoned }
        guard let group = groups[range], let oldest = group.firstSegment, oldest < current.number
        else { return }
        let bytesMax = RaftLogLimits.itemBytesMax(segmentBytes: segmentBytes)
        // Move nothing if an entry is unreadable or they do not all fit.
        let first = group.mark.position.index.next
        guard let entries = try? entries(range, from: first, bytesMax: bytesMax),
            entries.last?.index == group.lastIndex
        else { return }
        builder.removeAll()
        pending = []
        for entry in entries {
            let item = LogItem.entry(range, entry)
            pending.append((item, builder.append(item)))
        }
        try writeRecord()
    }

    private mutating func writeRecord() throws(RaftLogError) {
        let hasEntries = pending.contains { if case .entry = $0.item { true } else { false } }
        // Entries may not use the end of a segment, so that marks still fit when the disk is full.
        let reserve = hasEntries ? RaftLogLimits.reserveBytes(segmentBytes: segmentBytes) : 0
        if current.end + builder.recordBytes > usableBytes - reserve { try beginSegment() }
        let segment = current
        let record = builder.record(
            kind: .batch, salt: segment.salt, offset: segment.end, durable: durable)
        do {
            try segment.file.write(record, at: segment.end)
        } catch {
            // A partial write is not a valid record, and the next record overwrites it.
            if error.isFull { throw .full }
            throw poison(error)
        }
        for (item, span) in pending { applyWritten(item, span, in: segment) }
        segments[segments.count - 1].end += record.count
        itemCount += pending.count
        metrics.recordCount += 1
        metrics.writtenBytes += UInt64(record.count)
        builder.removeAll()
        pending = []
    }

    /// Applies an item that was just written to the in-memory state of its group.
    private mutating func applyWritten(_ item: LogItem, _ span: Range<Int>, in segment: Segment) {
        switch item {
        case .entry(let range, let entry):
            metrics.entryCount += 1
            let location = EntryLocation(
                term: entry.term, segment: segment.number,
                offset: UInt32(segment.end + span.lowerBound), bytes: UInt32(span.count))
            let isAppended = groups[range]?.append(entry, at: location) ?? false
            precondition(isAppended, "checked before")
        case .hardState(let range, let state): groups[range]?.set(state)
        case .mark(let range, let mark): groups[range]?.truncate(to: mark)
        case .reset(let range, let mark): groups[range, default: GroupLog()].reset(to: mark)
        case .removal(let range): groups[range] = nil
        }
    }

    private mutating func poison(_ error: DiskError) -> RaftLogError {
        isPoisoned = true
        return .failed(error)
    }

    /// Makes all appended records durable, then removes the segments that no group needs.
    mutating func sync() throws(RaftLogError) {
        guard !isPoisoned else { throw .poisoned }
        try syncCurrent()
        try removeUnneeded()
    }

    private mutating func syncCurrent() throws(RaftLogError) {
        guard !segments.isEmpty, durable < current.end else { return }
        do { try current.file.sync() } catch {
            if !Mutation.isOnForTest(.failedSyncPassed) { throw poison(error) }
        }
        durable = current.end
        metrics.syncCount += 1
    }

    // MARK: Segments

    /// Creates the next segment and makes it current. The previous one is synced first, and is
    /// closed (truncated to its last record) only once the new one is durable. So only the last
    /// segment can ever be torn.
    private mutating func beginSegment() throws(RaftLogError) {
        if !Mutation.isOnForTest(.rollUnsynced) { try syncCurrent() }
        let number = (segments.last?.number ?? 0) + 1
        let salt: UInt64 = random.next()
        let name = Segment.name(number)
        let head = makeHead(number: number, salt: salt)
        precondition(head.count <= segmentBytes / 2, "all groups' hard states must fit a segment")
        let file: any LogFile
        do { file = try disk.create(name, bytes: segmentBytes) } catch {
            if error.isFull { throw .full }
            throw poison(error)
        }
        do {
            try file.write(head, at: 0)
            try file.sync()
            try disk.syncDirectory()
            if let before = segments.last { try before.file.truncate(to: before.end) }
        } catch { throw poison(error) }
        metrics.syncCount += 1
        metrics.recordCount += 1
        metrics.writtenBytes += UInt64(head.count)
        segments.append(Segment(number: number, file: file, salt: salt, end: head.count))
        durable = head.count
        metrics.segmentCount = segments.count
    }

    /// A segment's first record. It repeats every group's hard state and mark, so that older
    /// segments are needed only for their entries.
    private func makeHead(number: UInt32, salt: UInt64) -> [UInt8] {
        var builder = RecordBuilder()
        builder.append(field: number)
        builder.append(field: UInt32(segments.last?.end ?? 0))
        for (range, group) in groups.sorted(by: { $0.key < $1.key }) {
            _ = builder.append(.hardState(range, group.hardState))
            _ = builder.append(.mark(range, group.mark))
        }
        return builder.record(kind: .segmentHead, salt: salt, offset: 0, durable: 0)
    }

    /// The oldest segment with a live entry, and the group that owns the entry.
    var pin: (range: RangeID, segment: UInt32)? {
        groups.compactMap { range, group in group.firstSegment.map { (range, $0) } }
            .min { ($0.1, $0.0) < ($1.1, $1.0) }
    }

    /// Removes the segments before the oldest live entry. Call it only when everything is synced: a
    /// mark must be durable before the segments that it frees are removed. They are removed one at
    /// a time, oldest first, so that a crash leaves no gap.
    private mutating func removeUnneeded() throws(RaftLogError) {
        let needed = pin?.segment ?? current.number
        while let first = segments.first, first.number < needed {
            do {
                try disk.remove(first.file.name)
                try disk.syncDirectory()
            } catch { throw poison(error) }
            segments.removeFirst()
            metrics.segmentCount = segments.count
        }
    }

    // MARK: Reading

    /// The entries from `from` on, in order, up to `bytesMax`; a single entry may exceed it.
    func entries(
        _ range: RangeID, from: LogIndex, bytesMax: Int
    ) throws(RaftLogError) -> [RaftEntry] {
        guard let group = groups[range] else { return [] }
        guard from > group.mark.position.index else {
            throw .compacted(range, first: group.mark.position.index.next)
        }
        var entries: [RaftEntry] = []
        var bytes = 0
        var index = from
        while let location = group.location(at: index) {
            bytes += Int(location.bytes)
            if bytes > bytesMax && !entries.isEmpty { break }
            entries.append(try read(range, index, location))
            index = index.next
        }
        return entries
    }

    private func read(
        _ range: RangeID, _ index: LogIndex, _ location: EntryLocation
    ) throws(RaftLogError) -> RaftEntry {
        guard let first = segments.first, location.segment >= first.number else {
            preconditionFailure("a live entry in a removed segment")
        }
        let segment = segments[Int(location.segment - first.number)]
        let start = Int(location.offset)
        let bytes = try attempt { () throws(DiskError) in
            try segment.file.read(start..<start + Int(location.bytes))
        }
        var offset = 0
        guard case .entry(range, let entry)? = LogItem.decode(bytes, at: &offset, to: bytes.count),
            entry.index == index, entry.term == location.term
        else {
            throw .corrupt(
                file: segment.file.name, offset: start, what: "entry \(index) of \(range)")
        }
        return entry
    }
}
