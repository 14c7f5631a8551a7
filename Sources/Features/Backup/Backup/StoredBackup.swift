import Core

/// A backup in a target, with a manifest whose checksum matches.
package struct StoredBackup: Sendable {
    /// Receives the bytes done and the bytes in all, of one file, before encryption.
    package typealias Progress = @Sendable (_ done: Int, _ total: Int) -> Void

    let target: any BackupTarget
    /// Below the target; empty if the target is the backup's own directory.
    let directory: String
    let file: ManifestFile
    let sizes: [String: Int]
    /// Holds the packs, if `target` is the backup's own directory.
    var parent: (any BackupTarget)?

    /// Not authenticated: see ``authenticate(with:)``.
    package var manifest: BackupManifest { file.manifest }
    package var signature: ManifestFile.Signature { file.signature }
    package var location: String { target.location.path(of: directory) }

    /// Opens the backup with `id`, or else the newest complete one, and checks that this binary
    /// supports it and that all of its files have the right size.
    package static func open(
        _ location: BackupLocation, id: BackupID? = nil, s3 settings: S3TargetSettings
    ) async throws -> StoredBackup {
        let inventory = try await BackupInventory(of: try location.target(s3: settings), only: id)
        if let id, inventory.entries.isEmpty {
            throw BackupError.notFound(
                "no backup \(id) found at \(location); `dstnode backup list \(location)` shows them"
            )
        }
        var backup = try inventory.newest()
        if backup.directory.isEmpty { backup.parent = try location.parent.target(s3: settings) }
        try backup.checkUsable()
        return backup
    }

    package func checkUsable() throws(BackupError) {
        guard manifest.featureVersion <= FeatureVersion.current else {
            throw .newerFeatureVersion(found: manifest.featureVersion, writtenBy: manifest.version)
        }
        for file in manifest.files { try checkSize(of: file.name, is: file.encryptedBytes) }
        guard let data = manifest.data else { return }
        // Without its claim, packs may have been pruned while the backup was written.
        _ = try size(of: BackupClaim.name)
        for list in data.lists {
            try checkSize(of: list.name, is: list.fileBytes)
            _ = try size(of: list.packsName)
        }
    }

    func size(of name: String) throws(BackupError) -> Int {
        guard let size = sizes[name] else {
            throw .truncated(file: "\(location)/\(name)", detail: "is missing")
        }
        return size
    }

    private func checkSize(of name: String, is expected: Int) throws(BackupError) {
        let (size, path) = (try size(of: name), "\(location)/\(name)")
        let detail = "has \(size) bytes instead of \(expected)"
        if size < expected { throw .truncated(file: path, detail: detail) }
        if size > expected { throw .altered(file: path, detail: detail) }
    }

    /// A file's name in the target.
    func name(of file: String) -> String { (directory.isEmpty ? "" : directory + "/") + file }

    /// - Parameter keys: Key-encryption keys; any of them may match.
    package func authenticate(with keys: [[UInt8]]) throws(BackupError) -> BackupReader {
        let key = try signature.check(
            with: keys.map(BackupKey.init), file: location + "/" + ManifestFile.name)
        return BackupReader(backup: self, key: key)
    }

    /// The manifests of all backups at the same location, the newest first. Not authenticated.
    package func manifestsAtLocation() async throws -> [BackupManifest] {
        try await BackupInventory(of: target).entries.reversed().compactMap(\.backup?.manifest)
    }

    /// Reads one file and compares its checksum. Needs no key.
    package func verifyChecksum(of file: BackupManifest.File, progress: Progress) async throws {
        try await scan(file, progress: progress) { _, _ in }
    }

    func path(of file: BackupManifest.File) -> String { location + "/" + file.name }

    /// Passes the file to `body` in pieces of whole blocks, with the number of the first block,
    /// and compares the checksum at the end. Reads one piece ahead.
    func scan(
        _ file: BackupManifest.File, progress: Progress,
        _ body: ([UInt8], _ firstBlock: Int) async throws -> Void
    ) async throws {
        let step = BackupLimits.blocksPerRead * BackupLimits.encryptedBlockBytes
        var checksum = CRC32C()
        var piece = try await read(file, at: 0, count: step)
        for offset in stride(from: 0, to: file.encryptedBytes, by: step) {
            try Task.checkCancellation()
            async let next = read(file, at: offset + step, count: step)
            checksum.update(piece)
            try await body(piece, offset / BackupLimits.encryptedBlockBytes)
            let blocks = (offset + step) / BackupLimits.encryptedBlockBytes
            progress(min(file.bytes, blocks * BackupLimits.blockBytes), file.bytes)
            piece = try await next
        }
        guard checksum.value == file.crc32c else {
            throw BackupError.altered(file: path(of: file), detail: "does not match its checksum")
        }
    }

    private func read(
        _ file: BackupManifest.File, at offset: Int, count: Int
    ) async throws -> [UInt8] {
        guard offset < file.encryptedBytes else { return [] }
        let range = offset..<min(offset + count, file.encryptedBytes)
        return try await target.readExactly(name(of: file.name), range)
    }
}
