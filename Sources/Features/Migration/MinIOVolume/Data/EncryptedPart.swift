import MinIO

/// The plaintext of a DARE 2.0 stream: packages of up to 64 KiB.
///
/// ```
/// | 0x20 | cipher 8 | length - 1 16 | final flag 1, nonce 95 | ciphertext | tag 128 |
/// ```
final class EncryptedPart: ByteRanges {
    private static let payloadBytes = 64 << 10
    private static let overhead = 32

    let count: Int
    private let stored: any ByteRanges
    private let key: [UInt8]
    private var current: (number: Int, bytes: [UInt8]) = (-1, [])

    init(_ stored: any ByteRanges, key: [UInt8]) {
        (self.stored, self.key, count) = (stored, key, Self.plainSize(of: stored.count))
    }

    static func plainSize(of size: Int) -> Int {
        let (full, rest) = size.quotientAndRemainder(dividingBy: payloadBytes + overhead)
        return full * payloadBytes + max(0, rest - overhead)
    }

    static func decrypt(_ bytes: [UInt8], key: [UInt8]) throws -> [UInt8] {
        Array(try EncryptedPart(bytes, key: key).read(plainSize(of: bytes.count), at: 0))
    }

    func prefix(of range: Range<Int>) throws -> ArraySlice<UInt8> {
        let (number, offset) = range.lowerBound.quotientAndRemainder(dividingBy: Self.payloadBytes)
        if number != current.number { current = (number, try decrypt(package: number)) }
        return current.bytes[offset...].prefix(range.count)
    }

    private func decrypt(package number: Int) throws -> [UInt8] {
        let left = count - number * Self.payloadBytes
        let bytes = try stored.read(
            min(left, Self.payloadBytes) + Self.overhead,
            at: number * (Self.payloadBytes + Self.overhead))
        let header = Array(bytes.prefix(4))
        let encrypted = Array(bytes.dropFirst(16))
        var nonce = Array(bytes.dropFirst(4).prefix(12))
        for index in 0..<4 { nonce[8 + index] ^= UInt8(truncatingIfNeeded: number >> (8 * index)) }
        guard header[0] == 0x20, header[1] <= 1, (nonce[0] >= 0x80) == (left <= Self.payloadBytes)
        else { throw VolumeFault.invalid("encrypted package") }
        let cipher: SIOStream.Cipher = header[1] == 0 ? .aesGCM : .chaCha20Poly1305
        let plain = cipher.decrypt(encrypted, key: key, nonce: nonce, authenticating: header)
        guard let plain else { throw VolumeFault("its encrypted data fails authentication") }
        return plain
    }
}
