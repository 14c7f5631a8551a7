import Core

/// The part of recovery that detects files holding less than the index says. That is always damage
/// from outside, never a crash or power cut: data is synced before it is indexed, and a segment is
/// truncated only after its seal is durable. A segment's tail is the chunk that was written
/// furthest into it.
extension Recovery {
    /// Unindexes the chunks that are no longer in their segment file, and stops appending to such
    /// segments.
    /// Costs one small read per segment, and a pass over the index for each group of damaged ones.
    mutating func forgetTruncated() throws {
        let sums = try index.sums()
        let tails = try index.tails()
        var suspects: [UInt32] = []
        var chunkCount = 0
        for (number, segment) in found.sorted(by: { $0.key < $1.key }) {
            let file = try files.file(number)
            let size = try file.size()
            let isTruncated =
                !segment.header.isSealed && size < segment.header.bytes
                || tails[number].map { (try? file.lacksEnd(of: $0)) == true } ?? false
            if isTruncated { damage.record("\(SegmentHeader.fileName(number)) was truncated") }
            // A short file alone proves no loss, because the index's end also covers extents that
            // hold no chunk. Such a segment is checked chunk by chunk.
            let isShort = size < sums.segments[number]?.end ?? 0
            found[number]!.next = min(segment.next, size)
            if isTruncated { found[number]!.isDamaged = true }
            guard isTruncated || isShort || segment.hasBadHeader else { continue }
            suspects.append(number)
            chunkCount &+= sums.segments[number]?.chunkCount ?? 0
            guard chunkCount >= ChunkStoreLimits.suspectChunksMax else { continue }
            try forgetLost(in: suspects)
            suspects = []
            chunkCount = 0
        }
        if !suspects.isEmpty { try forgetLost(in: suspects) }
    }

    private mutating func forgetLost(in numbers: [UInt32]) throws {
        let chunks = try index.chunks(inSegments: numbers)
        counters.indexPasses += 1
        for number in numbers { try forgetLost(among: chunks[number] ?? [], in: number) }
    }

    private mutating func forgetLost(
        among chunks: [(chunk: ChunkID, location: ChunkLocation)], in number: UInt32
    ) throws {
        let file = try files.file(number)
        let size: Int = try file.size()
        var lost: [(ChunkID, ChunkEntry)] = []
        var kept: [(ChunkID, ChunkEntry)] = []
        var gap: Int?
        for (chunk, location) in chunks {
            if location.extent.range.upperBound > size || Self.isLost(chunk, at: location, file) {
                lost.append((chunk, .dropped))
                gap = gap ?? location.offset
            } else {
                kept = [(chunk, .stored(location))]
            }
        }
        if let gap, let identity = found[number]?.header.identity {
            // Remember the offset, so that later starts scan from there for chunks that reappear.
            try index.recordGap(SegmentMark(segment: number, identity: identity, offset: gap))
            damage.record("\(SegmentHeader.fileName(number)) was truncated or overwritten")
            counters.lostChunks += UInt64(lost.count)
            found[number]!.isDamaged = true
            try index.write(IndexBatch(entries: lost))
        }
        try index.shorten(segment: number, to: size)
        // The last chunk that is left becomes the tail.
        try index.write(IndexBatch(entries: kept))
    }

    /// An unreadable chunk is not lost: the error may be transient, and it may be the last copy.
    private static func isLost(
        _ chunk: ChunkID, at location: ChunkLocation, _ file: any ChunkFile
    ) -> Bool {
        (try? file.header(at: location)?.chunk != chunk || file.lacksEnd(of: location)) == true
    }

    /// Removes from the index the segments whose files are missing or empty.
    mutating func forgetSegments(_ numbers: [UInt32]) throws {
        var first: UInt32?
        let lost = try index.forget(segments: numbers) { [damage] number in
            if first == nil {
                damage.record("\(SegmentHeader.fileName(number)) was deleted or emptied")
            }
            first = first ?? number
        }
        if lost != 0 { counters.indexPasses += 1 }
        counters.lostChunks += UInt64(lost)
    }

    /// Records damage if the tombstone file ends before the position up to which the index has
    /// applied it. The tombstones themselves survive in the index.
    func checkTombstones() throws {
        guard position.offset > SegmentHeader.byteCount else { return }
        let name = TombstoneLog.fileName(position.file)
        let status = try disk.status(name)
        if let change = try FileStatus.change(to: status, of: nil, bytes: position.offset) {
            damage.record("the tombstone file \(name) was \(change)")
        }
    }
}
