@_spi(ChunkPartition) import Core
import Foundation
import Synchronization

/// Chunks on one disk: kept in segment files, found by an index, acknowledged when on stable
/// storage.
///
/// Synchronous calls may block and belong on a disk thread: the store's own (``onReadThread(_:)``,
/// ``onWriteThread(for:_:)``), where they are bounded. ``write(_:owner:payload:replacing:done:)``
/// and ``delete(_:done:)`` only queue and may be called on an event loop. See the module's page.
package final class ChunkStore: Sendable {
    /// Writes of one chunk that have begun and not ended.
    struct Writing {
        var count = 0
        /// Of fragments: the same for all of them.
        var slot: Int?
        /// A tombstone came meanwhile.
        var isDeleted = false
        /// The copy that was here when it began has gone.
        var isDropped = false
        /// Another of them has put the chunk there.
        var isCommitted = false
    }

    struct State {
        var segments: SegmentTable
        var recent = RecentChanges()
        var cache = LocationCache()
        var writing: [ChunkID: Writing] = [:]
        /// Everything before it is in `recent` or in the index.
        var tombstones: TombstonePosition
        /// Everything before it has holes on stable storage: what the index may have as its
        /// position, and what it has.
        var reclaimed: TombstonePosition
        var indexed: TombstonePosition
        /// Copies that no record names yet, and extents that records name and that are no holes
        /// yet.
        var stale: [StaleCopy]
        var buried: [Extent] = []
        var isFlushing = false
        /// The index is being copied, and must not change.
        var isIndexFrozen = false
        var isClosed = false
        /// Why nothing is acknowledged any more.
        var failure: String?
        var waitingImageBytes = 0
        /// What new segments and the index may take.
        var diskFreeBytes: Int = 0
        var fileSystemFreeBytes: Int = 0
        var lacksInodes: Bool = false
        /// A ``SegmentRewrite`` has taken a segment from the reserve, and needs it for itself.
        var isUsingReserve: Bool = false
        var counters: ChunkStoreCounters
        var corrupt = CorruptCopies()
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
    let damageRecord: DamageRecord
    /// Held during a check of all files.
    let fileCheck = Mutex(FileCheck())
    /// Held while the index is frozen.
    let indexConversion = Mutex<Void>(())
    /// Used by the maintenance thread alone.
    let rewrite: Mutex<SegmentRewrite> = Mutex(SegmentRewrite())
    let pageMemory = PageMemoryPool()
    let state: Mutex<State>
    /// Held while a segment is made.
    let creation = Mutex<Void>(())
    /// See ``allowFragments()``.
    let prefilled = Mutex(Prefilled())
    let raisedVersion = Mutex<UInt16>(0)
    /// Held while the index is written, and by deletes from look-up to change: so a location is
    /// never between the recent changes and the index while they look. Owns the tombstone log.
    let tombstoneLog: Mutex<TombstoneLog>
    /// Held while holes are punched and synced, and while a segment is sealed or removed; before
    /// ``tombstoneLog``'s, never after it.
    let holes: Mutex<Holes>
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
        holes = Mutex(Holes(punched: recovered.position))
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
        noteFreeSpace(diskFree)
        checkFiles(isForced: true)
    }

    /// Takes a measurement of the file system. Blocks.
    func noteFreeSpace(_ bytes: Int) {
        let lacksInodes: Bool = disk.lacksInodes()
        state.withLock { state in
            let unallocated: Int = disk.isCopyOnWrite ? state.segments.unwrittenBytes : 0
            state.diskFreeBytes = lacksInodes ? 0 : max(0, bytes - unallocated)
            state.fileSystemFreeBytes = bytes
            state.lacksInodes = lacksInodes
        }
    }

    // MARK: Threads

    /// Runs `job` where it may wait for the disk.
    ///
    /// - Returns: `false` when too much waits already or the store is closed.
    package func onReadThread(_ job: @escaping @Sendable () -> Void) -> Bool {
        let number = nextReader.wrappingAdd(1, ordering: .relaxed).oldValue
        return readThreads[Int(UInt(bitPattern: number) % UInt(readThreads.count))].offer(job)
    }

    /// The same for repair, whose reads must not queue in front of a client's.
    package func onRepairThread(_ job: @escaping @Sendable () -> Void) -> Bool {
        let number = UInt(bitPattern: nextRepairer.wrappingAdd(1, ordering: .relaxed).oldValue)
        return repairThreads[Int(number % UInt(repairThreads.count))].offer(job)
    }

    /// The same for the pieces of a large write: jobs for one chunk run in order.
    package func onWriteThread(
        for chunk: ChunkID, _ job: @escaping @Sendable () -> Void
    ) -> Bool {
        writeThreads[Int(chunk.low % UInt64(writeThreads.count))].offer(job)
    }

    /// ``DiskThread/progress`` of the threads that clients wait for.
    package var threadProgress: [UInt64?] {
        (readThreads + writeThreads + committers.values.map(\.thread)).map(\.progress)
    }

    // MARK: State

    /// As last measured, whatever the capacity and the reserve.
    package var fileSystemFreeBytes: Int { state.withLock { $0.fileSystemFreeBytes } }

    package var usage: ChunkStoreUsage {
        state.withLock { state in
            let taken = state.segments.liveBytes + state.segments.promisedBytes
            let allocatable = space.allocatableBytes(
                used: state.segments.liveBytes, diskFree: state.diskFreeBytes)
            // What is left beside whole segments takes nothing.
            let newSegments = allocatable / segmentBytes
            let disk = state.segments.roomBytes(newSegments: newSegments, of: segmentBytes)
            let capacityBytes = space.capacityBytes ?? taken + disk
            return ChunkStoreUsage(
                chunkCount: state.segments.liveCount, usedBytes: state.segments.liveBytes,
                promisedBytes: state.segments.promisedBytes,
                freeBytes: max(0, min(capacityBytes - taken, disk)),
                capacityBytes: capacityBytes, segmentCount: state.segments.segments.count,
                fragmentCount: state.segments.fragmentCount)
        }
    }

    package var counters: ChunkStoreCounters { state.withLock { $0.counters } }

    /// Of small chunks that are in memory and wait to be written.
    package var waitingBytes: Int { state.withLock { $0.waitingImageBytes } }

    /// What an operator should know; empty when all is well.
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

    /// The chunks that were found corrupt and were not replaced, removed or found good since, in
    /// order.
    package var corruptChunks: [ChunkID] { state.withLock { $0.corrupt.all }.sorted() }

    /// Those of them that were given to ``noteIrreparable(_:)``.
    package var irreparableChunks: Set<ChunkID> { state.withLock { $0.corrupt.irreparable } }

    /// Whether there is memory for another large write. What repairs copies is bounded elsewhere,
    /// and does not ask.
    package var takesLargeWrites: Bool { !pageMemory.isExhausted }

    /// Lowers the limits on write buffers, for a process with many stores.
    package func divideMemory(by divisor: Int) {
        pageMemory.divisor.store(divisor, ordering: .relaxed)
    }

    /// Why the store acknowledges nothing any more; `nil` while it works.
    package var failure: String? { state.withLock { $0.failure } }

    func count(_ change: (inout ChunkStoreCounters) -> Void) {
        state.withLock { change(&$0.counters) }
    }

    /// From now on nothing is acknowledged: what the disk holds is not known any more.
    func poison(_ reason: String) {
        state.withLock { if $0.failure == nil { $0.failure = reason } }
    }

    func checkWritable(_ state: borrowing State) throws(ChunkStoreError) {
        if let failure = state.failure { throw .diskFailed(failure) }
        if state.isClosed { throw .closed }
    }

    // MARK: Look-up

    /// Where a chunk is, by what is sure: not by the cache. Blocks.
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
            // Its segment may have gone between the two looks, and the chunk with it: then the next
            // ones find something else.
            if entry == former {
                throw indexFailed(
                    ChunkIndex.damage("chunk index is corrupt: \(chunk) is in no segment"))
            }
            former = entry
        }
    }

    /// What the index throws is never a reason to lie: the store stops, and the next start makes a
    /// new index if this one can't be read.
    func indexFailed(_ error: any Error) -> ChunkStoreError {
        let reason = "the index failed: \(error)"
        if Recovery.isDamage(error) {
            try? IndexDoubt.note(error, at: Recovery.markerPath(ofIndex: indexPath))
            stop(for: reason)
        }
        poison(reason)
        return .diskFailed(reason)
    }

    /// Whether the chunk is stored here. Blocks.
    package func contains(_ chunk: ChunkID) throws(ChunkStoreError) -> Bool {
        try entry(of: chunk)?.location != nil
    }

    /// Whether a tombstone stands for the chunk. Blocks.
    package func isDeleted(_ chunk: ChunkID) throws(ChunkStoreError) -> Bool {
        if case .deleted = try entry(of: chunk) { return true }
        return false
    }

    /// Chunks of a partition that are stored here, in order. What changes meanwhile may or may not
    /// be among them. Blocks.
    ///
    /// - Parameter limit: At most ``ChunkStoreLimits/listCountMax``.
    package func list(
        _ partition: PartitionID, after: ChunkID? = nil, limit: Int
    ) throws(ChunkStoreError) -> (chunks: [ChunkID], isTruncated: Bool) {
        try requireIntactFiles()
        let limit = min(max(limit, 1), ChunkStoreLimits.listCountMax)
        let recent = state.withLock { $0.recent.entries(in: partition, after: after) }
        let goneCount = recent.values.count { $0.location == nil }
        let stored: [ChunkID]
        do {
            let ahead = Mutation.isOn(.listEndsAtDeleted) ? 1 : goneCount + 1
            stored = try index.stored(in: partition, after: after, limit: limit + ahead)
        } catch {
            throw indexFailed(error)
        }
        let isMore = stored.count > limit + goneCount
        var chunks = Set(stored)
        for (chunk, entry) in recent {
            if entry.location == nil {
                chunks.remove(chunk)
            } else if !Mutation.isOn(.listMissesRecent) {
                chunks.insert(chunk)
            }
        }
        var sorted = chunks.sorted()
        // Beyond the last one of a full page of the index, only the recent ones are known.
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

    /// Refuses new work, ends what has begun, brings the index up to date. Idempotent.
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

    func offerMaintenance(_ job: @escaping @Sendable (ChunkStore) -> Void) {
        // Refused: the next call finds the same work.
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
