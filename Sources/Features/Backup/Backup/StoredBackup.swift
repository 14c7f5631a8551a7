import Core
import Foundation

/// A backup in a target, with a manifest whose checksum matches.
package struct StoredBackup: Sendable {
    /// Receives the bytes done and the bytes in all, of one file, before encryption.
    package typealias Progress = @Sendable (_ done: Int, _ total: Int) -> Void

    let target: any BackupTarget
    /// Below the target; empty if the target is the backup's own directory.
    let directory: String
    let file: ManifestFile
    let sizes: [String: Int]
    package let order: BackupOrder
    /// Holds the packs and layers, if `target` is the backup's own directory.
    var parent: (any BackupTarget)?

    /// Not authenticated: see ``authenticate(with:)``.
    package var manifest: BackupManifest { file.manifest }
    package var signature: ManifestFile.Signature { file.signature }
    package var location: String { target.location.path(of: directory) }

    /// What it holds, for an operator who has to choose among backups.
    var contentText: String {
        let data: String =
            manifest.data.map { "\(ByteSize.format($0.bytes)) of data" } ?? "catalogue only"
        let entries: UInt64 = manifest.files.reduce(0) { $0 &+ $1.appliedIndex }
        return
            "\(manifest.id) (timeline \(manifest.timeline), \(entries) catalogue changes, \(data))"
    }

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
        return try await inventory.newest(at: SystemClocks().wall).opened(s3: settings)
    }

    /// Finds its shared files, and throws unless it is usable and has all of its layers.
    package func opened(s3 settings: S3TargetSettings) async throws -> StoredBackup {
        var backup: StoredBackup = self
        if directory.isEmpty {
            var own: BackupLocation = target.location
            if case .directory(let path) = own,
                !FileManager.default.fileExists(atPath: own.parent.path(of: PackStore.root))
            {
                own = .directory(URL(fileURLWithPath: path).resolvingSymlinksInPath().path)
            }
            backup.parent = try own.parent.target(s3: settings)
        }
        try backup.checkUsable()
        try await backup.layerStore.require(manifest.files)
        return backup
    }

    /// Throws unless its own files and its layers have the right sizes, and the target has packs.
    /// Reads only listings.
    package func checkPresent() async throws {
        try checkUsable()
        try await layerStore.require(manifest.files)
        for list in manifest.data?.lists ?? [] where omittedCount == 0 {
            try await packStore(of: list.rangeID).requireAny()
        }
    }

    /// An empty file in its directory, by which the gateways learn what `backup verify` has found.
    static let damageMark: String = "damaged"

    package var isMarkedDamaged: Bool { sizes[Self.damageMark] != nil }

    package func setDamageMark(_ isDamaged: Bool) async throws {
        guard isDamaged != isMarkedDamaged else { return }
        let mark: String = name(of: Self.damageMark)
        if isDamaged { try await target.write(mark, []) } else { try await target.remove(mark) }
    }

    package func checkUsable() throws(BackupError) {
        guard manifest.featureVersion <= FeatureVersion.current else {
            throw .newerFeatureVersion(found: manifest.featureVersion, writtenBy: manifest.version)
        }
        for file in manifest.files where file.layers == nil {
            try checkSize(of: file.name, is: file.encryptedBytes)
        }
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

    /// Reads one range's files and compares their checksums. Needs no key.
    package func verifyChecksum(of file: BackupManifest.File, progress: Progress) async throws {
        try await verify(file, with: nil, progress: progress)
    }

    /// Marks a damaged layer, so that the next backup does not build on it.
    func verify(_ file: BackupManifest.File, with key: BackupKey?, progress: Progress) async throws
    {
        do {
            try await scan(file, with: key, progress: progress) { _, _ in }
        } catch let damage as BackupError where damage.isDamage {
            guard let first = file.layers?.chain.first else { throw damage }
            do { try await layerStore.markDamaged(first, of: file.range) } catch {
                throw BackupError.refused(
                    location: location,
                    reason: "\(damage). New backups would build on it, because it cannot be "
                        + "marked (\(error)): run this command with write access")
            }
            throw damage
        }
    }

    var layerStore: LayerStore { LayerStore(target: parent ?? target, cluster: manifest.cluster) }

    /// The range's one file, or its layers.
    func parts(of file: BackupManifest.File) -> [EncryptedFile] {
        file.layers?.chain.map { layerStore.file($0, of: file.range) } ?? [
            EncryptedFile(
                target: target, name: name(of: file.name), range: file.range,
                part: BackupManifest.Part(file, of: manifest.id))
        ]
    }

    /// Passes the plaintext of each of the range's files in pieces, with the file's number.
    func scan(
        _ file: BackupManifest.File, with key: BackupKey?, progress: Progress,
        _ body: ([UInt8], _ layer: Int) async throws -> Void
    ) async throws {
        let files: [EncryptedFile] = parts(of: file)
        let total: Double = files.reduce(0) { $0 + Double($1.part.bytes) }
        var finished: Int = 0
        for (layer, one) in files.enumerated() {
            try await one.scan(with: key) { plain, end in
                try await body(plain, layer)
                progress(Int(Double(finished + end) / total * Double(file.bytes)), file.bytes)
            }
            finished += one.part.bytes
        }
    }
}
