import Core
import NIOCore

/// The chunks of one range of a complete backup. Up to 32 calls may run at a time.
package struct BackupChunks: Sendable {
    let store: PackStore
    let lookup: PackLookup
    let missing: Set<Pack>
    let secrets: BackupSecrets

    /// - Returns: The authenticated chunk as storage nodes hold a copy of it; `nil` if the backup
    ///   does not have it.
    /// - Throws: A ``BackupError``. Trying again does not help if it ``BackupError/isDamage``.
    package func read(_ id: ChunkID) async throws -> ByteBuffer? {
        var damage: BackupError?
        for pack in lookup.candidates(for: id) {
            do {
                if missing.contains(pack) { throw store.missingError(pack) }
                guard let slot = try await lookup.slot(of: id, in: pack) else { continue }
                let record = try await store.target.readExactly(
                    store.file(pack.name, .pack), slot.range)
                return try store.check(record[...], slot, of: pack, secrets: secrets)
            } catch {
                guard let failure = error as? BackupError, failure.isDamage else { throw error }
                damage = damage ?? failure
            }
        }
        if let damage { throw damage }
        return nil
    }
}

extension BackupReader {
    /// The keys that decrypt the secrets of access keys and targets; the current one first.
    package func secretEncryptionKeys() throws(BackupError) -> [[UInt8]] {
        try secrets().sealKeys.map { Array($0) }
    }

    package func chunks(of range: RangeID) async throws -> BackupChunks {
        let secrets = try secrets()
        let store = backup.packStore(of: range)
        let packs = try await backup.packs(of: range)
        return BackupChunks(
            store: store, lookup: PackLookup(packs, in: store),
            missing: try await store.missing(of: packs), secrets: secrets)
    }

    func secrets() throws(BackupError) -> BackupSecrets {
        guard let data = manifest.data else {
            throw .notFound(
                "backup \(manifest.id) holds only the catalogue; use one that was created with "
                    + "--with-data")
        }
        guard let secrets = BackupSecrets(decrypting: data.secrets, with: key) else {
            throw .altered(file: backup.location, detail: "has keys that cannot be decrypted")
        }
        return secrets
    }
}

extension StoredBackup {
    /// Chunks that the backup lacks, because the cluster could not read them.
    package var omittedCount: Int { (sizes[BackupData.omittedName] ?? 0) / ChunkID.byteCount }

    func packStore(of range: RangeID) -> PackStore {
        PackStore(target: parent ?? target, cluster: manifest.cluster, range: range)
    }

    func packs(of range: RangeID) async throws -> [Pack] {
        guard let list = manifest.data?.lists.first(where: { $0.rangeID == range }) else {
            return []
        }
        return Pack.decode(
            try await target.readChecked(
                name(of: list.packsName), label: "\(manifest.id)/\(list.packsName)",
                bytes: try size(of: list.packsName),
                contentBytesMax: min(list.count, BackupLimits.packsMax) * Pack.byteCount))
    }
}
