import Core

/// Reads what a ``SnapshotEncryptor`` has written to a target.
struct EncryptedFile: Sendable {
    let target: any BackupTarget
    let name: String
    let range: UInt32
    let part: BackupManifest.Part

    var path: String { target.location.path(of: name) }

    /// Passes the file to `body` in pieces of whole blocks, and compares the checksum at the end.
    /// Reads one piece ahead.
    ///
    /// - Parameter key: Without it, nothing is decrypted and the pieces are empty.
    /// - Parameter body: Also receives the number of plaintext bytes so far.
    func scan(
        with key: BackupKey?, _ body: ([UInt8], _ end: Int) async throws -> Void
    ) async throws {
        let step: Int = BackupLimits.blocksPerRead
        var checksum = CRC32C()
        var piece: [UInt8] = try await read(0..<step)
        for first in stride(from: 0, to: blockCount, by: step) {
            try Task.checkCancellation()
            async let next = read(first + step..<first + 2 * step)
            checksum.update(piece)
            try await body(
                try key.map { try decrypt(piece, firstBlock: first, with: $0) } ?? [],
                min(part.bytes, (first + step) * BackupLimits.blockBytes))
            piece = try await next
        }
        guard checksum.value == part.crc32c else {
            throw BackupError.altered(file: path, detail: "does not match its checksum")
        }
    }

    /// The plaintext of one block; empty beyond the end.
    func block(_ number: Int, with key: BackupKey) async throws -> [UInt8] {
        try decrypt(try await read(number..<number + 1), firstBlock: number, with: key)
    }

    var blockCount: Int {
        (part.bytes + BackupLimits.blockBytes - 1) / BackupLimits.blockBytes
    }

    private func read(_ blocks: Range<Int>) async throws -> [UInt8] {
        guard blocks.lowerBound < blockCount else { return [] }
        let size: Int = BackupLimits.encryptedBlockBytes
        return try await target.readExactly(
            name, blocks.lowerBound * size..<min(blocks.upperBound * size, part.encryptedBytes))
    }

    private func decrypt(_ piece: [UInt8], firstBlock: Int, with key: BackupKey) throws -> [UInt8] {
        var cipher = BlockCipher(key: key.fileKey(range: range, salt: Hex.decode(part.salt) ?? []))
        let step = BackupLimits.encryptedBlockBytes
        return try [UInt8](unsafeUninitializedCapacity: piece.count) { buffer, count in
            let output = UnsafeMutableRawBufferPointer(buffer)
            for start in stride(from: 0, to: piece.count, by: step) {
                let number = firstBlock + start / step
                let block = start..<min(start + step, piece.count)
                let end = count + block.count - BlockCipher.tagBytes
                let isAuthentic = piece.withUnsafeBytes { [count] in
                    cipher.decrypt(
                        UnsafeRawBufferPointer(rebasing: $0[block]),
                        nonce: BackupKey.nonce(ofBlock: number),
                        into: UnsafeMutableRawBufferPointer(rebasing: output[count..<end]))
                }
                guard isAuthentic else {
                    throw BackupError.altered(
                        file: path,
                        detail: "fails authentication in block \(number)")
                }
                count = end
            }
        }
    }
}
