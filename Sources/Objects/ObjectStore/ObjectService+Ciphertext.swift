import Core
import Messages
import NIOCore

extension ObjectService {
    /// Writes an inline or chunked body's ciphertext to new chunks, which the same data key reads.
    /// A block's nonce depends on its chunk's position, so every chunk keeps its length. The caller
    /// has reserved the memory.
    ///
    /// - Parameter progress: Called before each read with 0, and after each chunk with its size.
    /// - Returns: A body without a checksum, and with a random ETag.
    func copyCiphertext(
        of body: ProtoBody, size: Int, for owner: BodyOwner, progress: (Int) throws -> Void
    ) async throws -> StoredBody {
        var stored = StoredBody(size: size, etag: Hex.encode(random.bytes(16)))
        guard case .chunked(let source) = body.kind else {
            stored.body = body
            return stored
        }
        var key: ProtoWrappedKey = keys.wrap(try keys.unwrap(source.key), random: random)
        if source.key.hasCustomerKey { key.customerKey = source.key.customerKey }
        var reading: ChunkReadContext = readContext(owner.bucket.id)
        reading.keepsCiphertext = true
        let reader = BodyReader(
            reading, try ReadCursor(body, size: size, range: 0..<size),
            blocksMax: ObjectStoreLimits.sendBlocksMax)
        var series: ChunkSeries = writer.series(for: owner, key: key)
        do {
            for (index, chunk) in source.chunks.enumerated() {
                try await series.begin(index: index, plainBytes: Int(chunk.bytes), bodyBytes: size)
                var left: Int = Limits.encryptedBytes(ofPlain: Int(chunk.bytes))
                while left > 0 {
                    try progress(0)
                    guard let blocks = try await reader.next(),
                        (1...left).contains(blocks.readableBytes)
                    else { throw ObjectStoreError.damaged("a body does not match its chunks") }
                    left -= blocks.readableBytes
                    try await series.send(blocks, end: left == 0)
                }
                try progress(Int(chunk.bytes))
            }
            try await series.finish()
        } catch {
            series.discard()
            throw error
        }
        stored.setChunks(series, key: key)
        return stored
    }
}
