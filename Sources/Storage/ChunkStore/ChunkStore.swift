@_spi(ChunkPartition) import Core
import Foundation
import Synchronization

/// Stores a storage node's chunks on one disk. Chunks are appended to large segment files and
/// located through a SQLite index. A write or delete is acknowledged only once it is on stable
/// storage. Each chunk occupies an *extent*, a run of whole pages in a segment. Removals are
/// recorded in the tombstone log: a *delete* is final, whereas a *drop* removes only the local
/// copy.
///
/// Synchronous calls may block, so run them on the store's disk threads, whose queues are bounded
/// (``onReadThread(_:)``, ``onWriteThread(for:_:)``). ``write(_:owner:payload:replacing:done:)``
/// and ``delete(_:done:)`` only enqueue, and may be called on an event loop. The module page
/// defines the terms and invariants.
package final class ChunkStore: Sendable {
    /// The in-flight writes of one chunk.
    struct InFlightWrites {
        var count = 0
        /// The fragment's slot (index in the erasure-coded stripe), which all these writes share;
        /// `nil` for a replicated chunk.
        var slot: Int?
        /// The chunk was deleted while these writes were in flight, so they must fail.
        var isDeleted = false
        /// The local copy was dropped while these writes were in flight.
        var isDropped = false
        /// One of these writes has already stored the chunk.
        var isCommitted = false
    }

    struct State {
        var segments: SegmentTable
        /// Durable changes that the index does not have yet.
        var recent = RecentChanges()
        var cache = LocationCache()
        var writing: [ChunkID: InFlightWrites] = [:]
        /// Every tombstone log record before this position is reflected in `recent` or in the
        /// index.
        var tombstones: TombstonePosition
        /// The extents of all records before this position are durable holes, so the index may
        /// advance its position to here.
        var reclaimed: TombstonePosition
        /// The tombstone log position that the index has stored.
        var indexed: TombstonePosition
        /// Replaced or half-written copies that still need a drop record in the tombstone log.
        var stale: [StaleCopy]
        /// Dead extents that are waiting for their holes to be punched.
        var extentsToFree: [Extent] = []
        /// The index is being copied, and must not change.
        var isIndexFrozen = false
        var isClosed = false
        /// Why the store is poisoned and acknowledges nothing more; `nil` while it works.
        var failure: String?
        /// Memory held by small writes that are waiting for their group commit.
        var waitingImageBytes = 0
        /// Free space that new segments and the index may use.
        var diskFreeBytes: Int = 0
        var fileSystemFreeBytes: Int = 0
        var lacksInodes: Bool = false
        /// A ``SegmentRewrite`` has created a segment in the space reserved for the index. Other
        /// writes fail with `full` until the rewrite has freed that space again.
        var isUsingReserve: Bool = false
        var counters: ChunkStoreCounters
        var corrupt = CorruptCopies()
        /// Set if a file was changed from outside or the index is corrupt; the owner then reopens
        /// the store.
        var fileDamage: String?
        var sizes: ChunkSizes?
        /// Rows that the index has received since `sizes` was sampled.
        var unsampledChanges = 0
    }

    let space: ChunkSpace
    let segmentBytes: Int
    package let identity: StorageIdentity
    let disk: any ChunkDisk
    let clocks: any Clocks
    let index: ChunkIndex
    let indexPath: String
    let files: SegmentFiles
    /// Persists that acknowledged copies may have been lost, until they are repaired.
    let damageRecord: DamageRecord
    /// Held during a check of all files.
    let fileCheck = Mutex(FileCheck())
    /// Held while the index is frozen and copied to add page checksums.
    let indexConversion = Mutex<Void>(())
    /// The progress of compaction. Used only by the maintenance thread.
    let rewrite: Mutex<SegmentRewrite> = Mutex(SegmentRewrite())
    let pageMemory = PageMemoryPool()
    let state: Mutex<State>
    /// Held while a segment is created.
    let creation = Mutex<Void>(())
    /// Held while zeros are written ahead of small chunks: see ``prefill(after:)``.
    let prefilled = Mutex(Prefilled())
    /// The highest format version that this process has synced to the file `store`: see
    /// ``ensureVersion(for:)``.
    let raisedVersion = Mutex<UInt16>(0)
    /// Owns the tombstone log. Also held while the index is written, and by a delete from its
    /// lookup to its update, so that no location moves from the recent changes to the index during
    /// a delete.
    let tombstoneLog: Mutex<TombstoneLog>
    /// Held while holes are punched and synced, and while a segment is sealed or removed. Lock
    /// order: take it before ``tombstoneLog``, never after.
    let holes: Mutex<PunchedHoles>
    let committers: [SegmentKind: CommitQueue<PendingCommit>]
    let deletes: CommitQueue<PendingDelete>
    private let readThreads: [DiskThread]
    private let repairThreads: [DiskThread]
    private let writeThreads: [DiskThread]
    private let maintenanceThread: DiskThread
    private let nextReader = Atomic<Int>(0)
    private let nextRepairer = Atomic<Int>(0)

    init(_ recovered: Recovery, space: ChunkSpace, segmentBytes: Int?, name: String) {
        let diskFree = (try? recovered.disk.freeBytes()) ?? 0
        let nominal = space.nominalBytes(used: recovered.segments.liveBytes, diskFree: diskFree)
        self.space = space
        self.segmentBytes = segmentBytes ?? ChunkStoreLimits.segmentBytes(capacity: nominal)
        identity = recovered.identity
        disk = recovered.disk
        clocks = recovered.clocks
        index = recovered.index
        indexPath = recovered.indexPath
        files = recovered.files
        damageRecord = recovered.damage
        tombstoneLog = Mutex(recovered.log)
        holes = Mutex(PunchedHoles(punched: recovered.position))
        state = Mutex(
            State(
                segments: recovered.segments, tombstones: recovered.log.end,
                reclaimed: recovered.position, indexed: recovered.position,
                stale: recovered.stale, counters: recovered.counters))
        let jobs = ChunkStoreLimits.jobCountMax
        func threads(_ kind: String, _ count: Int) -> [DiskThread] {
            (0..<count).map { DiskThread(name: "\(name)-\(kind)\($0)", jobCountMax: jobs) }
        }
        readThreads = threads("read", ChunkStoreLimits.readThreadCount)
        repairThreads = threads("repair", ChunkStoreLimits.repairThreadCount)
        writeThreads = threads("write", ChunkStoreLimits.writeThreadCount)
        maintenanceThread = DiskThread(name: name + "-index", jobCountMax: jobs)
        committers = [
            .small: CommitQueue(name: name + "-small"), .large: CommitQueue(name: name + "-large"),
        ]
        deletes = CommitQueue(name: name + "-delete")
        for kind in SegmentKind.allCases {
            committers[kind]!.start { [weak self] group in self?.commit(group, kind: kind) }
        }
        deletes.start { [weak self] group in self?.delete(group) }
        recordFreeSpace(diskFree)
        checkFiles(isForced: true)
    }

    /// Records a measurement of the file system's free space. Blocks.
    func recordFreeSpace(_ bytes: Int) {
        let lacksInodes: Bool = disk.lacksInodes()
        state.withLock { state in
            let unallocated: Int = disk.isCopyOnWrite ? state.segments.unallocatedBytes : 0
            state.diskFreeBytes = lacksInodes ? 0 : max(0, bytes - unallocated)
            state.fileSystemFreeBytes = bytes
            state.lacksInodes = lacksInodes
        }
    }

    // MARK: Threads

    /// Runs `job` on a read thread, where it may block on the disk.
    ///
    /// - Returns: `false` if the thread's queue is full or the store is closed.
    package func onReadThread(_ job: @escaping @Sendable () -> Void) -> Bool {
        let number = nextReader.wrappingAdd(1, ordering: .relaxed).oldValue
        return readThreads[Int(UInt(bitPattern: number) % UInt(readThreads.count))].offer(job)
    }

    /// Like ``onReadThread(_:)``, on separate threads so that repair reads do not delay clients.
    package func onRepairThread(_ job: @escaping @Sendable () -> Void) -> Bool {
        let number = UInt(bitPattern: nextRepairer.wrappingAdd(1, ordering: .relaxed).oldValue)
        return repairThreads[Int(number % UInt(repairThreads.count))].offer(job)
    }

    /// Like ``onReadThread(_:)``, for the pieces of a large write. Jobs for one chunk run in order.
    package func onWriteThread(
        for chunk: ChunkID, _ job: @escaping @Sendable () -> Void
    ) -> Bool {
        writeThreads[Int(chunk.low % UInt64(writeThreads.count))].offer(job)
    }

    /// For stall detection: ``DiskThread/progress`` of the threads that clients wait for.
    package var threadProgress: [UInt64?] {
        (readThreads + writeThreads + committers.values.map(\.thread)).map(\.progress)
    }

    // MARK: State

    /// The last measured free space of the file system, ignoring the capacity and the reserve.
    package var fileSystemFreeBytes: Int { state.withLock { $0.fileSystemFreeBytes } }

    package var usage: ChunkStoreUsage {
        state.withLock { state in
            let taken = state.segments.liveBytes + state.segments.reservedBytes
            let allocatable = space.allocatableBytes(
                used: state.segments.liveBytes, diskFree: state.diskFreeBytes)
            // Free space that is too small for a whole segment cannot be used.
            let newSegments = allocatable / segmentBytes
            let disk = state.segments.availableBytes(newSegments: newSegments, of: segmentBytes)
            let capacityBytes = space.capacityBytes ?? taken + disk
            return ChunkStoreUsage(
                chunkCount: state.segments.liveCount, usedBytes: state.segments.liveBytes,
                reservedBytes: state.segments.reservedBytes,
                freeBytes: max(0, min(capacityBytes - taken, disk)),
                capacityBytes: capacityBytes, segmentCount: state.segments.segments.count,
                fragmentCount: state.segments.fragmentCount)
        }
    }

    package var counters: ChunkStoreCounters { state.withLock { $0.counters } }

    /// Memory held by small chunks that are waiting to be written.
    package var waitingBytes: Int { state.withLock { $0.waitingImageBytes } }

    /// Messages for the operator; empty if the store is healthy.
    package var problems: [String] {
        let (failure, counters, corrupt) = state.withLock { ($0.failure, $0.counters, $0.corrupt) }
        var problems: [String] = []
        if let failure { problems.append("the disk failed: \(failure)") }
        if state.withLock({ $0.lacksInodes }) {
            problems.append(
                "its file system has no free inodes, so no segment can be created: delete files of "
                    + "other programs there (`df -i` shows the count)")
        }
        if let damage {
            let lost =
                counters.lostChunks > 0
                ? "\(counters.lostChunks) chunks lost their segment file or their data in it"
                : "copies may be missing"
            problems.append(
                "disk damage (\(damage.reason)): \(lost); repairing from the other replica nodes. "
                    + "If this recurs, drain the node and replace its disk")
        }
        if counters.unreadablePages > 0 {
            problems.append(
                "\(counters.unreadablePages) pages of the disk could not be read at "
                    + "startup: other nodes hold copies of that data; replace the disk soon")
        }
        if let problem = corrupt.problem { problems.append(problem) }
        return problems
    }

    /// The chunks that were found corrupt and have not been replaced, removed or read correctly
    /// since, sorted by id.
    package var corruptChunks: [ChunkID] { state.withLock { $0.corrupt.all }.sorted() }

    /// The corrupt chunks of which no other node has a good copy: see ``markIrreparable(_:)``.
    package var irreparableChunks: Set<ChunkID> { state.withLock { $0.corrupt.irreparable } }

    /// Whether there is buffer memory for another large write. Repair writes skip this check,
    /// because they are limited elsewhere.
    package var acceptsLargeWrites: Bool { !pageMemory.isExhausted }

    /// Lowers the limits on write buffers, for a process with many stores.
    package func divideMemory(by divisor: Int) {
        pageMemory.divisor.store(divisor, ordering: .relaxed)
    }

    /// Why the store is poisoned and acknowledges nothing more; `nil` while it works.
    package var failure: String? { state.withLock { $0.failure } }

    func count(_ change: (inout ChunkStoreCounters) -> Void) {
        state.withLock { change(&$0.counters) }
    }

    /// Stops all acknowledgements until the store is reopened. After a failed write or sync, the
    /// content of the disk is unknown. Reads continue.
    func poison(_ reason: String) {
        state.withLock { if $0.failure == nil { $0.failure = reason } }
    }

    func checkWritable(_ state: borrowing State) throws(ChunkStoreError) {
        if let failure = state.failure { throw .diskFailed(failure) }
        if state.isClosed { throw .closed }
    }

    // MARK: Lookup

    /// The authoritative entry of a chunk, from the recent changes or the index. Bypasses the
    /// location cache, which may be stale. Blocks.
    func entry(of chunk: ChunkID) throws(ChunkStoreError) -> ChunkEntry? {
        var former: ChunkEntry?
        while true {
            let recent = state.withLock { $0.recent[chunk] }
            if let recent { return recent == .dropped ? nil : recent }
            let entry: ChunkEntry?
            do { entry = try index.entry(of: chunk) } catch { throw indexFailed(error) }
            guard let extent = entry?.location?.extent,
                !state.withLock({ $0.segments.mayHold(extent) })
            else { return entry }
            // The chunk and its segment may have been removed between the index read and the check.
            // A retry then finds a different entry; the same entry twice means a corrupt index.
            if entry == former {
                throw indexFailed(
                    ChunkIndex.damage("chunk index is corrupt: \(chunk) is in no segment"))
            }
            former = entry
        }
    }

    /// Poisons the store after an index error, rather than risk a wrong response. If the index is
    /// damaged, also leaves a marker so that the next start checks or rebuilds it.
    func indexFailed(_ error: any Error) -> ChunkStoreError {
        let reason = "the index failed: \(error)"
        if Recovery.isDamage(error) {
            try? IndexDamage.record(error, at: Recovery.markerPath(ofIndex: indexPath))
            stop(for: reason)
        }
        poison(reason)
        return .diskFailed(reason)
    }

    /// Whether the chunk is stored here. Blocks.
    package func contains(_ chunk: ChunkID) throws(ChunkStoreError) -> Bool {
        try entry(of: chunk)?.location != nil
    }

    /// Whether the chunk has a tombstone. Blocks.
    package func isDeleted(_ chunk: ChunkID) throws(ChunkStoreError) -> Bool {
        if case .deleted = try entry(of: chunk) { return true }
        return false
    }

    /// Lists the stored chunks of a partition, sorted by id. Concurrent writes and deletes may or
    /// may not be reflected. Blocks.
    ///
    /// - Parameter limit: At most ``ChunkStoreLimits/listCountMax``.
    package func list(
        _ partition: PartitionID, after: ChunkID? = nil, limit: Int
    ) throws(ChunkStoreError) -> (chunks: [ChunkID], isTruncated: Bool) {
        try requireIntactFiles()
        let limit = min(max(limit, 1), ChunkStoreLimits.listCountMax)
        let recent = state.withLock { $0.recent.entries(in: partition, after: after) }
        let removedCount = recent.values.count { $0.location == nil }
        let stored: [ChunkID]
        do {
            stored = try index.stored(in: partition, after: after, limit: limit + removedCount + 1)
        } catch {
            throw indexFailed(error)
        }
        let isMore = stored.count > limit + removedCount
        var chunks = Set(stored)
        for (chunk, entry) in recent {
            if entry.location == nil {
                chunks.remove(chunk)
            } else {
                chunks.insert(chunk)
            }
        }
        var sorted = chunks.sorted()
        // The index has more rows, so recent chunks beyond this page would leave gaps in the list.
        if isMore, let last = stored.last { sorted.removeAll { $0 > last } }
        let isTruncated = isMore || sorted.count > limit
        return (Array(sorted.prefix(limit)), isTruncated)
    }

    /// Partitions of which chunks are stored here, in order. Never waits for the disk.
    package var partitions: [PartitionID] {
        state.withLock { $0.segments.partitionCounts }.keys.sorted()
    }

    /// The partitions left to list after `cursor`, each with the chunk to continue after.
    package func partitions(from cursor: ChunkID?) -> [(PartitionID, after: ChunkID?)] {
        partitions.filter { $0 >= cursor?.partition ?? $0 }
            .map { ($0, $0 == cursor?.partition ? cursor : nil) }
    }

    // MARK: Close

    /// Refuses new work, finishes the work in flight and flushes the index. Idempotent.
    package func close() async {
        let isFirst = state.withLock { state in
            defer { state.isClosed = true }
            return !state.isClosed
        }
        guard isFirst else { return }
        for thread in writeThreads { await thread.drain() }
        for queue in committers.values { await queue.close() }
        await deletes.close()
        await runMaintenance { store in
            store.syncHoles()
            store.flush()
        }
        maintenanceThread.stop()
        for thread in readThreads + repairThreads { await thread.drain() }
        index.close()
    }

    /// Runs `job` on the maintenance thread and waits for it.
    func runMaintenance(_ job: @escaping @Sendable (ChunkStore) -> Void) async {
        _ = try? await maintenanceThread.run { job(self) }
    }

    /// Queues `job` on the maintenance thread without waiting for it.
    func offerMaintenance(_ job: @escaping @Sendable (ChunkStore) -> Void) {
        // If the queue is full, a later call picks up the same work.
        _ = maintenanceThread.offer { [weak self] in if let self { job(self) } }
    }
}

extension DiskThread {
    /// Refuses new jobs and waits for those that are queued.
    func drain() async {
        await withCheckedContinuation { continuation in
            if !offer({ continuation.resume() }) { continuation.resume() }
        }
        stop()
    }
}
