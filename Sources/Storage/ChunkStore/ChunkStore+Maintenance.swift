import Core

/// Periodic background work on the maintenance thread: flushing the index, sealing segments and
/// expiring tombstones.
extension ChunkStore {
    /// Runs one round of maintenance; call it about once a second. It checks the files, measures
    /// free space, punches and syncs holes, flushes the index, seals full segments, creates the
    /// spare tombstone file, expires old ones and rewrites sparse segments.
    package func maintain() async {
        await runMaintenance { store in
            store.checkFilesRoutinely()
            store.checkOtherFiles()
            if let free = try? store.disk.freeBytes() {
                store.recordFreeSpace(free)
                store.resumeIndexWrites(freeBytes: free)
            }
            let isDue = store.state.withLock { state in
                state.recent.isDue(now: store.clocks.monotonic.milliseconds)
                    || !state.recent.frozen.isEmpty
            }
            store.reclaim()
            let now = store.clocks.monotonic.milliseconds
            if store.holes.withLock({ $0.isDue(now: now) }) { store.syncHoles() }
            if isDue { store.flush() }
            store.sampleSizes()
            store.sealRetired()
            store.prepareTombstones()
            store.expireTombstones()
            store.restoreHoles()
            store.rewriteSegments()
            // A failure during this round may be due to a file that was changed from outside.
            if store.failure != nil { store.checkFiles(isForced: true) }
        }
    }

    /// Commits the index changes that were kept in memory because the store was opened on a full
    /// disk.
    private func resumeIndexWrites(freeBytes: Int) {
        guard failure == nil else { return }
        do { try index.pool.resumeWrites(freeBytes: freeBytes) } catch { _ = indexFailed(error) }
    }

    /// Writes the recent changes, which are durable but indexed only in memory, to the index. Does
    /// nothing in a poisoned store (one that stopped after a disk failure), whose next start
    /// recovers them from the segments and the tombstone log. Blocks.
    package func flush() {
        tombstoneLog.withLock { log in
            guard failure == nil, !state.withLock({ $0.isIndexFrozen }) else { return }
            var batch = IndexBatch()
            let recent = state.withLock { state in
                (batch.marks, batch.ends, batch.removedSegments) = state.segments.takeChanges()
                if state.reclaimed > state.indexed { batch.tombstones = state.reclaimed }
                return state.recent.freeze()
            }
            if recent.isEmpty, batch.marks.isEmpty, batch.removedSegments.isEmpty,
                batch.tombstones == nil
            {
                return
            }
            // Sorted by key, because neighbouring rows share SQLite pages.
            batch.entries = recent.map { ($0.key, $0.value) }.sorted { $0.0 < $1.0 }
            do {
                // Stale copies (replaced or failed writes) need drop records in the log before the
                // batch removes their rows, or advances the marks (the offsets at which recovery
                // starts to scan) past them. Otherwise recovery could bring them back.
                try recordStale(&log)
                try index.write(batch)
                state.withLock { state in
                    state.recent.thaw()
                    state.unsampledChanges += recent.count
                    state.indexed = batch.tombstones ?? state.indexed
                }
            } catch {
                state.withLock { state in
                    state.segments.restoreChanges(batch.marks, removed: batch.removedSegments)
                }
                // A full disk is temporary. Meanwhile the changes stay in memory, up to a limit.
                if let error = error as? DiskError {
                    if error != .full { poison("stale copies could not be recorded: \(error)") }
                } else if !Recovery.isFull(error) {
                    _ = indexFailed(error)
                }
            }
        }
    }

    /// Seals the full segments that have no write in flight. Sealing truncates the unused space,
    /// and tells recovery that every extent in the segment was completely synced.
    func sealRetired() {
        let ready = state.withLock { state in
            state.segments.retired.filter { state.segments[$0]?.inFlightOffsets.isEmpty ?? false }
        }
        for number in ready where failure == nil {
            // Under the lock, because a delete of the last chunk would otherwise remove the file.
            holes.withLock { _ in seal(number) }
        }
    }

    /// The caller holds ``holes``.
    private func seal(_ number: UInt32) {
        if removeIfDead(number) { return }
        // Check first, because setting the size below would hide a truncation from outside.
        do { try checkSegment(number) } catch { poison("a check failed: \(error)") }
        guard failure == nil, let segment = state.withLock({ $0.segments[number] }) else { return }
        let header = SegmentHeader(
            kind: segment.kind, number: number, store: identity, identity: segment.identity,
            bytes: segment.bytes, isSealed: true)
        do {
            let file = try files.file(number)
            try file.sync()
            // Write the whole page: a partial write to an unreadable page would fail.
            let rest = ChunkStoreLimits.segmentHeaderBytes - SegmentHeader.byteCount
            try file.write(header.encoded() + [UInt8](repeating: 0, count: rest), at: 0)
            // Sync the seal before truncating: recovery treats a short, unsealed file as damaged.
            try file.sync()
            try file.truncate(to: segment.next)
            try file.sync()
            state.withLock { $0.segments.sealed(number) }
        } catch {
            if error != .full { poison("a segment could not be sealed: \(error)") }
        }
    }

    /// Ensures that the current and the spare tombstone file exist. On a full disk this is retried
    /// in the next round, and deletes use the existing files meanwhile.
    private func prepareTombstones() {
        guard failure == nil else { return }
        do {
            try tombstoneLog.withLock { log throws(DiskError) in try log.prepare() }
        } catch {
            if error != .full { poison("a tombstone file could not be created: \(error)") }
        }
    }

    private func expireTombstones() {
        guard failure == nil else { return }
        let cutoff = clocks.wall.milliseconds - ChunkStoreLimits.tombstoneMilliseconds
        let last = TombstonePosition(file: .max, offset: 0)
        guard expiredFile(before: cutoff, last) != nil else { return }
        // Before a tombstone is removed, the hole punched for its chunk must be durable, and so
        // must an index whose position in the tombstone log is past it.
        syncHoles()
        flush()
        guard failure == nil else { return }
        let position = state.withLock { $0.indexed }
        // One file per round is enough: no node fills a file per second.
        guard let number = expiredFile(before: cutoff, position),
            let chunks = readTombstones(inFile: number)
        else { return }
        do {
            try expire(number, chunks, before: cutoff)
        } catch {
            // The next round tries again.
            count { $0.expiryFailures += 1 }
        }
    }

    /// The oldest tombstone file before `position` whose records are all older than `cutoff`.
    private func expiredFile(before cutoff: Int64, _ position: TombstonePosition) -> UInt32? {
        while let file = tombstoneLog.withLock({ $0.expired(before: cutoff, position) }) {
            if file.isKnown { return file.number }
            // A failing disk is slow to return errors and would delay index flushes, so leave the
            // other files to the next round.
            if readTombstones(inFile: file.number) == nil { return nil }
        }
        return nil
    }

    /// Reads a tombstone file that is no longer appended to. Works on a copy of the log, because
    /// holding the lock would block deletes and, eventually, writes.
    ///
    /// - Returns: The deleted chunks in the file; `nil` if it is unreadable. Such a file is kept,
    ///   and is not tried again until the next start.
    private func readTombstones(inFile number: UInt32) -> [ChunkID]? {
        let log = tombstoneLog.withLock { $0 }
        let records = try? log.records(inFile: number)
        tombstoneLog.withLock { $0.setNewestTime(records?.newest, ofFile: number) }
        if records == nil { count { $0.expiryFailures += 1 } }
        return records?.deleted
    }

    private func expire(_ number: UInt32, _ chunks: [ChunkID], before cutoff: Int64) throws {
        // Release the lock between batches, so that deletes and index flushes can proceed.
        let most = ChunkStoreLimits.recoveryBatchCount
        for start in stride(from: 0, to: chunks.count, by: most) {
            let some = chunks[start..<min(start + most, chunks.count)]
            try tombstoneLog.withLock { _ in
                if state.withLock({ $0.isIndexFrozen }) { throw ChunkStoreError.overloaded }
                try index.forgetTombstones(some, before: cutoff)
            }
        }
        try tombstoneLog.withLock { log in
            try index.makeDurable()
            try log.removeFile(number)
        }
    }
}
