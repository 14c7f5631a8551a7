import Core

/// The layers of one cluster's incremental backups: `data/CLUSTER/catalogue/range-N-ID.layer`.
///
/// A writer stores its claim, and then checks that the backup which it builds on still exists. So a
/// layer that is needed is always named by a manifest, or covered by a claim.
struct LayerStore: Sendable {
    static let folder: String = "catalogue"
    private static let suffix: String = ".layer"
    private static let damagedSuffix: String = ".layer.damaged"

    let target: any BackupTarget
    let cluster: ClusterID

    private var directory: String { "\(PackStore.root)/\(cluster)/\(Self.folder)" }

    private static func stem(_ backup: BackupID, _ range: UInt32) -> String {
        "\(RangeID(rawValue: range))-\(backup)"
    }

    func name(of backup: BackupID, range: UInt32) -> String {
        "\(directory)/\(Self.stem(backup, range))\(Self.suffix)"
    }

    func file(_ part: BackupManifest.Part, of range: UInt32) -> EncryptedFile {
        EncryptedFile(
            target: target, name: name(of: part.backup, range: range), range: range, part: part)
    }

    /// Ends the chain that begins with `first`.
    func markDamaged(_ first: BackupManifest.Part, of range: UInt32) async throws {
        try await target.write(
            "\(directory)/\(Self.stem(first.backup, range))\(Self.damagedSuffix)", [])
    }

    /// Throws unless all their layers are there, with the right sizes.
    ///
    /// - Parameter isUnmarked: Also throws if one is marked as damaged.
    func require(_ files: [BackupManifest.File], isUnmarked: Bool = false) async throws {
        guard files.contains(where: { $0.layers != nil }) else { return }
        let sizes: [String: Int] = try await target.list(directory).files
        for file in files {
            for part in file.layers?.chain ?? [] {
                let stem: String = Self.stem(part.backup, file.range)
                let isMarked: Bool = isUnmarked && sizes[stem + Self.damagedSuffix] != nil
                guard isMarked || sizes[stem + Self.suffix] != part.encryptedBytes else { continue }
                throw BackupError.truncated(
                    file: self.file(part, of: file.range).path,
                    detail: isMarked ? "is marked as damaged" : "is missing or has the wrong size")
            }
        }
    }

    /// Deletes the layers that no backup needs.
    ///
    /// - Returns: The bytes freed.
    func prune() async throws -> Int {
        var unneeded: [String: Int] = try await target.list(directory).files.filter {
            $0.key.hasSuffix(Self.suffix) || $0.key.hasSuffix(Self.damagedSuffix)
        }
        guard !unneeded.isEmpty else { return 0 }
        let inventory = try await BackupInventory(of: target)
        var backups: [StoredBackup?] = try await BackupInventory.renamed(in: target)
        for entry in inventory.entries {
            backups.append(try await entry.finished(for: cluster, in: target))
        }
        for file in backups.flatMap({ $0?.manifest.files ?? [] }) {
            for stem in (file.layers?.chain ?? []).map({ Self.stem($0.backup, file.range) }) {
                (unneeded[stem + Self.suffix], unneeded[stem + Self.damagedSuffix]) = (nil, nil)
            }
        }
        guard !unneeded.isEmpty else { return 0 }
        // A backup that began meanwhile may build on one that was deleted before it was read.
        let known = Set(inventory.entries.compactMap { BackupID($0.name) })
        if let new = try await BackupInventory(of: target, except: known).entries.first {
            throw BackupError.dataInUse(backup: new.name, location: "\(target.location)")
        }
        for name in unneeded.keys.sorted() { try await target.remove("\(directory)/\(name)") }
        return unneeded.values.reduce(0, +)
    }
}
