import Core

/// Reads a bounded, random part of a backup from its target, and decrypts it as a restore would.
package struct BackupSample: Sendable {
    private let reader: BackupReader

    private var backup: StoredBackup { reader.backup }

    package init(_ reader: BackupReader) { self.reader = reader }

    /// Marks a damaged layer or pack, so that the next backup does not use it.
    package func read() async throws {
        try await backup.checkPresent()
        try await readCatalogue()
        guard let data = backup.manifest.data else { return }
        let secrets: BackupSecrets = try reader.secrets()
        var packs: [(pack: Pack, store: PackStore)] = []
        for list in data.lists.shuffled().prefix(BackupLimits.samplePacks) {
            let store: PackStore = backup.packStore(of: list.rangeID)
            packs += try await backup.packs(of: list.rangeID).shuffled()
                .prefix(BackupLimits.samplePacks).map { ($0, store) }
        }
        for (pack, store) in packs.shuffled().prefix(BackupLimits.samplePacks) {
            do {
                try await readChunks(of: pack, in: store, secrets: secrets)
            } catch let damage as BackupError where damage.isDamage {
                try await store.retire(pack.name)
                throw damage
            }
        }
    }

    private func readCatalogue() async throws {
        let parts: [(file: BackupManifest.File, part: EncryptedFile)] = backup.manifest.files
            .flatMap { file in backup.parts(of: file).map { (file, $0) } }
        let blocksPerPart: Int = max(1, BackupLimits.sampleBlocks / parts.count)
        for (file, part) in parts.shuffled().prefix(BackupLimits.sampleBlocks) {
            // Consecutive blocks from a random start cover all of a small file.
            let start: Int = Int.random(in: 0..<part.blockCount)
            do {
                for step in 0..<min(blocksPerPart, part.blockCount) {
                    _ = try await part.block((start + step) % part.blockCount, with: reader.key)
                }
            } catch let damage as BackupError where damage.isDamage {
                if let first = file.layers?.chain.first {
                    try await backup.layerStore.markDamaged(first, of: file.range)
                }
                throw damage
            }
        }
    }

    private func readChunks(of pack: Pack, in store: PackStore, secrets: BackupSecrets) async throws
    {
        var bytes: Int = 0
        for slot in try await store.slots(of: pack).shuffled()
            .prefix(BackupLimits.sampleChunksPerPack)
        where bytes < BackupLimits.sampleBytesPerPack {
            let record: [UInt8] = try await store.target.readExactly(
                store.file(pack.name, .pack), slot.range)
            try store.check(record[...], slot, of: pack, secrets: secrets)
            bytes += record.count
        }
    }
}
