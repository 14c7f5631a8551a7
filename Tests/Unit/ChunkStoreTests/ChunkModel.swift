@_spi(ChunkPartition) import Core
import Foundation

@testable import ChunkStore

/// A reference model of the store: the states that each chunk may be in, given what the store has
/// acknowledged. A chunk has several only after an operation that was not acknowledged.
struct ChunkModel: Hashable, Sendable {
    enum ChunkState: Hashable { case absent, stored, deleted }

    private(set) var states: [ChunkID: Set<ChunkState>] = [:]
    /// Deleted so long ago that the store may have forgotten it, or not yet.
    private var expired: Set<ChunkID> = []
    /// Acknowledgements that should not have been.
    private var broken: [String] = []

    subscript(chunk: ChunkID) -> Set<ChunkState> { states[chunk] ?? [.absent] }

    /// Records a state that was acknowledged or observed.
    mutating func set(_ chunk: ChunkID, _ state: ChunkState) { states[chunk] = [state] }

    /// Records an unacknowledged operation. It may have taken effect, or do so at the next opening.
    mutating func allow(_ chunk: ChunkID, _ state: ChunkState) {
        states[chunk] = self[chunk].union([state])
    }

    mutating func beginWrite(_ chunk: ChunkID) {
        if self[chunk].contains(.absent) { allow(chunk, .stored) }
    }

    mutating func endWrite(_ chunk: ChunkID) {
        if self[chunk] == [.deleted] { broken.append("\(chunk) was deleted, and is written") }
        set(chunk, .stored)
    }

    mutating func beginDelete(_ chunk: ChunkID) { allow(chunk, .deleted) }
    mutating func endDelete(_ chunk: ChunkID) { set(chunk, .deleted) }

    mutating func beginDrop(_ chunk: ChunkID) {
        if self[chunk].contains(.stored) { allow(chunk, .absent) }
    }

    /// A drop leaves what is deleted as it is.
    mutating func endDrop(_ chunk: ChunkID) {
        if self[chunk].contains(.deleted) {
            states[chunk] = self[chunk].subtracting([.stored])
        } else {
            set(chunk, .absent)
        }
    }

    /// Tombstones have become old: some are gone. Their chunks are not written again.
    mutating func expire() {
        for chunk in states.keys where self[chunk].contains(.deleted) {
            allow(chunk, .absent)
            expired.insert(chunk)
        }
    }

    // MARK: Payloads

    /// Most are small, some have several blocks, a few are large.
    static func byteCount(of chunk: ChunkID) -> Int {
        var random = SeededRandom(seed: chunk.low)
        switch Int.random(in: 0..<20, using: &random) {
        case 0: return Int.random(in: 262_209...300_000, using: &random)
        case 1, 2: return Int.random(in: 65_000...140_000, using: &random)
        default: return Int.random(in: 1...30_000, using: &random)
        }
    }

    /// Bytes that name their chunk, and in which no page is like another.
    static func bytes(of chunk: ChunkID) -> [UInt8] {
        let count = byteCount(of: chunk)
        let period = payload(chunk, bytes: 509)
        var bytes: [UInt8] = []
        bytes.reserveCapacity(count + period.count)
        while bytes.count < count { bytes += period }
        bytes.removeLast(bytes.count - count)
        return bytes
    }

    static func owner(of chunk: ChunkID) -> [UInt8] { Array(chunk.bytes.prefix(7)) }

    // MARK: Check

    /// Checks the store against the model, then adopts its state where several were allowed.
    ///
    /// - Returns: The violations found.
    mutating func check(_ store: ChunkStore) throws -> [String] {
        var wrong = broken
        var listed: Set<ChunkID> = []
        for partition in Set(states.keys.map(\.partition)) {
            listed.formUnion(try store.listAll(partition, pageCount: 7))
        }
        for chunk in listed where states[chunk] == nil { wrong.append("\(chunk) is a stranger") }
        var usedBytes = 0
        var extents: [ChunkID: Extent] = [:]
        for chunk in states.keys.sorted() {
            let state = try Self.observe(chunk, store, isListed: listed.contains(chunk), &wrong)
            if !self[chunk].contains(state) {
                wrong.append("\(chunk) is \(state), not \(self[chunk])")
            }
            if !expired.contains(chunk) { set(chunk, state) }
            if state == .stored, let extent = try store.entry(of: chunk)?.location?.extent {
                extents[chunk] = extent
                usedBytes += extent.bytes
            }
        }
        let usage = store.usage
        if usage.usedBytes != usedBytes || usage.chunkCount != extents.count {
            wrong.append(
                "the store counts \(usage.chunkCount) chunks in \(usage.usedBytes) bytes, there "
                    + "are \(extents.count) in \(usedBytes)")
        }
        if Set(store.partitions) != Set(extents.keys.map(\.partition)) {
            wrong.append("the store has chunks of \(store.partitions)")
        }
        let (kept, counted) = (try store.index.sums(), try store.index.count())
        if Self.numbers(kept) != Self.numbers(counted) {
            wrong.append("the index counts \(kept), there are \(counted)")
        }
        wrong += Self.overlaps(extents, store)
        return wrong
    }

    /// The state of one chunk, checked for consistency across look-up, listing and reading.
    private static func observe(
        _ chunk: ChunkID, _ store: ChunkStore, isListed: Bool, _ wrong: inout [String]
    ) throws -> ChunkState {
        let entry = try store.entry(of: chunk)
        let isDeleted = if case .deleted = entry { true } else { false }
        if (entry?.location != nil) != isListed { wrong.append("\(chunk): list and look-up") }
        do throws(ChunkStoreError) {
            let reader = try store.open(chunk)
            let read = try reader.read(0..<reader.blockCount)
            let bytes = bytes(of: chunk)
            if read.count != bytes.count || memcmp(read, bytes, bytes.count) != 0 {
                wrong.append("\(chunk) has other bytes")
            }
            if reader.owner != owner(of: chunk) { wrong.append("\(chunk) has another owner") }
            if !isListed { wrong.append("\(chunk) is read and not listed") }
            return .stored
        } catch {
            if isListed { wrong.append("\(chunk) is listed: \(error)") }
            if error != (isDeleted ? .deleted(chunk) : .notFound(chunk)) {
                wrong.append("\(chunk): \(error)")
            }
            return isDeleted ? .deleted : .absent
        }
    }

    /// The nonzero counts. Segment ends are left out, because the sums keep those of deleted
    /// chunks.
    private static func numbers(_ sums: ChunkSums) -> [String: [Int]] {
        let segments = sums.segments.map { ("segment \($0)", [$1.chunkCount, $1.bytes]) }
        let partitions = sums.partitions.map { ("\($0)", [$1]) }
        return Dictionary(uniqueKeysWithValues: segments + partitions).filter { $1[0] != 0 }
    }

    /// Extents that two chunks share, or that their segment may still give to others.
    private static func overlaps(
        _ extents: [ChunkID: Extent], _ store: ChunkStore
    ) -> [String] {
        var wrong: [String] = []
        let segments = store.state.withLock { $0.segments }
        for (number, inSegment) in Dictionary(grouping: extents, by: \.value.segment) {
            let sorted = inSegment.sorted { $0.value.offset < $1.value.offset }
            for (one, next) in zip(sorted, sorted.dropFirst())
            where one.value.range.upperBound > next.value.offset {
                wrong.append("\(one) and \(next) overlap")
            }
            if let last = sorted.last,
                last.value.range.upperBound > segments[number]?.next ?? 0
            {
                wrong.append("\(last) lies where the next write goes")
            }
        }
        let isIdle = segments.segments.values.allSatisfy { $0.inFlightOffsets.isEmpty }
        if isIdle, segments.reservedBytes != 0 {
            wrong.append("\(segments.reservedBytes) bytes are promised to nobody")
        }
        return wrong
    }
}
