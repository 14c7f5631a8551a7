import Core

/// Compaction: moves the live chunks out of a mostly empty segment, to reclaim space on file
/// systems where punching holes does not free it. This type holds the progress between steps.
///
/// Each chunk is written again as a replacement of itself. The old extent is freed like any
/// replaced (stale) copy, and the segment's file is removed with its last chunk.
struct SegmentRewrite: Sendable {
    /// Limits of one step, which occupies the maintenance thread and so delays index flushes.
    static let stepMilliseconds: UInt64 = 250
    static var stepExtentsMax: Int { ProcessOverrides.limit(1_024, tight: 4) }
    static let examinedPerStepMax: Int = 64
    static let blocksPerRead: Int = 16

    /// The segment that is being emptied, and where its next extent may begin.
    var current: (segment: UInt32, offset: Int)?
    /// The live bytes of the mostly empty segments at the last step.
    private var previous: [UInt32: Int] = [:]
    /// The live bytes of each segment when it was last examined. It is examined again after a
    /// change.
    private var examined: [UInt32: Int] = [:]

    /// The sealed segments that are at most half full and have not changed since the last step,
    /// the emptiest first. One that is still being deleted from may need no rewrite.
    mutating func candidates(in table: SegmentTable) -> [UInt32] {
        let sparse: [UInt32: Int] = table.segments.filter {
            $0.value.isSealed && $0.value.liveCount > 0 && $0.value.liveBytes * 2 <= $0.value.next
        }.mapValues(\.liveBytes)
        defer { previous = sparse }
        examined = examined.filter { sparse[$0.key] == $0.value }
        return sparse.filter { previous[$0.key] == $0.value && examined[$0.key] == nil }
            .sorted { ($0.value, $0.key) < ($1.value, $1.key) }.map(\.key)
    }

    mutating func markExamined(_ segment: UInt32) { examined[segment] = previous[segment] }
}

extension ChunkStore {
    /// One step of ``SegmentRewrite``. Blocks.
    func rewriteSegments() {
        // Wait until ``FilledHoles`` has punched out the dead extents again, which is cheaper.
        guard failure == nil, holes.withLock({ $0.filled.segments?.isEmpty == true }) else {
            return
        }
        let end: UInt64 = clocks.monotonic.milliseconds + SegmentRewrite.stepMilliseconds
        rewrite.withLock { rewrite in
            var candidates: ArraySlice<UInt32> = rewrite.candidates(
                in: state.withLock { $0.segments }
            ).prefix(SegmentRewrite.examinedPerStepMax)
            if rewrite.current == nil { state.withLock { $0.isUsingReserve = false } }
            do {
                for _ in 0..<SegmentRewrite.stepExtentsMax
                where clocks.monotonic.milliseconds < end {
                    if let (number, offset) = rewrite.current {
                        rewrite.current = try moveExtent(of: number, at: offset).map {
                            (number, $0)
                        }
                        guard rewrite.current == nil else { continue }
                        rewrite.markExamined(number)
                        // The rewrite has used the index's reserve of free space, which returns
                        // only once the segment's file is removed.
                        if state.withLock({ $0.isUsingReserve }) { return }
                    } else {
                        guard let number = candidates.popFirst() else { return }
                        if try wastesSpace(number) {
                            rewrite.current = (number, ChunkStoreLimits.segmentHeaderBytes)
                        } else {
                            rewrite.markExamined(number)
                        }
                    }
                }
            } catch ChunkStoreError.full {
                // The next step begins with the segment that is the emptiest then.
                rewrite.current = nil
            } catch {
                // Every chunk is still where it was. Reads and scrubs report a disk's errors.
                count { $0.punchFailures += 1 }
                if let number = rewrite.current.take()?.segment { rewrite.markExamined(number) }
            }
        }
    }

    /// Whether dead extents still occupy half of the segment on disk. Assumed on a copy-on-write
    /// file system: btrfs reports only a file's referenced bytes, not what its extents still hold.
    private func wastesSpace(_ number: UInt32) throws -> Bool {
        if disk.isCopyOnWrite { return true }
        guard let segment = state.withLock({ $0.segments[number] }),
            let file = try disk.status(SegmentHeader.fileName(number))
        else { return false }
        return (file.allocatedBytes - segment.liveBytes) * 2 >= segment.next
    }

    /// Begins to move the next extent at or after `offset`, if it holds a live chunk.
    ///
    /// - Returns: The offset at which to continue; `nil` at the end of the segment.
    private func moveExtent(of number: UInt32, at offset: Int) throws -> Int? {
        guard let segment = state.withLock({ $0.segments[number] }), offset < segment.next else {
            return nil
        }
        let file: any ChunkFile = try files.file(number)
        let scan: SegmentScan = SegmentScan(
            file: file, name: SegmentHeader.fileName(number), unreadable: UnreadablePages(),
            identity: segment.identity, size: segment.next)
        var place: Int = offset
        // Without hole punching, an erased extent keeps its payload. Probe past it page by page.
        for _ in 0..<ChunkStoreLimits.extentBytesMax / ChunkStoreLimits.alignment {
            if let header = try scan.header(at: place) {
                let location: ChunkLocation = ChunkLocation(of: header, in: number)
                guard try entry(of: header.chunk) == .stored(location) else {
                    return place + ChunkStoreLimits.alignment
                }
                try move(
                    ChunkReader(
                        store: self, chunk: header.chunk, header: header, location: location,
                        file: file))
                return location.extent.range.upperBound
            }
            guard let next = try scan.nextDataPage(after: place) else { return nil }
            place = next
        }
        return place
    }

    private func move(_ reader: ChunkReader) throws(ChunkStoreError) {
        do throws(ChunkStoreError) {
            guard
                let write = try beginWrite(
                    reader.chunk, bytes: reader.bytes, owner: reader.owner,
                    fragment: reader.fragment, replacing: true, isRewrite: true)
            else { return }
            defer { write.abort() }
            for first in stride(from: 0, to: reader.blockCount, by: SegmentRewrite.blocksPerRead) {
                let last: Int = min(first + SegmentRewrite.blocksPerRead, reader.blockCount)
                let bytes: [UInt8] = try reader.read(first..<last)
                try bytes.withUnsafeBytes { raw in
                    Result { () throws(ChunkStoreError) in try write.append(raw) }
                }.get()
            }
            // It may have been dropped, or replaced by another slot, before this write began.
            guard try entry(of: reader.chunk) == .stored(reader.location) else { return }
            // After a failure the old copy stays, and the store reports a failed disk by itself.
            write.commit { _ in }
        } catch .deleted, .notFound, .otherSlot, .corrupt {
            // The chunk was removed, or repair is about to replace it.
        }
    }
}
