import Core
import Foundation
import Messages

/// What is read in one step.
enum ReadStep: Sendable {
    /// Some blocks of one chunk.
    case blocks(BlockSpan)
    /// An inline body (one stored in the catalogue), of which the bytes `taken` are wanted.
    case inline(ProtoInlineBody, plainBytes: Int, taken: Range<Int>)
}

/// Some blocks of one chunk, and which of their bytes are wanted.
struct BlockSpan: Sendable {
    let chunk: ChunkID
    /// Plaintext bytes of the whole chunk.
    let chunkBytes: Int
    let key: ProtoWrappedKey
    /// The body-wide number of the chunk's first block, from which the nonces are derived.
    let firstBlock: Int
    /// Block numbers within the chunk.
    let blocks: Range<Int>
    /// The plaintext bytes to skip in the first block, and how many to return from there.
    let skippedBytes: Int
    let takenBytes: Int

    func plainBytes(ofBlock block: Int) -> Int {
        min(Limits.blockBytes, chunkBytes - block * Limits.blockBytes)
    }
}

/// Divides a byte range of an object into read steps for `BodyReader`. Each step is an inline body
/// or a run of blocks of one chunk. It uses only metadata and does no I/O.
///
/// ```
/// object   0 ───── part 1 ───── │ ─────── part 2 ───────
/// range           ├──────────────────────────┤
/// chunks   │ 8 MiB  │ 8 MiB     │ 8 MiB  │ 8 MiB  │ …
/// steps           ├──┤──┤──┤────┤──┤──┤──┤───┤
/// ```
struct ReadCursor: Sendable {
    enum Next: Sendable {
        case step(ReadStep)
        /// The caller must look up the parts from this object offset on, and ``add(_:)`` them.
        case needsParts(offset: Int)
        case end
    }

    /// One part of a multipart object, or the only body of any other object.
    private struct Part: Sendable {
        let body: ProtoBody
        /// Bytes of the object that it holds.
        let range: Range<Int>
    }

    /// The upload id of a multipart object, under which its parts are stored; otherwise `nil`.
    let upload: Data?
    private var loadedParts: [Part] = []
    private var partIndex = 0
    /// The index of the part's chunk that holds the next byte, and that chunk's object offset.
    private var chunk = 0
    private var chunkStart = 0
    private(set) var position: Int
    let end: Int

    /// - Parameter range: Must lie within `0..<size`.
    init(_ body: ProtoBody, size: Int, range: Range<Int>) throws(ObjectStoreError) {
        precondition(range.lowerBound >= 0 && range.upperBound <= size)
        position = range.lowerBound
        end = range.upperBound
        switch body.kind {
        case .multipart(let multipart): upload = multipart.upload
        case .inline, .chunked:
            upload = nil
            loadedParts = [Part(body: body, range: 0..<size)]
        case nil: throw .damaged("an object without a body")
        }
    }

    /// Supplies the parts, in order, after ``Next/needsParts(offset:)``.
    mutating func add(_ parts: [ProtoPart]) throws(ObjectStoreError) {
        loadedParts = parts.map { part in
            Part(body: part.body, range: Int(part.offset)..<Int(part.offset + part.size))
        }
        partIndex = 0
        chunk = 0
        guard let first = loadedParts.first, first.range.contains(position) else {
            throw .damaged("the parts of an object leave out byte \(position)")
        }
        chunkStart = first.range.lowerBound
        for (left, right) in zip(loadedParts, loadedParts.dropFirst())
        where left.range.upperBound != right.range.lowerBound {
            throw .damaged("the parts of an object leave out byte \(left.range.upperBound)")
        }
    }

    /// - Parameter blocksMax: The most blocks in one step; `nil` for all that are wanted of a
    ///   chunk.
    mutating func next(blocksMax: Int?) throws(ObjectStoreError) -> Next {
        guard position < end else { return .end }
        while partIndex < loadedParts.count, position >= loadedParts[partIndex].range.upperBound {
            partIndex += 1
            chunk = 0
            if partIndex < loadedParts.count {
                chunkStart = loadedParts[partIndex].range.lowerBound
            }
        }
        guard partIndex < loadedParts.count else {
            guard upload != nil else { throw .damaged("a body ends before its object") }
            return .needsParts(offset: position)
        }
        let current = loadedParts[partIndex]
        switch current.body.kind {
        case .inline(let inline):
            let start = current.range.lowerBound
            let taken = position - start..<min(end, current.range.upperBound) - start
            position += taken.count
            return .step(.inline(inline, plainBytes: current.range.count, taken: taken))
        case .chunked(let chunked):
            return .step(.blocks(try span(chunked, current.range, blocksMax: blocksMax)))
        case .multipart, nil: throw .damaged("a part without a body")
        }
    }

    private mutating func span(
        _ chunked: ProtoChunkedBody, _ range: Range<Int>, blocksMax: Int?
    ) throws(ObjectStoreError) -> BlockSpan {
        while chunk < chunked.chunks.count,
            chunkStart + Int(chunked.chunks[chunk].bytes) <= position
        {
            chunkStart += Int(chunked.chunks[chunk].bytes)
            chunk += 1
        }
        guard chunk < chunked.chunks.count else { throw .damaged("a body lacks chunks") }
        let ref = chunked.chunks[chunk]
        let chunkBytes = Int(ref.bytes)
        guard let id = ChunkID(bytes: ref.id), chunkBytes <= Limits.chunkBytesMax,
            chunkStart + chunkBytes <= range.upperBound
        else { throw .damaged("a chunk reference is invalid") }
        let first = (position - chunkStart) / Limits.blockBytes
        let wantedEnd = min(end - chunkStart, chunkBytes)
        let last = (wantedEnd - 1) / Limits.blockBytes
        let fetchable = ObjectStoreLimits.fetchBlocksMax * (id.profile?.dataCount ?? 1)
        var blocks =
            first..<min(last + 1, first + (blocksMax.map { min($0, fetchable) } ?? last + 1))
        // In an erasure-coded chunk, end the step at a boundary between stripes (groups of K
        // blocks), so that a read that must reconstruct fetches no stripe twice.
        if let count = id.profile?.dataCount, blocks.upperBound <= last, blocks.count >= count {
            let longest = blocks.upperBound / count * count - first
            // Even out the steps, to avoid a short last one that still costs K requests.
            let steps = (last - first + longest) / longest
            let end = first + (last - first + steps) / steps
            blocks = first..<min(first + longest, (end + count - 1) / count * count)
        }
        let skipped = position - chunkStart - first * Limits.blockBytes
        let taken = min(wantedEnd, blocks.upperBound * Limits.blockBytes) - (position - chunkStart)
        position += taken
        return BlockSpan(
            chunk: id, chunkBytes: chunkBytes, key: chunked.key,
            firstBlock: chunk * blocksPerChunk, blocks: blocks, skippedBytes: skipped,
            takenBytes: taken)
    }
}
