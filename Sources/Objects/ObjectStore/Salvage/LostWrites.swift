import Core
import Messages
import Placement

/// The unreferenced chunks of one body: a PUT, or one write of a part.
struct LostBody: Sendable {
    struct Chunk: Sendable {
        let id: ChunkID
        let index: Int
        let bytes: Int
        /// Whether enough copies or fragments exist. An interrupted write or conversion can leave
        /// too few fragments of an erasure-coded chunk.
        let isReadable: Bool
    }

    let part: Int
    let written: WallTime
    let wrappedKey: ProtoWrappedKey
    /// 0 if the length was not announced and the last chunk is missing.
    var bytes = 0
    var chunks: [Chunk] = []

    /// The readable chunks, one for each position. A chunk that was resent has the same bytes under
    /// a newer id, and the newest is used.
    private var ordered: [Chunk] {
        Dictionary(chunks.filter(\.isReadable).map { ($0.index, $0) }) {
            $0.id.createdSeconds >= $1.id.createdSeconds ? $0 : $1
        }
        .values.sorted { $0.index < $1.index }
    }

    var foundBytes: Int { ordered.reduce(0) { $0 + $1.bytes } }

    /// The body in the catalogue's format; `nil` if a chunk is missing.
    var completeBody: ProtoBody? {
        let ordered = ordered
        guard foundBytes == bytes, ordered.last?.index == ordered.count - 1 else { return nil }
        return .with { body in
            body.chunked.key = wrappedKey
            body.chunked.chunks = ordered.map { chunk in
                .with {
                    $0.id = chunk.id.data
                    $0.bytes = UInt32(chunk.bytes)
                }
            }
        }
    }

    private static let clockSkewMillisecondsMax: Int64 = 15 * 60_000

    /// Whether all of its chunks were created before `time`. A creation time in the future is
    /// ignored: such a chunk was not dated by the clock, but at a cut-off that clocks running ahead
    /// had left in the future (see ``ChunkClock``).
    func precedes(_ time: WallTime, now: WallTime) -> Bool {
        let future = now.milliseconds + Self.clockSkewMillisecondsMax
        return written < time
            && chunks.allSatisfy {
                let created = Int64($0.id.createdSeconds) * 1000
                return created < time.milliseconds || created > future
            }
    }
}

/// The unreferenced chunks of one PUT or one multipart upload.
struct LostWrite: Sendable {
    /// The id of the PUT's body, or of the upload.
    let id: CommandID
    /// The owner record (the stored metadata that identifies the object) of any one of its chunks.
    let owner: OwnerRecord
    var bodies: [CommandID: LostBody] = [:]
    var memoryBytes = 0
    /// This write alone exceeded the memory limit, so its chunk list was dropped.
    var isTooLarge = false
}

/// Groups unreferenced chunks by the write that created them, during one scan of ``Salvage``. Does
/// no I/O.
///
/// Above the memory limit it drops the writes with the highest ids and ignores their remaining
/// chunks. The writes that it keeps are therefore complete, and the next pass continues from
/// ``next``.
struct LostWrites {
    private let first: CommandID?
    private let memoryBytesMax: Int
    private var writes: [CommandID: LostWrite] = [:]
    private(set) var memoryBytes = 0
    /// The lowest id that is left to a later pass.
    private(set) var next: CommandID?

    init(from first: CommandID?, memoryBytesMax: Int) {
        self.first = first
        self.memoryBytesMax = memoryBytesMax
    }

    var sorted: [LostWrite] { writes.values.sorted { $0.id < $1.id } }

    /// - Parameter nodeCount: The number of nodes that have a copy or a fragment of the chunk.
    mutating func add(_ chunk: ChunkID, _ owner: OwnerRecord, nodeCount: Int) {
        let id = owner.upload.map { CommandID(high: $0.high, low: $0.low) } ?? owner.write
        if let first, id < first { return }
        if let next, id >= next { return }
        if writes[id]?.isTooLarge == true { return }
        var write = writes.removeValue(forKey: id) ?? LostWrite(id: id, owner: owner)
        var cost = SalvageLimits.chunkBytes
        if write.bodies.isEmpty {
            cost +=
                SalvageLimits.writeBytes + owner.key.bytes.count + owner.contentType.utf8.count
        }
        if write.bodies[owner.write] == nil {
            let kms = owner.wrappedKey.customerKey.kms
            cost += SalvageLimits.bodyBytes + kms.name.utf8.count + kms.ciphertext.utf8.count
        }
        var body =
            write.bodies.removeValue(forKey: owner.write)
            ?? LostBody(part: owner.part, written: owner.written, wrappedKey: owner.wrappedKey)
        body.bytes = max(body.bytes, owner.bodyBytes)
        body.chunks.append(
            LostBody.Chunk(
                id: chunk, index: owner.chunk, bytes: owner.chunkBytes,
                isReadable: Redundancy(of: chunk, available: nodeCount).isReadable))
        write.bodies[owner.write] = body
        write.memoryBytes += cost
        memoryBytes += cost
        writes[id] = write
        if memoryBytes > memoryBytesMax { shrink() }
    }

    /// Drops writes until an eighth of the limit is free. Each call sorts all ids, so calls must be
    /// rare.
    private mutating func shrink() {
        var ids = writes.keys.sorted()
        while ids.count > 1, memoryBytes > memoryBytesMax - memoryBytesMax / 8 {
            let last = ids.removeLast()
            memoryBytes -= writes.removeValue(forKey: last)?.memoryBytes ?? 0
            next = last
        }
        guard memoryBytes > memoryBytesMax, let only = writes.values.first else { return }
        writes[only.id] = LostWrite(id: only.id, owner: only.owner, isTooLarge: true)
        memoryBytes = 0
    }
}
