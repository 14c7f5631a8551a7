import Core

/// Decrypts the files of a backup whose manifest is authentic.
package struct BackupReader: Sendable {
    let backup: StoredBackup
    let key: BackupKey

    package var manifest: BackupManifest { backup.manifest }

    /// Writes the range's SQLite snapshot to `path` and syncs the file, but not its directory.
    /// Replaces a file at `path`, and leaves none after a failure.
    package func extract(
        _ file: BackupManifest.File, to path: String, progress: StoredBackup.Progress
    ) async throws {
        let output = try await LocalFile.thread.run {
            try LocalFile.remove(path)
            return try LocalFile.creating(path)
        }
        do {
            try await backup.scan(file, progress: progress) { piece, firstBlock in
                let plain = try decrypt(piece, of: file, firstBlock: firstBlock)
                try await LocalFile.thread.run {
                    try plain.withUnsafeBytes { try output.append($0) }
                }
            }
            try await LocalFile.thread.run { try output.sync() }
        } catch {
            try await LocalFile.thread.run { try LocalFile.remove(path) }
            throw error
        }
    }

    /// Authenticates and decrypts every block, and keeps nothing.
    package func verify(_ file: BackupManifest.File, progress: StoredBackup.Progress) async throws {
        try await backup.scan(file, progress: progress) { piece, firstBlock in
            _ = try decrypt(piece, of: file, firstBlock: firstBlock)
        }
    }

    private func decrypt(
        _ piece: [UInt8], of file: BackupManifest.File, firstBlock: Int
    ) throws -> [UInt8] {
        var cipher = BlockCipher(
            key: key.fileKey(range: file.range, salt: Hex.decode(file.salt) ?? []))
        let step = BackupLimits.encryptedBlockBytes
        return try [UInt8](unsafeUninitializedCapacity: piece.count) { buffer, count in
            let output = UnsafeMutableRawBufferPointer(buffer)
            for start in stride(from: 0, to: piece.count, by: step) {
                let number = firstBlock + start / step
                let block = start..<min(start + step, piece.count)
                let end = count + block.count - BlockCipher.tagBytes
                let isAuthentic = piece.withUnsafeBytes { [count] in
                    cipher.open(
                        UnsafeRawBufferPointer(rebasing: $0[block]),
                        nonce: BackupKey.nonce(ofBlock: number),
                        into: UnsafeMutableRawBufferPointer(rebasing: output[count..<end]))
                }
                guard isAuthentic else {
                    throw BackupError.altered(
                        file: backup.path(of: file),
                        detail: "fails authentication in block \(number)")
                }
                count = end
            }
        }
    }
}
