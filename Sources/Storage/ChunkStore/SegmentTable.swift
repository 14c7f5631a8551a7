@_spi(ChunkPartition) import Core
import Synchronization

/// The in-memory space accounting of a chunk store: which segment files exist, how much of each is
/// allocated, and how much of that holds live chunks. Each chunk occupies an extent, a run of whole
/// pages. Does no I/O.
///
/// One segment of each kind is *active* and receives new extents. When full it is *retired*, and
/// once its last write has ended it is *sealed*.
///
/// ```
/// segment  │ header │ extent │ extent │ reserved │ extent │ reserved │ unallocated …
///                                     ▲ mark: first write in flight  ▲ next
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
        var inFlightOffsets: [Int] = []
        /// The number of stale copies: extents that were replaced or whose write failed, and that
        /// still need a drop record in the tombstone log.
        var staleCount = 0
        /// Its file is being removed.
        var isBeingRemoved = false
        /// The chunk that was written furthest into the file, used to detect truncation; `nil` if
        /// that chunk was removed.
        var tail: ChunkLocation?

        /// The offset below which no write is in flight. Once the index has stored it, along with
        /// the chunks below it, recovery need only scan from here.
        var mark: Int { inFlightOffsets.first ?? next }
        var isDead: Bool {
            liveCount == 0 && staleCount == 0 && !isActive && inFlightOffsets.isEmpty
        }
    }

    private(set) var segments: [UInt32: Segment] = [:]
    private var active: [SegmentKind: UInt32] = [:]
    private(set) var liveBytes = 0
    private(set) var liveCount = 0
    /// The number of live chunks in each partition. Empty partitions have no entry.
    private(set) var partitionCounts: [PartitionID: Int] = [:]
    /// How many of the live chunks are fragments.
    private(set) var fragmentCount = 0
    /// Bytes reserved for in-flight writes, whether or not they have an extent yet.
    private(set) var reservedBytes = 0
    /// Segments whose mark has moved, and segments that were removed, since ``takeChanges()``.
    private var changed: Set<UInt32> = []
    private var removed: Set<UInt32> = []
    /// Full segments that are not sealed yet.
    private(set) var retired: Set<UInt32> = []
    private(set) var nextNumber: UInt32 = 1

    subscript(number: UInt32) -> Segment? { segments[number] }

    // MARK: Space

    /// Reserves space for a write, so that concurrent writes cannot exceed the capacity together.
    ///
    /// - Returns: `false` if the reservation would exceed `capacity`.
    mutating func reserve(_ bytes: Int, capacity: Int) -> Bool {
        guard liveBytes + reservedBytes + bytes <= capacity else { return false }
        reservedBytes += bytes
        return true
    }

    mutating func cancelReservation(_ bytes: Int) {
        reservedBytes -= bytes
        precondition(reservedBytes >= 0, "a reservation is cancelled only once")
    }

    /// Allocates the next extent of the active segment. Its bytes stay reserved until the write
    /// ends.
    ///
    /// - Returns: `nil` if a new segment is needed. A full active segment is retired.
    mutating func allocate(_ bytes: Int, kind: SegmentKind) -> Extent? {
        guard let number = active[kind], var segment = segments[number] else { return nil }
        guard segment.next + bytes <= segment.bytes else {
            retire(number)
            return nil
        }
        let extent = Extent(segment: number, offset: segment.next, bytes: bytes)
        segment.inFlightOffsets.append(segment.next)
        segment.next += bytes
        segments[number] = segment
        changed.insert(number)
        return extent
    }

    /// Ends the write of an extent, and releases its reservation.
    ///
    /// - Parameter chunk: The chunk that the extent holds; `nil` if the write stored none.
    mutating func endWrite(_ extent: Extent, holding chunk: ChunkID?) {
        reservedBytes -= extent.bytes
        precondition(reservedBytes >= 0, "an extent ends once")
        guard var segment = segments[extent.segment],
            let place = segment.inFlightOffsets.firstIndex(of: extent.offset)
        else { preconditionFailure("an extent that was taken is known") }
        segment.inFlightOffsets.remove(at: place)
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

    /// Makes a newly committed chunk the segment's tail, if it lies beyond the current one.
    mutating func raiseTail(to location: ChunkLocation) {
        guard location.offset > segments[location.segment]?.tail?.offset ?? 0 else { return }
        segments[location.segment]?.tail = location
    }

    /// Whether a live chunk can be at this extent. A plausibility check, as index rows can be
    /// corrupt.
    func mayHold(_ extent: Extent) -> Bool {
        guard let segment = segments[extent.segment] else { return false }
        return segment.liveCount > 0 && extent.bytes <= segment.liveBytes
            && extent.range.upperBound <= segment.next
    }

    /// Accounts for a chunk that was deleted, dropped or replaced.
    mutating func release(_ extent: Extent, of chunk: ChunkID) {
        guard var segment = segments[extent.segment] else { return }
        Invariant.check(segment.liveCount > 0 && segment.liveBytes >= extent.bytes, "released once")
        // Clamp, because a corrupt index row may have released too much for another chunk.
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

    /// Counts a stale copy, which keeps the segment from being removed until it has a drop record.
    mutating func addStale(_ extent: Extent) { segments[extent.segment]?.staleCount += 1 }

    /// Uncounts a stale copy whose drop record is durable.
    mutating func removeStale(_ extent: Extent) {
        guard let count = segments[extent.segment]?.staleCount else { return }
        precondition(count > 0, "a stale copy is listed only once")
        segments[extent.segment]?.staleCount = count - 1
    }

    // MARK: Segments

    mutating func allocateNumber() -> UInt32 {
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

    /// Adds the chunk counts that recovery read from the index, which include empty partitions.
    mutating func add(_ counts: [PartitionID: Int]) {
        partitionCounts.merge(counts.filter { $0.value > 0 }, uniquingKeysWith: +)
        fragmentCount = partitionCounts.reduce(0) { $0 + ($1.key.profile == nil ? 0 : $1.value) }
    }

    /// Directs new extents of the segment's kind to it, and retires the previous active segment.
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

    /// Begins the removal of a segment that has no live chunks and will get none.
    ///
    /// - Returns: `true`, at most once, if the caller must remove the file and call
    ///   ``removed(_:)``.
    mutating func beginRemovalIfDead(_ number: UInt32) -> Bool {
        guard let segment = segments[number], segment.isDead, !segment.isBeingRemoved else {
            return false
        }
        segments[number]?.isBeingRemoved = true
        return true
    }

    /// Records that the file is durably removed, so that the index may forget the segment.
    mutating func removed(_ number: UInt32) {
        segments[number] = nil
        retired.remove(number)
        changed.remove(number)
        removed.insert(number)
    }

    /// Returns and clears the segment changes that the index does not have yet: each changed
    /// segment's mark and end of allocated space, and the removed segments.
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

    /// Undoes ``takeChanges()`` after a failed index write, so that the changes are written again.
    mutating func restoreChanges(_ marks: [SegmentMark], removed: [UInt32]) {
        for mark in marks where segments[mark.segment] != nil { changed.insert(mark.segment) }
        self.removed.formUnion(removed)
    }

    /// The space in the active segments that is not allocated to an extent yet.
    var unallocatedBytes: Int {
        active.values.compactMap { segments[$0] }.reduce(0) { $0 + $1.bytes - $1.next }
    }

    /// The space for new extents, if the disk fits `count` more segments. If it fits none, only one
    /// kind of chunk may still have space, so the smaller remainder counts.
    func availableBytes(newSegments count: Int, of bytes: Int) -> Int {
        let left = SegmentKind.allCases.map { kind -> Int in
            guard let number = active[kind], let segment = segments[number] else { return 0 }
            return segment.bytes - segment.next
        }
        return count > 0 ? count * bytes + left.reduce(0, +) : left.min() ?? 0
    }
}

/// A bounded LRU cache of open segment files. An evicted file stays open while a caller holds it.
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

    /// Like ``openFile(_:)``, without affecting the eviction order.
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
