import Core
import NIOCore

/// A chunk as a pack stores it: a key ID of 8 bytes, a nonce, and the chunk's ciphertext encrypted
/// once more with AES-256-GCM. That layer authenticates it without the catalogue or SSE-C keys.
package enum ChunkRecord: Sendable {
    case stored(ByteBuffer, crc32c: UInt32)
    /// No storage node has an intact copy, or enough fragments.
    case unreadable(reason: String)

    private static let keyIDBytes = 8
    private static let headerBytes = keyIDBytes + BlockCipher.nonceBytes
    static let overheadBytes = headerBytes + BlockCipher.tagBytes
    static let bytesMax = overheadBytes + Limits.encryptedChunkBytesMax

    /// - Parameter key: The one that wraps the chunk's data key. Every key ring that can read the
    ///   chunk has it, so packs stay usable after rotations and restores.
    package init(
        encrypting pieces: [ByteBuffer], of id: ChunkID, key: BackupKey, random: Randomness
    ) {
        let nonce = random.bytes(BlockCipher.nonceBytes)
        var record = ByteBuffer()
        record.reserveCapacity(pieces.reduce(Self.overheadBytes) { $0 + $1.readableBytes })
        record.writeBytes((Hex.decode(key.id) ?? []) + nonce)
        for piece in pieces { record.writeImmutableBuffer(piece) }
        record.writeRepeatingByte(0, count: BlockCipher.tagBytes)
        var cipher = Self.cipher(of: id, packKey: key.packKey)
        record.withUnsafeMutableReadableBytes {
            let body = UnsafeMutableRawBufferPointer(rebasing: $0[Self.headerBytes...])
            let plain = UnsafeRawBufferPointer(rebasing: body.dropLast(BlockCipher.tagBytes))
            cipher.encrypt(plain, nonce: nonce, into: body)
        }
        self = .stored(record, crc32c: record.withUnsafeReadableBytes { CRC32C.of($0) })
    }

    /// - Returns: The chunk's ciphertext; `nil` if the record is not authentic.
    static func decrypt(
        _ record: UnsafeRawBufferPointer, of id: ChunkID, with secrets: BackupSecrets
    ) -> ByteBuffer? {
        guard record.count > overheadBytes,
            let key = secrets.packKeys[Hex.encode(record[..<keyIDBytes])]
        else { return nil }
        var cipher = cipher(of: id, packKey: Array(key))
        var chunk = ByteBuffer()
        let count = record.count - overheadBytes
        chunk.writeWithUnsafeMutableBytes(minimumWritableBytes: count) { space in
            cipher.decrypt(
                UnsafeRawBufferPointer(rebasing: record[headerBytes...]),
                nonce: Array(record[keyIDBytes..<headerBytes]),
                into: UnsafeMutableRawBufferPointer(rebasing: space[..<count])) ? count : 0
        }
        return chunk.readableBytes == count ? chunk : nil
    }

    private static func cipher(of id: ChunkID, packKey: [UInt8]) -> BlockCipher {
        BlockCipher(key: HMACSHA256.of(id.bytes, key: packKey))
    }

    /// For the admin API: a kind byte, the checksum, the length, and the record or the reason.
    package var frame: [ByteBuffer] {
        let (kind, checksum, payload): (UInt8, UInt32, ByteBuffer) =
            switch self {
            case .stored(let record, let checksum): (1, checksum, record)
            case .unreadable(let reason): (2, 0, ByteBuffer(string: reason))
            }
        var header = ByteBuffer()
        header.writeMultipleIntegers(kind, checksum, UInt32(payload.readableBytes))
        return [header, payload]
    }

    package static func records(inFrames frames: ByteBuffer) throws(BackupError) -> [ChunkRecord] {
        var rest = frames
        var records = [ChunkRecord]()
        while rest.readableBytes > 0 {
            let header = rest.readMultipleIntegers(as: (UInt8, UInt32, UInt32).self)
            guard let (kind, checksum, length) = header, kind == 1 || kind == 2,
                let payload = rest.readSlice(length: Int(length))
            else { throw .source("the gateway's response does not consist of chunks") }
            records.append(
                kind == 1
                    ? .stored(payload, crc32c: checksum)
                    : .unreadable(reason: String(buffer: payload)))
        }
        return records
    }
}
