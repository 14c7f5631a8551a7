import Core
import NIOCore

/// Pulls a request body from its ``ByteSource`` and encrypts it block by block for ``BodyWriter``.
/// It computes the digests on the way, and verifies them and the length at the end.
struct PieceReader<Source: ByteSource>: ~Copyable {
    private var source: Source
    private var piece = ByteBuffer()
    private var digests: BodyDigests
    private var receivedBytes = 0
    /// The body's length. If the client did not declare it, `nil` until the source has ended.
    private(set) var length: Int?

    /// - Parameters:
    ///   - claims: The digests that the client declared or requested.
    ///   - lanes: If set, computes the MD5 in a batch with those of other uploads.
    init(_ source: Source, length: Int?, claims: BodyClaims, lanes: MD5Lanes?) {
        precondition(length ?? 0 >= 0)
        self.source = source
        self.length = length
        digests = BodyDigests(claims, lanes: lanes)
    }

    /// Returns how many bytes can be encrypted next. A chunk's length is sent before its bytes, so
    /// a body of unknown length is buffered until it exceeds the shortest chunk or ends.
    mutating func available() async throws -> Int {
        while length == nil, piece.readableBytes <= ObjectStoreLimits.chunkBytesMin {
            guard let next = try await source.next() else {
                length = receivedBytes
                break
            }
            try receive(next)
            piece.discardReadBytes()
            piece.writeImmutableBuffer(next)
        }
        guard let length else { return ObjectStoreLimits.chunkBytesMin }
        return length - receivedBytes + piece.readableBytes
    }

    /// Appends the next `count` bytes as one encrypted block, with its tag.
    mutating func encrypt(
        _ count: Int, block: Int, with cipher: inout BlockCipher, to buffer: inout ByteBuffer
    ) async throws {
        cipher.begin(nonce: blockNonce(block), encrypts: true)
        var missing = count
        while missing > 0 {
            if piece.readableBytes == 0 {
                guard let next = try await source.next() else {
                    throw ObjectStoreError.incompleteBody
                }
                try receive(next)
                piece = next
                continue
            }
            let taken = min(missing, piece.readableBytes)
            piece.readWithUnsafeReadableBytes { bytes in
                buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: taken) { space in
                    cipher.update(
                        .init(rebasing: bytes[..<taken]), into: .init(rebasing: space[..<taken]))
                    return taken
                }
            }
            missing -= taken
        }
        buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: BlockCipher.tagBytes) { space in
            cipher.endEncryption(tag: .init(rebasing: space[..<BlockCipher.tagBytes]))
            return BlockCipher.tagBytes
        }
    }

    private mutating func receive(_ next: ByteBuffer) throws {
        receivedBytes += next.readableBytes
        guard receivedBytes <= length ?? .max else { throw ObjectStoreError.incompleteBody }
        guard receivedBytes <= Limits.partBytesMax else {
            throw ObjectStoreError.entityTooLarge(bytesMax: Limits.partBytesMax)
        }
        digests.update(next)
    }

    /// Reads to the end of the body, and verifies the declared length and digests.
    consuming func finish(_ claims: BodyClaims) async throws -> BodyDigests.Values {
        while let next = try await source.next() { try receive(next) }
        guard receivedBytes == length else { throw ObjectStoreError.incompleteBody }
        let trailing = source.trailingChecksum
        let values = digests.finish()
        let checksum = values.checksum
        if let declared = claims.contentMD5, declared != values.md5 {
            throw ObjectStoreError.badDigest(declared: "Content-MD5")
        }
        for declared in [claims.declared, trailing].compactMap({ $0 }) {
            guard declared.algorithm == checksum?.algorithm else {
                throw ObjectStoreError.invalidRequest(
                    "The checksum is not of the algorithm that was announced.")
            }
            guard declared.value == checksum?.value else {
                throw ObjectStoreError.badDigest(declared: declared.algorithm.rawValue)
            }
        }
        return values
    }
}
