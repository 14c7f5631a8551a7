import ChunkStore
import Core
import NIOCore

/// Splits the body of a `chunk.write` into the chunk's bytes and the big-endian CRC-32C that the
/// gateway sends after them. ``ChunkReceiver`` feeds it the body as it arrives.
struct ChunkChecksum {
    private let isExpected: Bool
    private var bytesLeft: Int
    /// The bytes after the chunk. At most five are kept, which is enough to detect an overlong
    /// trailer.
    private var trailer: [UInt8] = []

    /// - Parameter isExpected: Whether the gateway announced a checksum. If not, all bytes belong
    ///   to the chunk.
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

    /// Returns the checksum that the gateway sent, or `nil` if it announced none. Call this after
    /// the last bytes.
    func value(for chunk: ChunkID) throws(ChunkStoreError) -> UInt32? {
        guard isExpected else { return nil }
        guard trailer.count == 4 else { throw .checksumMismatch(chunk) }
        return trailer.reduce(0) { $0 << 8 | UInt32($1) }
    }
}
