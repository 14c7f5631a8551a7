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
            var patcher = LayerPatcher(output: output, snapshotBytes: file.bytes)
            try await backup.scan(file, with: key, progress: progress) { plain, layer in
                let work: LayerPatcher = patcher
                patcher = try await LocalFile.thread.run { try work.adding(plain, of: layer) }
            }
            try await LocalFile.thread.run {
                try output.sync()
                guard file.layers != nil, try LocalFile.reading(path).checksum() != file.crc32c
                else { return }
                throw BackupError.altered(
                    file: backup.location, detail: "has layers that do not add up to the snapshot")
            }
        } catch {
            try await LocalFile.thread.run { try LocalFile.remove(path) }
            throw error
        }
    }

    /// Authenticates and decrypts every block, and keeps nothing.
    package func verify(_ file: BackupManifest.File, progress: StoredBackup.Progress) async throws {
        try await backup.verify(file, with: key, progress: progress)
    }
}
