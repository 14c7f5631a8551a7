import Core

/// Which ranges a scheduled backup stores as layers, and what it builds on.
package struct IncrementalPlan: Sendable {
    package struct Policy: Sendable {
        let target: any BackupTarget
        let snapshotBytesMin: Int
        let layersMax: Int

        /// A chain is shorter than the series of backups that are kept, so no file is part of all.
        ///
        /// - Returns: `nil` if that leaves nothing to share.
        package init?(target: any BackupTarget, snapshotBytesMin: Int, keep: Int) {
            guard keep > 2 else { return nil }
            (self.target, self.snapshotBytesMin) = (target, snapshotBytesMin)
            layersMax = min(keep - 1, BackupLimits.layersMax)
        }
    }

    private let policy: Policy
    private let manifest: BackupManifest
    private let key: BackupKey
    private let previous: BackupManifest?
    /// Why the layers of the last backup cannot be read, by range.
    package private(set) var damage: [UInt32: BackupError] = [:]

    /// - Parameter manifest: Of the new backup, without its files.
    package init(_ policy: Policy, for manifest: BackupManifest, key: BackupKey) async throws {
        (self.policy, self.manifest, self.key) = (policy, manifest, key)
        let newest: StoredBackup? = try await BackupInventory(of: policy.target).entries
            .compactMap(\.backup).last {
                $0.manifest.isScheduled && $0.manifest.cluster == manifest.cluster
            }
        // One that another key has signed is not built on.
        previous =
            (try? newest?.signature.check(with: [key], file: "")) == nil ? nil : newest?.manifest
        // An object store guards its bytes with checksums, and may charge for reading them.
        guard let newest, case .directory = policy.target.location else { return }
        for file in newest.manifest.files where base(of: RangeID(rawValue: file.range)) != nil {
            do {
                try await newest.verifyChecksum(of: file) { _, _ in }
            } catch let error as BackupError {
                damage[file.range] = error
            }
        }
    }

    /// The coordinator whose snapshot differs least from the last one.
    package func source(of range: RangeID) -> String? { base(of: range)?.layers?.source }

    package func covers(snapshotBytes bytes: Int) -> Bool {
        bytes >= policy.snapshotBytesMin && bytes.isMultiple(of: BackupLimits.pageBytes)
    }

    /// A restore reads the whole chain, so it ends once its changes amount to a snapshot.
    private func base(of range: RangeID) -> BackupManifest.File? {
        guard damage[range.rawValue] == nil,
            let file = previous?.files.first(where: { $0.range == range.rawValue }),
            let chain = file.layers?.chain, chain.count < policy.layersMax,
            chain.dropFirst().reduce(0, { $0 + $1.bytes }) < file.bytes
        else { return nil }
        return file
    }

    package func writer(
        of range: RangeID, appliedIndex: UInt64, bytes: Int, source: String
    ) async throws -> LayerWriter {
        let store = LayerStore(target: policy.target, cluster: manifest.cluster)
        try await BackupClaim(manifest).write(of: manifest.id, to: policy.target)
        let file = BackupManifest.File(
            range: range.rawValue, appliedIndex: appliedIndex, bytes: bytes, salt: "", crc32c: 0)
        return try await LayerWriter(
            file, of: manifest.id, from: source, after: usableBase(of: range, in: store)?.layers,
            in: store, key: key)
    }

    /// To be called once the claim is written.
    private func usableBase(of range: RangeID, in store: LayerStore) async throws -> BackupManifest
        .File?
    {
        guard let file = base(of: range), let digests = file.layers?.digests else { return nil }
        let sizes: [String: Int] = try await policy.target.list("\(digests.backup)").files
        guard sizes[ManifestFile.name] != nil,
            sizes[LayerWriter.digestsName(of: file.range)] == digests.encryptedBytes
        else { return nil }
        do {
            try await store.require([file], isUnmarked: true)
        } catch let error as BackupError where error.isDamage {
            return nil
        }
        return file
    }
}
