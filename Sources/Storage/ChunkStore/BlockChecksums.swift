import Core

/// Computes the CRC-32C of each block of a payload that arrives in pieces, and of the whole
/// payload.
struct BlockChecksums {
    /// The factor that advances a CRC over one block, used to combine the blocks' CRCs.
    private static let blockShift: UInt64 = PolynomialField.crc32c.power(
        bytes: Limits.encryptedBlockBytes)

    private(set) var byteCount: Int = 0
    private var complete: [UInt32] = []
    private var partial: CRC32C = CRC32C()

    private var partialBytes: Int { byteCount % Limits.encryptedBlockBytes }

    var blocks: [UInt32] { partialBytes == 0 ? complete : complete + [partial.value] }

    /// The CRC-32C of the whole payload. It is combined from the blocks' checksums, so a match with
    /// the sender's checksum confirms those too.
    var whole: UInt32 {
        if complete.isEmpty { return partial.value }
        let field = PolynomialField.crc32c
        let front: UInt64 = complete.reduce(0) { field.multiply(Self.blockShift, $0) ^ UInt64($1) }
        return UInt32(field.multiply(field.power(bytes: partialBytes), front)) ^ partial.value
    }

    mutating func update(_ bytes: UnsafeRawBufferPointer) {
        var rest = bytes
        while !rest.isEmpty {
            let count = min(rest.count, Limits.encryptedBlockBytes - partialBytes)
            partial.update(rest.part(0..<count))
            rest = rest.part(count..<rest.count)
            byteCount += count
            if partialBytes == 0 { complete.append(exchange(&partial, with: CRC32C()).value) }
        }
    }
}

extension ChunkStoreError {
    package static func checksumMismatch(_ chunk: ChunkID) -> Self {
        .invalid(chunk, "it does not match the gateway's checksum")
    }
}
