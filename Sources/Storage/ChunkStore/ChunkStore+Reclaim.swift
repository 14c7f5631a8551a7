import Core

/// An extent that has a chunk's header but is not the chunk's current copy, because it was replaced
/// or its write failed. A recovery scan would mistake it for the chunk, so a drop record for it
/// must be durable before the index forgets the extent.
struct StaleCopy: Hashable, Sendable {
    let chunk: ChunkID
    let extent: Extent
}

/// Tracks punched holes until they are on stable storage.
struct PunchedHoles: Sendable {
    /// Segments with holes that have not been synced.
    var unsynced: Set<UInt32> = []
    var unsyncedCount = 0
    /// When the oldest unsynced hole was punched.
    var since: UInt64?
    /// The extents of all tombstone log records before this position are holes, or were removed
    /// with their segment.
    var punched: TombstonePosition
    /// An extent could not be freed on a full disk. The index's position in the log must then not
    /// advance, so that the next start retries.
    var isStuck = false
    var filled: FilledHoles = FilledHoles()

    func isDue(now: UInt64) -> Bool {
        if unsyncedCount >= ChunkStoreLimits.unsyncedHolesMax { return true }
        return since.map { now >= $0 + ChunkStoreLimits.unsyncedHolesMilliseconds } ?? false
    }
}

/// Frees the space of dead extents. This order keeps a removed chunk from reappearing after a
/// crash:
///
/// 1. Sync a tombstone log record for the extent.
/// 2. Acknowledge the delete, and punch the hole.
/// 3. Sync the segment, periodically.
/// 4. Advance the index's position, from which recovery replays the log, past the record. The
///    record's file is removed after 30 days.
///
/// After a crash between steps 1 and 4, recovery applies the record again. An extent is never
/// reallocated while a record refers to it.
extension ChunkStore {
    /// Writes drop records for stale copies, and punches out all dead extents. Blocks; runs on the
    /// maintenance thread, or on the delete thread if too many extents are waiting.
    func reclaim() {
        guard failure == nil else { return }
        do {
            try tombstoneLog.withLock { log throws(DiskError) in try recordStale(&log) }
        } catch {
            // On a full disk, the stale copies wait for a later call.
            if error != .full { return poison("stale copies could not be recorded: \(error)") }
        }
        holes.withLock { punch(&$0) }
    }

    /// Writes drop records for all stale copies, so that the index may forget them.
    func recordStale(_ log: inout TombstoneLog) throws(DiskError) {
        let wall = clocks.wall.milliseconds
        while true {
            let most = log.recordsPerFile
            let records = state.withLock { state in
                state.stale.prefix(most).map { copy in
                    TombstoneRecord(
                        kind: .dropped, chunk: copy.chunk, milliseconds: wall,
                        place: Self.place(of: copy.extent, in: state))
                }
            }
            if records.isEmpty { return }
            try log.append(records)
            let end = log.end
            state.withLock { state in
                let recorded = state.stale.prefix(records.count)
                for copy in recorded { state.segments.removeStale(copy.extent) }
                state.extentsToFree += recorded.map(\.extent)
                state.stale.removeFirst(records.count)
                state.tombstones = end
                state.counters.tombstoneSyncs += 1
            }
        }
    }

    /// Queues a copy that was replaced, or whose write failed, for a drop record.
    static func addStale(_ chunk: ChunkID, _ extent: Extent, in state: inout State) {
        state.stale.append(StaleCopy(chunk: chunk, extent: extent))
        state.segments.addStale(extent)
    }

    /// The extent as a record stores it. Its segment still exists, because it holds a copy.
    static func place(of extent: Extent, in state: borrowing State) -> TombstoneRecord.Place {
        guard let segment = state.segments[extent.segment] else {
            preconditionFailure("a segment with a copy in it stays")
        }
        return TombstoneRecord.Place(extent: extent, identity: segment.identity)
    }

    private func punch(_ holes: inout PunchedHoles) {
        let (extents, end) = state.withLock { state in
            defer { state.extentsToFree = [] }
            return (state.extentsToFree, state.tombstones)
        }
        for (number, dead) in Dictionary(grouping: extents, by: \.segment)
            .sorted(by: { $0.key < $1.key })
        {
            if removeIfDead(number) {
                holes.unsynced.remove(number)
                continue
            }
            do {
                let file = try files.file(number)
                for extent in dead { try file.erase(extent.range) }
            } catch {
                count { $0.punchFailures += 1 }
                if error == .full {
                    holes.isStuck = true
                } else {
                    poison("cannot free extents of \(SegmentHeader.fileName(number)): \(error)")
                }
            }
            holes.unsynced.insert(number)
            holes.unsyncedCount += dead.count
            holes.since = holes.since ?? clocks.monotonic.milliseconds
        }
        holes.punched = end
    }

    /// Makes holes durable, so that the index's position may pass their records. Blocks.
    func syncHoles() {
        reclaim()
        holes.withLock { holes in
            guard failure == nil else { return }
            for number in holes.unsynced.sorted() {
                guard state.withLock({ $0.segments[number] != nil }) else { continue }
                do {
                    try files.file(number).sync()
                } catch {
                    return poison("a sync after freeing extents failed: \(error)")
                }
            }
            holes.unsynced = []
            holes.unsyncedCount = 0
            holes.since = nil
            if holes.isStuck { return }
            let punched = holes.punched
            state.withLock { $0.reclaimed = max($0.reclaimed, punched) }
        }
    }

    /// Removes a segment's file if it has no live chunks. The caller holds ``holes``. Blocks.
    ///
    /// - Returns: Whether the segment is gone. Also `true` if the removal failed, which stops the
    ///   store.
    func removeIfDead(_ number: UInt32) -> Bool {
        guard state.withLock({ $0.segments.beginRemovalIfDead(number) }) else {
            return state.withLock { $0.segments[number] == nil }
        }
        files.remove(number)
        do {
            try disk.remove(SegmentHeader.fileName(number))
        } catch {
            // If the index forgot the segment while its file remains, recovery would bring its
            // chunks back.
            poison("a segment could not be removed: \(error)")
            return true
        }
        state.withLock { $0.segments.removed(number) }
        return true
    }
}

extension ChunkFile {
    /// Punches out an extent. If that fails, zeroes the first page, so that no scan finds the
    /// header.
    ///
    /// - Throws: The error of that write.
    func erase(_ range: Range<Int>) throws(DiskError) {
        do {
            try punch(range)
        } catch {
            try write(
                [UInt8](repeating: 0, count: ChunkStoreLimits.alignment), at: range.lowerBound)
        }
    }
}
