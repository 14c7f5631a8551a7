import Core

/// A delete or drop that is queued for the next group commit.
struct PendingDelete: Sendable {
    let chunks: [ChunkID]
    let kind: TombstoneRecord.Kind
    let done: @Sendable (Result<Void, ChunkStoreError>) -> Void
}

/// Deletes and drops. Both append records to the tombstone log, with one sync per group, and are
/// acknowledged before their space is freed. A delete bars the chunk's id from being written again;
/// a drop only removes this node's copy.
extension ChunkStore {
    /// Deletes chunks permanently, even those that are not stored here: none of the ids can be
    /// written again. Does not block; `done` is called once the tombstones are on stable storage.
    ///
    /// - Parameter chunks: At most ``ChunkStoreLimits/deleteCountMax``.
    package func delete(
        _ chunks: [ChunkID], done: @escaping @Sendable (Result<Void, ChunkStoreError>) -> Void
    ) {
        enqueueRemoval(chunks, as: .deleted, done: done)
    }

    package func delete(_ chunks: [ChunkID]) async throws(ChunkStoreError) {
        let result = await withCheckedContinuation { continuation in
            delete(chunks) { continuation.resume(returning: $0) }
        }
        try result.get()
    }

    /// Removes this node's copies without leaving tombstones, because the chunks have moved to
    /// other nodes. They may be written here again. Absent and deleted chunks are unaffected, and
    /// so is a copy that is written concurrently. The removal is durable when this returns; an
    /// earlier crash may leave some copies.
    ///
    /// - Parameter chunks: At most ``ChunkStoreLimits/deleteCountMax``.
    package func drop(_ chunks: [ChunkID]) async throws(ChunkStoreError) {
        let result = await withCheckedContinuation { continuation in
            enqueueRemoval(chunks, as: .dropped) { continuation.resume(returning: $0) }
        }
        try result.get()
    }

    private func enqueueRemoval(
        _ chunks: [ChunkID], as kind: TombstoneRecord.Kind,
        done: @escaping @Sendable (Result<Void, ChunkStoreError>) -> Void
    ) {
        do throws(ChunkStoreError) {
            if let first = chunks.first, chunks.count > ChunkStoreLimits.deleteCountMax {
                throw .invalid(first, "too many chunks in one request")
            }
            try state.withLock { state throws(ChunkStoreError) in try checkWritable(state) }
            guard deletes.offer(PendingDelete(chunks: chunks, kind: kind, done: done)) else {
                throw .overloaded
            }
        } catch {
            done(.failure(error))
        }
    }

    /// Commits a group on the delete thread, with one sync for each part that fits a tombstone
    /// file.
    func delete(_ group: [PendingDelete]) {
        var group = group[...]
        let most = tombstoneLog.withLock { $0.recordsPerFile }
        while !group.isEmpty {
            var part: [PendingDelete] = []
            var count = 0
            while let next = group.first, count + next.chunks.count <= most {
                part.append(next)
                count += next.chunks.count
                group = group.dropFirst()
            }
            let result = Result { () throws(ChunkStoreError) in try writeTombstones(part) }
            offerMaintenance { $0.reclaim() }
            for pending in part { pending.done(result) }
            let isFarBehind = state.withLock {
                $0.extentsToFree.count >= ChunkStoreLimits.buriedMax
            }
            if isFarBehind { reclaim() }
        }
    }

    private func writeTombstones(_ part: [PendingDelete]) throws(ChunkStoreError) {
        // If a chunk is both deleted and dropped, the delete wins.
        var kinds: [ChunkID: TombstoneRecord.Kind] = [:]
        for pending in part {
            for chunk in pending.chunks where kinds[chunk] != .deleted {
                kinds[chunk] = pending.kind
            }
        }
        let wall = clocks.wall.milliseconds
        try tombstoneLog.withLock { log throws(ChunkStoreError) in
            if let failure { throw .diskFailed(failure) }
            var records: [TombstoneRecord] = []
            for (chunk, kind) in kinds.sorted(by: { $0.key < $1.key }) {
                let entry = try entry(of: chunk)
                if case .deleted = entry { continue }
                if kind == .dropped, entry?.location == nil { continue }
                let place = state.withLock { state in
                    (entry?.location?.extent).map { Self.place(of: $0, in: state) }
                }
                records.append(
                    TombstoneRecord(kind: kind, chunk: chunk, milliseconds: wall, place: place))
            }
            do throws(DiskError) {
                // Stale copies of these chunks (extents that were replaced, or whose write failed)
                // need records too, or recovery could bring them back: first those that are already
                // stale, then those that became stale meanwhile.
                try recordStale(&log)
                if records.isEmpty { return }
                try log.append(records)
                apply(records, at: log.end)
                try recordStale(&log)
            } catch {
                if error != .full { poison("tombstones could not be written: \(error)") }
                throw diskFailed(error)
            }
        }
    }

    /// Applies records that are durable to the in-memory state.
    ///
    /// - Parameter end: The position in the tombstone log after these records.
    private func apply(_ records: [TombstoneRecord], at end: TombstonePosition) {
        let now = clocks.monotonic.milliseconds
        state.withLock { state in
            for record in records {
                let chunk = record.chunk
                let found = record.place?.extent
                // A concurrent write may have moved the chunk since the lookup.
                let extent = state.recent[chunk]?.location?.extent ?? found
                if let found { state.extentsToFree.append(found) }
                switch record.kind {
                case .deleted:
                    state.recent.put(chunk, .deleted(record.milliseconds), now: now)
                    state.writing[chunk]?.isDeleted = true
                    state.counters.chunksDeleted += 1
                    if let extent, extent != found { Self.addStale(chunk, extent, in: &state) }
                case .dropped:
                    // A drop applies only to the extent in its record. A newer copy stays.
                    guard extent == found else { continue }
                    state.recent.put(chunk, .dropped, now: now)
                    state.writing[chunk]?.isCommitted = false
                    state.writing[chunk]?.isDropped = true
                }
                if let extent { state.segments.release(extent, of: chunk) }
                state.cache.remove(chunk)
                state.corrupt.remove(chunk)
            }
            state.tombstones = end
            state.counters.tombstoneSyncs += 1
        }
    }
}
