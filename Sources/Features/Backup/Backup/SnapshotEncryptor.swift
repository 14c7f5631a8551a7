import Core
import NIOCore

/// Encrypts the snapshot of one range in blocks, with AES-256-GCM under a key of its own.
package struct SnapshotEncryptor: ~Copyable {
    private var cipher: BlockCipher
    private var checksum = CRC32C()
    private var block = ByteBuffer()
    private var blockCount = 0
    private var remaining: Int
    private var file: BackupManifest.File

    /// - Parameter bytes: The size of the snapshot.
    package init(
        key: BackupKey, range: RangeID, appliedIndex: UInt64, bytes: Int, random: Randomness
    ) {
        let salt = random.bytes(16)
        cipher = BlockCipher(key: key.fileKey(range: range.rawValue, salt: salt))
        remaining = bytes
        file = BackupManifest.File(
            range: range.rawValue, appliedIndex: appliedIndex, bytes: bytes,
            salt: Hex.encode(salt), crc32c: 0)
    }

    /// Takes the next bytes of the snapshot.
    ///
    /// - Returns: The encrypted blocks that they complete.
    package mutating func add(_ piece: ByteBuffer) throws(BackupError) -> [ByteBuffer] {
        guard piece.readableBytes <= remaining else {
            throw .source("the snapshot is longer than announced")
        }
        var piece = piece
        var blocks: [ByteBuffer] = []
        while piece.readableBytes > 0 {
            let count = min(piece.readableBytes, BackupLimits.blockBytes - block.readableBytes)
            guard let part = piece.readSlice(length: count) else { break }
            block.reserveCapacity(BackupLimits.encryptedBlockBytes)
            block.writeImmutableBuffer(part)
            remaining -= count
            if block.readableBytes == BackupLimits.blockBytes || remaining == 0 {
                blocks.append(encryptBlock())
            }
        }
        return blocks
    }

    /// Ends a file whose size was only an upper bound.
    ///
    /// - Returns: Its last block, if that is not a whole one.
    mutating func endEarly() -> ByteBuffer? {
        file.bytes -= exchange(&remaining, with: 0)
        return block.readableBytes > 0 ? encryptBlock() : nil
    }

    /// - Returns: The file's entry in the manifest.
    package func finish() throws(BackupError) -> BackupManifest.File {
        guard remaining == 0 else { throw .source("the snapshot is shorter than announced") }
        var file = file
        file.crc32c = checksum.value
        return file
    }

    private mutating func encryptBlock() -> ByteBuffer {
        var full = ByteBuffer()
        swap(&full, &block)
        full.writeRepeatingByte(0, count: BlockCipher.tagBytes)
        let nonce = BackupKey.nonce(ofBlock: blockCount)
        blockCount += 1
        full.withUnsafeMutableReadableBytes { bytes in
            let plain = UnsafeRawBufferPointer(rebasing: bytes.dropLast(BlockCipher.tagBytes))
            cipher.encrypt(plain, nonce: nonce, into: bytes)
            checksum.update(UnsafeRawBufferPointer(bytes))
        }
        return full
    }
}
