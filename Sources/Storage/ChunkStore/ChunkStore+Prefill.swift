/// Writes zeros ahead of small chunks to make their syncs cheaper. The first write to preallocated
/// space changes file system metadata, so its sync also commits the journal. A write over zeros
/// needs only one device flush.
extension ChunkStore {
    /// How far the active segment of small chunks has been filled with zeros.
    struct Prefilled {
        var segment: UInt32 = 0
        var end: Int = 0
    }

    /// Called before a group's sync, which then commits the journal for the zeros too. Does nothing
    /// for a large group, whose writes already share the journal's cost. Blocks.
    func prefill(after group: [Extent]) throws(ChunkStoreError) {
        guard let last = group.last,
            group.reduce(0, { $0 + $1.bytes }) <= ChunkStoreLimits.prefilledGroupBytesMax
        else { return }
        try prefilled.withLock { prefilled throws(ChunkStoreError) in
            guard prefilled.segment != last.segment || prefilled.end < last.range.upperBound,
                let segment = state.withLock({ $0.segments[last.segment] })
            else { return }
            // The zeros cannot overwrite a chunk: small extents are allocated only under this lock
            // or by this thread.
            let end = min(segment.next + ChunkStoreLimits.prefillBytes, segment.bytes)
            prefilled = Prefilled(segment: last.segment, end: end)
            do throws(DiskError) {
                try files.file(last.segment).prefill(segment.next..<end)
            } catch {
                guard error != .full else { return }
                poison("a write failed: \(error)")
                throw diskFailed(error)
            }
        }
    }
}
