/// Zeros ahead of the small chunks. The first write to preallocated space changes the file system's
/// metadata, so its sync also commits the journal. Overwriting zeros takes one flush of the device.
extension ChunkStore {
    /// How far the active segment of small chunks has been written.
    struct Prefilled {
        var segment: UInt32 = 0
        var end: Int = 0
    }

    /// Before the sync of a group, which commits the journal for the zeros too. A large group
    /// shares that cost among its writes, and gets none. Blocks.
    func prefill(after group: [Extent]) throws(ChunkStoreError) {
        guard let last = group.last,
            group.reduce(0, { $0 + $1.bytes }) <= ChunkStoreLimits.prefilledGroupBytesMax
        else { return }
        try prefilled.withLock { prefilled throws(ChunkStoreError) in
            guard prefilled.segment != last.segment || prefilled.end < last.range.upperBound,
                let segment = state.withLock({ $0.segments[last.segment] })
            else { return }
            // Whatever begins at `next` is taken under this lock, or by this thread.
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
