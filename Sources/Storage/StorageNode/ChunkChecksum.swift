import ChunkStore
import Core
import NIOCore

/// Separates a chunk's bytes from the CRC-32C that a gateway sends after them. Pure.
struct ChunkChecksum {
    private let isExpected: Bool
    private var bytesLeft: Int
    /// What came after the chunk; one byte more than a checksum is enough to refuse it.
    private var trailer: [UInt8] = []

    /// - Parameter isExpected: `false` passes all bytes through.
    init(chunkBytes: Int, isExpected: Bool) {
        self.isExpected = isExpected
        bytesLeft = chunkBytes
    }

    /// - Returns: The part of `bytes` that belongs to the chunk.
    mutating func payload(of bytes: ByteBuffer) -> ByteBuffer {
        guard isExpected else { return bytes }
        var rest = bytes
        let payload = rest.readSlice(length: min(bytesLeft, rest.readableBytes)) ?? ByteBuffer()
        bytesLeft -= payload.readableBytes
        if rest.readableBytes > 0 { trailer += rest.readableBytesView.prefix(5 - trailer.count) }
        return payload
    }

    /// Valid after the last bytes.
    ///
    /// - Returns: `nil` if the gateway sends none.
    func value(for chunk: ChunkID) throws(ChunkStoreError) -> UInt32? {
        guard isExpected else { return nil }
        guard trailer.count == 4 else { throw .checksumMismatch(chunk) }
        return trailer.reduce(0) { $0 << 8 | UInt32($1) }
    }
}
