import Core
import ErasureCoding
import NIOCore

/// How a chunk is to be stored: with this profile (erasure code), or as full copies for `nil`.
enum ChunkLayout: Hashable, Sendable {
    /// Falls back to copies if no partition of the profile can accept the chunk. Used for writes.
    case preferring(ErasureProfile?)
    /// Fails instead of falling back. Used for conversion, which rewrites a chunk in order to
    /// change its layout.
    case exactly(ErasureProfile?)

    /// - Returns: `nil` for copies, which is also how the smallest chunks are stored.
    func stripes(encryptedBytes: Int) -> StripeLayout? {
        switch self {
        case .preferring(let profile), .exactly(let profile):
            let blocks =
                (encryptedBytes + Limits.encryptedBlockBytes - 1) / Limits.encryptedBlockBytes
            guard let profile,
                profile.applies(toPlainBytes: encryptedBytes - blocks * Limits.gcmTagBytes)
            else { return nil }
            return StripeLayout(profile, chunkBytes: encryptedBytes)
        }
    }
}

/// Turns a chunk's encrypted blocks into the byte streams for its storage nodes: a full copy or an
/// erasure-coded fragment, followed by its CRC-32C. Does no I/O.
struct ChunkEncoding {
    private var encoder: StripeEncoder?
    /// One for each distinct stream.
    private var checksums: [CRC32C]
    /// Encoded blocks by slot (a fragment's position), held back and sent in batches so that each
    /// node is woken less often.
    private var batch: [[ByteBuffer]]
    private var batchBytes = 0

    init(_ stripes: StripeLayout?) {
        encoder = stripes.map(StripeEncoder.init)
        batch = stripes?.slots.map { _ in [] } ?? []
        checksums = Array(repeating: CRC32C(), count: stripes?.profile.width ?? 1)
    }

    /// - Returns: The next bytes for each slot, or a single list for all nodes. With `end`, no list
    ///   is empty.
    mutating func streams(for bytes: ByteBuffer, end: Bool) -> [[ByteBuffer]] {
        var streams = encoder?.encode(bytes) ?? [[bytes]]
        for index in checksums.indices {
            for piece in streams[index] {
                piece.withUnsafeReadableBytes { checksums[index].update($0) }
            }
            if end { Self.append(checksums[index].value, to: &streams[index]) }
        }
        if encoder != nil {
            streams = zip(batch, streams).map(+)
            batchBytes += bytes.readableBytes
            let isDue = end || batchBytes >= ObjectStoreLimits.stripeBatchBytes
            batch = isDue ? streams.map { _ in [] } : streams
            guard isDue else { return [[]] }
            batchBytes = 0
        }
        return streams
    }

    private static func append(_ checksum: UInt32, to pieces: inout [ByteBuffer]) {
        // Copying a small piece is cheaper than sending the checksum in a separate frame.
        let isJoined = pieces.last?.readableBytes ?? .max <= Limits.encryptedBlockBytes
        let joined = isJoined ? pieces.removeLast() : ByteBuffer()
        var last = ByteBufferAllocator().buffer(capacity: joined.readableBytes + 4)
        last.writeImmutableBuffer(joined)
        last.writeInteger(checksum)
        pieces.append(last)
    }
}
