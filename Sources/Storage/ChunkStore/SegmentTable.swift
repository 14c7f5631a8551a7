@_spi(ChunkPartition) import Core
import Synchronization

/// Which segments there are, what is taken of them, and how much of that is alive. Pure.
///
/// ```
/// segment  │ header │ extent │ extent │ reserved │ extent │ reserved │ not taken yet …
///                                     ▲ mark: all before it has ended       ▲ next
/// ```
struct SegmentTable: Sendable {
    struct Segment: Sendable {
        let identity: StorageIdentity
        let kind: SegmentKind
        let bytes: Int
        /// Where the next extent goes.
        var next: Int
        var isSealed = false
        var isActive = false
        var liveCount = 0
        var liveBytes = 0
        /// Offsets of extents that are being written, ascending.
        var reserved: [Int] = []
        /// Extents without a chunk that no record names yet.
        var staleCount = 0
        /// Its file is being removed.
        var isLeaving = false
        /// The chunk that was written furthest into it, unless that one is gone.
        var tail: ChunkLocation?

        /// Below it, every extent is alive, dead or given up: a scan need not look there once the
        /// index has what is alive.
        var mark: Int {
            Mutation.isOn(.markPassesReserved) ? next : reserved.first ?? next
        }
        var isDead: Bool {
            liveCount == 0 && staleCount == 0 && !isActive
                && (reserved.isEmpty || Mutation.isOn(.segmentGoesUnderWrite))
        }
    }

    private(set) var segments: [UInt32: Segment] = [:]
    private var active: [SegmentKind: UInt32] = [:]
    private(set) var liveBytes = 0
    private(set) var liveCount = 0
    /// Chunks that live here, by partition: none is 0.
    private(set) var partitionCounts: [PartitionID: Int] = [:]
    /// How many of them are fragments.
    private(set) var fragmentCount = 0
    /// Bytes promised to writes that have not ended; with or without an extent.
    private(set) var promisedBytes = 0
    /// Segments whose mark moved, and segments that are gone, since ``takeChanges()``.
    private var changed: Set<UInt32> = []
    private var removed: Set<UInt32> = []
    /// Full segments that wait for their last writes, then for their seal.
    private(set) var retired: Set<UInt32> = []
    private(set) var nextNumber: UInt32 = 1

    subscript(number: UInt32) -> Segment? { segments[number] }

    // MARK: Room

    /// Promises room, so that writers at the same time can't overshoot together.
    ///
    /// - Returns: `false` when `capacity` would be passed.
    mutating func promise(_ bytes: Int, capacity: Int) -> Bool {
        guard liveBytes + promisedBytes + bytes <= capacity else { return false }
        promisedBytes += bytes
        return true
    }

    mutating func breakPromise(_ bytes: Int) {
        promisedBytes -= bytes
        precondition(promisedBytes >= 0, "a promise is broken once")
    }

    /// Takes the next extent of the active segment; the promise of its bytes stands.
    ///
    /// - Returns: `nil` where a new segment is needed; the one in use is retired.
    mutating func take(_ bytes: Int, kind: SegmentKind) -> Extent? {
        guard let number = active[kind], var segment = segments[number] else { return nil }
        guard segment.next + bytes <= segment.bytes else {
            retire(number)
            return nil
        }
        let extent = Extent(segment: number, offset: segment.next, bytes: bytes)
        segment.reserved.append(segment.next)
        segment.next += bytes
        segments[number] = segment
        changed.insert(number)
        return extent
    }

    /// The write of the extent has ended, and with it its promise.
    ///
    /// - Parameter chunk: The one that is there now, if any is.
    mutating func end(_ extent: Extent, holding chunk: ChunkID?) {
        if chunk != nil || !Mutation.isOn(.abortedKeepsRoom) { promisedBytes -= extent.bytes }
        precondition(promisedBytes >= 0, "an extent ends once")
        guard var segment = segments[extent.segment],
            let place = segment.reserved.firstIndex(of: extent.offset)
        else { preconditionFailure("an extent that was taken is known") }
        segment.reserved.remove(at: place)
        if let chunk {
            partitionCounts[chunk.partition, default: 0] += 1
            if chunk.profile != nil { fragmentCount += 1 }
            segment.liveCount += 1
            segment.liveBytes += extent.bytes
            liveCount += 1
            liveBytes += extent.bytes
        }
        segments[extent.segment] = segment
        changed.insert(extent.segment)
    }

    /// A chunk was committed there.
    mutating func raiseTail(to location: ChunkLocation) {
        guard location.offset > segments[location.segment]?.tail?.offset ?? 0 else { return }
        segments[location.segment]?.tail = location
    }

    /// Whether a chunk can be there: what the index says of a place may have rotted.
    func mayHold(_ extent: Extent) -> Bool {
        guard let segment = segments[extent.segment] else { return false }
        return segment.liveCount > 0 && extent.bytes <= segment.liveBytes
            && extent.range.upperBound <= segment.next
    }

    /// The chunk is not in the extent any more.
    mutating func release(_ extent: Extent, of chunk: ChunkID) {
        guard var segment = segments[extent.segment] else { return }
        Invariant.check(segment.liveCount > 0 && segment.liveBytes >= extent.bytes, "released once")
        // Where the index said more than there was of another chunk, less is left for this one.
        let bytes = min(extent.bytes, segment.liveBytes)
        let count = min(1, segment.liveCount)
        if segment.tail?.offset == extent.offset { segment.tail = nil }
        segment.liveCount -= count
        segment.liveBytes -= bytes
        liveCount -= count
        liveBytes -= bytes
        segments[extent.segment] = segment
        let left = partitionCounts[chunk.partition, default: 0] - count
        partitionCounts[chunk.partition] = left > 0 ? left : nil
        if chunk.profile != nil { fragmentCount = max(0, fragmentCount - count) }
    }

    /// A copy without a chunk is in the extent: the segment stays until a record names it.
    mutating func addStale(_ extent: Extent) { segments[extent.segment]?.staleCount += 1 }

    /// A record names the extent.
    mutating func removeStale(_ extent: Extent) {
        guard let count = segments[extent.segment]?.staleCount else { return }
        precondition(count > 0, "a stale copy is named once")
        segments[extent.segment]?.staleCount = count - 1
    }

    // MARK: Segments

    mutating func takeNumber() -> UInt32 {
        defer { nextNumber += 1 }
        return nextNumber
    }

    mutating func skipNumbers(through number: UInt32) {
        nextNumber = max(nextNumber, number + 1)
    }

    mutating func add(_ number: UInt32, _ segment: Segment) {
        precondition(segments[number] == nil, "numbers are not used twice")
        segments[number] = segment
        liveCount += segment.liveCount
        liveBytes += segment.liveBytes
        changed.insert(number)
        skipNumbers(through: number)
    }

    /// What lives in the segments that were added, by partition. The index keeps a number for those
    /// too that have nothing any more.
    mutating func add(_ counts: [PartitionID: Int]) {
        partitionCounts.merge(counts.filter { $0.value > 0 }, uniquingKeysWith: +)
        fragmentCount = partitionCounts.reduce(0) { $0 + ($1.key.profile == nil ? 0 : $1.value) }
    }

    /// New extents of its kind go into the segment from now on.
    mutating func activate(_ number: UInt32) {
        guard let kind = segments[number]?.kind else { return }
        if let former = active[kind], former != number { retire(former) }
        active[kind] = number
        segments[number]?.isActive = true
        retired.remove(number)
    }

    mutating func retire(_ number: UInt32) {
        guard let segment = segments[number] else { return }
        if active[segment.kind] == number { active[segment.kind] = nil }
        segments[number]?.isActive = false
        if !segment.isSealed { retired.insert(number) }
    }

    mutating func sealed(_ number: UInt32) {
        segments[number]?.isSealed = true
        retired.remove(number)
    }

    /// - Returns: Whether nothing lives there and nothing will: its file is to be removed, then
    ///   ``removed(_:)`` called. `true` once.
    mutating func leaveIfDead(_ number: UInt32) -> Bool {
        guard let segment = segments[number], segment.isDead, !segment.isLeaving else {
            return false
        }
        segments[number]?.isLeaving = true
        return true
    }

    /// The file is gone for good: the index may forget the segment.
    mutating func removed(_ number: UInt32) {
        segments[number] = nil
        retired.remove(number)
        changed.remove(number)
        removed.insert(number)
    }

    /// What the index does not know of segments yet.
    mutating func takeChanges() -> (
        marks: [SegmentMark], ends: [UInt32: Int], removed: [UInt32]
    ) {
        let marks = changed.compactMap { number in
            segments[number].map {
                SegmentMark(segment: number, identity: $0.identity, offset: $0.mark)
            }
        }
        let ends = marks.map { ($0.segment, segments[$0.segment]?.next ?? 0) }
        defer {
            changed = []
            removed = []
        }
        return (marks, Dictionary(uniqueKeysWithValues: ends), Array(removed))
    }

    /// A write of the index failed: all is to be written again.
    mutating func restoreChanges(_ marks: [SegmentMark], removed: [UInt32]) {
        for mark in marks where segments[mark.segment] != nil { changed.insert(mark.segment) }
        self.removed.formUnion(removed)
    }

    /// What the active segments have not given to an extent yet.
    var unwrittenBytes: Int {
        active.values.compactMap { segments[$0] }.reduce(0) { $0 + $1.bytes - $1.next }
    }

    /// Room for new extents where the disk can give so many more segments. Where it can give none,
    /// one kind of chunks may have room still and the other none: the least counts.
    func roomBytes(newSegments count: Int, of bytes: Int) -> Int {
        let left = SegmentKind.allCases.map { kind -> Int in
            guard let number = active[kind], let segment = segments[number] else { return 0 }
            return segment.bytes - segment.next
        }
        return count > 0 ? count * bytes + left.reduce(0, +) : left.min() ?? 0
    }
}

/// The files of segments, opened when needed, with a bound on how many are open. Who holds a file
/// keeps it open beyond that.
final class SegmentFiles: Sendable {
    private struct Open {
        let file: any ChunkFile
        var lastUse: UInt64
    }

    private struct State {
        var files: [UInt32: Open] = [:]
        var clock: UInt64 = 0
    }

    private let disk: any ChunkDisk
    private let state = Mutex(State())

    init(disk: any ChunkDisk) { self.disk = disk }

    /// The file if it is open: never waits for the disk.
    func openFile(_ number: UInt32) -> (any ChunkFile)? {
        state.withLock { state in
            state.clock += 1
            state.files[number]?.lastUse = state.clock
            return state.files[number]?.file
        }
    }

    /// The same, without counting as a use.
    func peek(_ number: UInt32) -> (any ChunkFile)? { state.withLock { $0.files[number]?.file } }

    func file(_ number: UInt32) throws(DiskError) -> any ChunkFile {
        if let file = openFile(number) { return file }
        let file = try disk.open(SegmentHeader.fileName(number))
        put(number, file)
        return file
    }

    func put(_ number: UInt32, _ file: any ChunkFile) {
        state.withLock { state in
            state.clock += 1
            state.files[number] = Open(file: file, lastUse: state.clock)
            if state.files.count > ChunkStoreLimits.openFilesMax,
                let oldest = state.files.min(by: { $0.value.lastUse < $1.value.lastUse })
            {
                state.files[oldest.key] = nil
            }
        }
    }

    func remove(_ number: UInt32) { state.withLock { $0.files[number] = nil } }
}
