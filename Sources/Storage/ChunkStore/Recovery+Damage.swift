import Core

/// Files that hold less than the index says. No crash or power cut causes that: everything in the
/// index was synced before, and a segment is shortened only after its seal is durable.
extension Recovery {
    /// Forgets the chunks that are no longer in their segment's file, and closes such segments.
    /// Costs one small read per segment, and a pass over the index for each group of damaged ones.
    mutating func forgetTruncated() throws {
        let sums = try index.sums()
        let tails = try index.tails()
        var (suspects, chunkCount): ([UInt32], Int) = ([], 0)
        for (number, segment) in found.sorted(by: { $0.key < $1.key }) {
            let file = try files.file(number)
            let size = try file.size()
            let isCut =
                !segment.header.isSealed && size < segment.header.bytes
                || tails[number].map { (try? file.lacksEnd(of: $0)) == true } ?? false
            if isCut { damage.raise("\(SegmentHeader.fileName(number)) was truncated") }
            let isShort = size < sums.segments[number]?.end ?? 0
            found[number]!.next = min(segment.next, size)
            if isCut { found[number]!.isDamaged = true }
            guard isCut || isShort || segment.hasBadHeader else { continue }
            suspects.append(number)
            chunkCount &+= sums.segments[number]?.chunkCount ?? 0
            guard chunkCount >= ChunkStoreLimits.suspectChunksMax else { continue }
            try forgetLost(in: suspects)
            (suspects, chunkCount) = ([], 0)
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
            try index.recordGap(SegmentMark(segment: number, identity: identity, offset: gap))
            damage.raise("\(SegmentHeader.fileName(number)) was truncated or overwritten")
            counters.lostChunks += UInt64(lost.count)
            found[number]!.isDamaged = true
            try index.write(IndexBatch(entries: lost))
        }
        try index.shorten(segment: number, to: size)
        // The last chunk that is left becomes the tail.
        try index.write(IndexBatch(entries: kept))
    }

    /// A chunk that cannot be read now stays: the error may pass, and it may be the last copy.
    private static func isLost(
        _ chunk: ChunkID, at location: ChunkLocation, _ file: any ChunkFile
    ) -> Bool {
        (try? file.header(at: location)?.chunk != chunk || file.lacksEnd(of: location)) == true
    }

    /// Forgets segments whose files are gone or empty.
    mutating func forgetSegments(_ numbers: [UInt32]) throws {
        var first: UInt32?
        let lost = try index.forget(segments: numbers) { [damage] number in
            if first == nil {
                damage.raise("\(SegmentHeader.fileName(number)) was deleted or emptied")
            }
            first = first ?? number
        }
        if lost != 0 { counters.indexPasses += 1 }
        counters.lostChunks += UInt64(lost)
    }

    /// The index names a record that the log no longer has. It keeps the tombstones themselves.
    func checkTombstones() throws {
        guard position.offset > SegmentHeader.byteCount else { return }
        let name = TombstoneLog.fileName(position.file)
        let status = try disk.status(name)
        if let change = try FileStatus.change(to: status, of: nil, bytes: position.offset) {
            damage.raise("the tombstone file \(name) was \(change)")
        }
    }
}
