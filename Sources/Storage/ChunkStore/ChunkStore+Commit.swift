import Core

/// Group commit: all writes that queued up during the previous sync share one fdatasync per
/// segment. Small and large chunks each have their own queue and commit thread. A small chunk
/// arrives as an *image* (header and payload in memory); a streamed one is already in its extent,
/// the pages of a segment file that are allocated to it.
extension ChunkStore {
    typealias Outcome = Result<ChunkWriteOutcome, ChunkStoreError>

    /// A write of the group, with its allocated extent.
    private struct Placed {
        let pending: PendingCommit
        let extent: Extent
        /// The copy that this one replaces.
        let former: ChunkLocation?
    }

    /// Commits a group, on the commit thread of `kind`. The steps are: look up each chunk, write
    /// each run of adjacent small chunks with one vectored write, sync each segment once, publish
    /// the new locations, and acknowledge.
    func commit(_ group: [PendingCommit], kind: SegmentKind) {
        waitForIndex()
        var completions: [(ChunkWriteDone, Outcome)] = []
        completions.reserveCapacity(group.count)
        var placed: [Placed] = []
        for pending in group {
            do throws(ChunkStoreError) {
                if let write = try place(pending, kind: kind) {
                    placed.append(write)
                } else {
                    cancel(pending)
                    completions.append((pending.done, .success(.known)))
                }
            } catch {
                cancel(pending)
                completions.append((pending.done, .failure(error)))
            }
        }
        let failed = writeImages(placed)
        let written = placed.indices.filter { failed[$0] == nil }.map { placed[$0] }
        for (index, error) in failed {
            abandon(placed[index])
            completions.append((placed[index].pending.done, .failure(error)))
        }
        do throws(ChunkStoreError) {
            if kind == .small, !disk.isCopyOnWrite { try prefill(after: written.map(\.extent)) }
            try sync(Set(written.map(\.extent.segment)))
            completions += publish(written)
        } catch {
            for write in written {
                abandon(write)
                completions.append((write.pending.done, .failure(error)))
            }
        }
        let imageBytes = group.reduce(0) { sum, pending in
            if case .image = pending.source { sum + pending.extentBytes } else { sum }
        }
        let isDue = state.withLock { state in
            state.counters.commitGroups += 1
            state.waitingImageBytes -= imageBytes
            return state.recent.isDue(now: clocks.monotonic.milliseconds)
        }
        for (done, outcome) in completions { done(outcome) }
        if isDue { offerMaintenance { $0.flush() } }
    }

    /// Looks the chunk up and, for a small write, allocates its extent.
    ///
    /// - Returns: `nil` if the chunk is already stored.
    private func place(
        _ pending: PendingCommit, kind: SegmentKind
    ) throws(ChunkStoreError) -> Placed? {
        if let failure { throw .diskFailed(failure) }
        switch pending.source {
        case .streamed(let extent):
            // `beginWrite` did the lookup, and `publish` handles any change since then.
            let former = pending.replaces ? try entry(of: pending.chunk)?.location : nil
            return Placed(pending: pending, extent: extent, former: former)
        case .image(let image):
            let entry = try entry(of: pending.chunk)
            let fragment = image.header.fragment
            let isStored = try isAlreadyStored(
                pending.chunk, slot: fragment?.slot, bytes: pending.payloadBytes, entry: entry,
                replacing: pending.replaces)
            if isStored { return nil }
            if let fragment { try ensureVersion(for: fragment) }
            let extent = try allocateExtent(pending.extentBytes, kind: kind)
            return Placed(pending: pending, extent: extent, former: entry?.location)
        }
    }

    /// Ends a write that was not placed, releasing its reservation or, if streamed, its extent.
    private func cancel(_ pending: PendingCommit) {
        state.withLock { state in
            Self.unregisterWrite(pending.chunk, in: &state)
            if case .image = pending.source {
                state.segments.cancelReservation(pending.extentBytes)
            }
        }
        if case .streamed(let extent) = pending.source {
            abandon(extent, of: pending.chunk, .header)
        }
    }

    private func abandon(_ write: Placed) {
        state.withLock { Self.unregisterWrite(write.pending.chunk, in: &$0) }
        abandon(write.extent, of: write.pending.chunk, .header)
    }

    /// Writes the buffered small chunks, combining adjacent extents into one write.
    ///
    /// - Returns: The errors, keyed by index in `placed`.
    private func writeImages(_ placed: [Placed]) -> [Int: ChunkStoreError] {
        var failed: [Int: ChunkStoreError] = [:]
        var run: [Int] = []
        func flushRun() {
            defer { run = [] }
            guard let first = run.first else { return }
            do {
                try write(run.map { placed[$0] }, at: placed[first].extent)
            } catch {
                for index in run { failed[index] = error }
            }
        }
        for (index, write) in placed.enumerated() {
            guard case .image = write.pending.source else { continue }
            if let last = run.last.map({ placed[$0].extent }) {
                let isNeighbour =
                    last.segment == write.extent.segment
                    && last.range.upperBound == write.extent.offset
                if !isNeighbour || run.count >= ChunkStoreLimits.piecesPerWriteMax { flushRun() }
            }
            run.append(index)
        }
        flushRun()
        return failed
    }

    private func write(_ run: [Placed], at first: Extent) throws(ChunkStoreError) {
        guard let segment = state.withLock({ $0.segments[first.segment]?.identity }) else {
            preconditionFailure("a segment with a reserved extent stays")
        }
        let pieces = run.compactMap { write -> UnsafeRawBufferPointer? in
            guard case .image(let image) = write.pending.source else { return nil }
            return image.finish(segment: segment, offset: write.extent.offset)
        }
        do {
            try files.file(first.segment).write(pieces, at: first.offset)
        } catch {
            if error != .full { poison("a write failed: \(error)") }
            throw diskFailed(error)
        }
    }

    private func sync(_ segments: Set<UInt32>) throws(ChunkStoreError) {
        if Mutation.isOnForTest(.ackBeforeChunkSync) { return }
        for segment in segments {
            do {
                try files.file(segment).sync()
            } catch {
                // After a failed sync it is unknown which bytes are on disk, and a retry cannot
                // tell.
                poison("a sync failed: \(error)")
                throw .diskFailed("a sync failed: \(error)")
            }
        }
        // A sync also succeeds on a file that was deleted, replaced or truncated.
        for segment in segments.sorted() {
            do { try checkSegment(segment) } catch { poison("a check failed: \(error)") }
        }
        // Another thread's sync may have failed meanwhile.
        if let failure { throw .diskFailed(failure) }
        count { $0.segmentSyncs += UInt64(segments.count) }
    }

    /// Makes the synced chunks visible to readers. A write that lost a race against a delete or
    /// another write of its chunk becomes a stale copy (an extent to log as dropped and then free),
    /// as does a copy that was replaced.
    private func publish(_ written: [Placed]) -> [(ChunkWriteDone, Outcome)] {
        let now = clocks.monotonic.milliseconds
        let (completions, isAnyStale) = state.withLock { state in
            let completions = written.map { write -> (ChunkWriteDone, Outcome) in
                let pending = write.pending
                let writing = state.writing[pending.chunk] ?? InFlightWrites()
                let outcome: Outcome
                if writing.isDeleted {
                    outcome = .failure(.deleted(pending.chunk))
                } else if writing.isCommitted {
                    outcome = .success(.known)
                } else {
                    outcome = .success(.written)
                }
                let isAlive = outcome == .success(.written)
                state.segments.endWrite(write.extent, holding: isAlive ? pending.chunk : nil)
                if isAlive {
                    // Release the replaced copy once. A recent change is newer than the lookup in
                    // `place`, and a drop since then has released that copy already.
                    let recent = state.recent[pending.chunk]
                    let former = recent == nil && !writing.isDropped ? write.former : nil
                    if let former = recent?.location ?? former {
                        state.segments.release(former.extent, of: pending.chunk)
                        Self.addStale(pending.chunk, former.extent, in: &state)
                    }
                    let location = ChunkLocation(
                        segment: write.extent.segment, offset: write.extent.offset,
                        headerBytes: pending.headerBytes, payloadBytes: pending.payloadBytes,
                        slot: writing.slot)
                    state.recent.put(pending.chunk, .stored(location), now: now)
                    state.segments.raiseTail(to: location)
                    state.cache.remove(pending.chunk)
                    state.writing[pending.chunk]?.isCommitted = true
                    state.corrupt.remove(pending.chunk)
                    state.counters.chunksWritten += 1
                    state.counters.bytesWritten += UInt64(pending.payloadBytes)
                } else {
                    Self.addStale(pending.chunk, write.extent, in: &state)
                }
                Self.unregisterWrite(pending.chunk, in: &state)
                return (pending.done, outcome)
            }
            return (completions, !state.stale.isEmpty)
        }
        if isAnyStale { offerMaintenance { $0.reclaim() } }
        return completions
    }

    /// Applies backpressure: flushes the index on the commit thread if it has fallen far behind.
    private func waitForIndex() {
        let isFarBehind = state.withLock { state in
            state.recent.count >= ChunkStoreLimits.recentCountMax && state.failure == nil
        }
        if isFarBehind { indexConversion.withLock { _ in flush() } }
    }
}
