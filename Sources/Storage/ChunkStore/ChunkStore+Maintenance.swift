import Core

extension ChunkStore {
    /// What is to be done now and then: call it about every second. Brings the index up to date,
    /// seals full segments, syncs holes, keeps a tombstone file ahead, lets old ones go, looks how
    /// much room the disk has, checks the files.
    package func maintain() async {
        await runMaintenance { store in
            store.checkFilesRoutinely()
            store.checkOtherFiles()
            if let free = try? store.disk.freeBytes(), !Mutation.isOn(.roomNeverSeen) {
                store.noteFreeSpace(free)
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
            // A failure since the check may have the same cause.
            if store.failure != nil { store.checkFiles(isForced: true) }
        }
    }

    /// Of a store that was opened on a full disk.
    private func resumeIndexWrites(freeBytes: Int) {
        guard failure == nil else { return }
        do { try index.pool.resumeWrites(freeBytes: freeBytes) } catch { _ = indexFailed(error) }
    }

    /// Brings the index up to date, unless the disk failed: then the next start does it from what
    /// is there. Blocks.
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
            // In order of the key: neighbours share pages.
            batch.entries = recent.map { ($0.key, $0.value) }.sorted { $0.0 < $1.0 }
            do {
                // The marks pass them, or their rows go: a record must name them before.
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
                    if Mutation.isOn(.failedIndexForgets) { state.recent.thaw() }
                }
                // A full disk passes; until then the changes stay in memory, up to a bound.
                if let error = error as? DiskError {
                    if error != .full { poison("stale copies could not be recorded: \(error)") }
                } else if !Recovery.isFull(error) {
                    _ = indexFailed(error)
                }
            }
        }
    }

    /// Seals full segments in which no write is under way: gives back what was not used and notes
    /// that each header in it belongs to a whole chunk.
    func sealRetired() {
        let ready = state.withLock { state in
            state.segments.retired.filter { state.segments[$0]?.reserved.isEmpty ?? false }
        }
        for number in ready where failure == nil {
            // Its last chunk may go meanwhile, and who punches its hole would remove the file.
            holes.withLock { _ in seal(number) }
        }
    }

    /// While ``holes`` are held.
    private func seal(_ number: UInt32) {
        if removeIfDead(number) { return }
        // Setting its size would hide that it was truncated.
        do { try checkSegment(number) } catch { poison("a check failed: \(error)") }
        guard failure == nil, let segment = state.withLock({ $0.segments[number] }) else { return }
        let header = SegmentHeader(
            kind: segment.kind, number: number, store: identity, identity: segment.identity,
            bytes: segment.bytes, isSealed: true)
        do {
            let file = try files.file(number)
            try file.sync()
            // All of its page: where that can't be read, a part of it can't be written.
            let rest = ChunkStoreLimits.segmentHeaderBytes - SegmentHeader.byteCount
            try file.write(header.encoded() + [UInt8](repeating: 0, count: rest), at: 0)
            // The seal first: a short file without one was truncated from outside.
            try file.sync()
            try file.truncate(to: segment.next)
            try file.sync()
            state.withLock { $0.segments.sealed(number) }
        } catch {
            if error != .full { poison("a segment could not be sealed: \(error)") }
        }
    }

    /// Keeps the tombstone file in use and the one after it there. A full disk passes; until then
    /// deletes go into what is there.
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
        // What was punched must be so for good, and the index must not fall back behind, before the
        // tombstone goes.
        syncHoles()
        flush()
        guard failure == nil else { return }
        let position = state.withLock { $0.indexed }
        // One at a time: more than any node fills in a second.
        guard let number = expiredFile(before: cutoff, position),
            let chunks = readTombstones(inFile: number)
        else { return }
        do {
            try expire(number, chunks, before: cutoff)
        } catch {
            // They go the next time.
            count { $0.expiryFailures += 1 }
        }
    }

    /// The oldest file of tombstones before `position` that are all older than `cutoff`.
    private func expiredFile(before cutoff: Int64, _ position: TombstonePosition) -> UInt32? {
        while let file = tombstoneLog.withLock({ $0.expired(before: cutoff, position) }) {
            if file.isKnown { return file.number }
            // A bad disk takes long to say no, and the index waits: the others are for the next
            // time.
            if readTombstones(inFile: file.number) == nil { return nil }
        }
        return nil
    }

    /// Reads a file that is not in use, without the lock: deletes, and writes in the end, wait for
    /// it.
    ///
    /// - Returns: The chunks that it says are deleted; `nil` where it can't be read. Then it stays,
    ///   and is not tried again before the next start.
    private func readTombstones(inFile number: UInt32) -> [ChunkID]? {
        let log = tombstoneLog.withLock { $0 }
        let records = try? log.records(inFile: number)
        tombstoneLog.withLock { $0.note(records?.newest, ofFile: number) }
        if records == nil { count { $0.expiryFailures += 1 } }
        return records?.deleted
    }

    private func expire(_ number: UInt32, _ chunks: [ChunkID], before cutoff: Int64) throws {
        // Deletes, and writes in the end, wait for the lock: they come in between.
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
