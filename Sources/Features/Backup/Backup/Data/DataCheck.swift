import Core

/// Reads every chunk of a complete backup, and retires the packs that are damaged, so that the next
/// backup copies their chunks again.
package struct DataCheck: Sendable {
    package struct Findings: Sendable {
        /// Chunks of the catalogue that are not intact in the backup, omitted ones included.
        package var lostCount = 0
        package var damagedPackCount = 0
        /// Of the first few packs.
        package var damage: [BackupError] = []
        /// Why a damaged pack could not be retired.
        package var retireFailure: String?

        fileprivate mutating func add(_ error: BackupError) {
            damagedPackCount += 1
            if damage.count < BackupLimits.reportedDamageMax { damage.append(error) }
        }
    }

    private let backup: StoredBackup
    private let secrets: BackupSecrets?

    /// - Parameter reader: Without it, only checksums are compared.
    package init(_ backup: StoredBackup, reader: BackupReader?) throws {
        self.backup = backup
        secrets = backup.manifest.data == nil ? nil : try reader?.secrets()
    }

    package func run(progress: StoredBackup.Progress) async throws -> Findings {
        var (findings, done) = (Findings(), 0)
        guard let data = backup.manifest.data else { return findings }
        for list in data.lists {
            let store = backup.packStore(of: list.rangeID)
            let packs = try await backup.packs(of: list.rangeID)
            let missing = try await store.missing(of: packs)
            for pack in missing { findings.add(store.missingError(pack)) }
            var intact = EntrySet(of: list)
            let merge = PackMerge(store: store, packs: packs.filter { !missing.contains($0) })
            try await merge.run(ChunkListReader(list, in: backup.directory, of: backup.target)) {
                let results = try await check($0, in: store)
                for (record, error) in zip($0.records, results) where error == nil {
                    if intact.insert(record.number) { done += record.plainBytes }
                }
                progress(done, data.bytes)
                guard let damage = $0.damage ?? results.compactMap({ $0 }).first else { return }
                findings.add(damage)
                do {
                    try await store.retire($0.pack.name)
                } catch let error as BackupError {
                    findings.retireFailure = "\(error)"
                }
            }
            findings.lostCount += list.count - intact.count
        }
        return findings
    }

    /// - Returns: For each record, what is wrong with it.
    private func check(_ match: PackMerge.Match, in store: PackStore) async throws -> [BackupError?]
    {
        // A read spans the unneeded records between two needed ones.
        let slots = match.records.map(\.slot)
        let spans = zip(slots, [0] + slots.map(\.range.upperBound))
            .map { (slot: $0, bytes: $0.range.upperBound - $1) }
        return try await spans.batches(size: \.bytes).concurrentMap(BackupLimits.readsAtOnce) {
            (batch) -> [BackupError?] in
            let start = batch[0].slot.range.lowerBound
            let bytes = try await store.target.readExactly(
                store.file(match.pack.name, .pack),
                start..<batch[batch.count - 1].slot.range.upperBound)
            return batch.map { slot, _ in
                let record = bytes[(slot.range.lowerBound - start)...].prefix(slot.range.count)
                do throws(BackupError) {
                    try store.check(record, slot, of: match.pack, secrets: secrets)
                    return nil
                } catch {
                    return error
                }
            }
        }.flatMap { $0 }
    }
}
