import Core

/// Deletes the packs and layers that no backup in a target needs. It needs no key, lock or clock.
///
/// A writer stores its claim and then looks for retired packs. A pruner retires packs and then
/// looks for claims. So at least one of them sees the other, however long either stalls.
package struct PackPruner: Sendable {
    /// Receives the packs that are deleted, and all that are to be, of one range.
    package typealias Progress = @Sendable (RangeID, _ done: Int, _ total: Int) -> Void

    private let target: any BackupTarget
    private let progress: Progress

    package init(_ target: any BackupTarget, progress: @escaping Progress = { _, _, _ in }) {
        self.target = target
        self.progress = progress
    }

    /// - Parameter cluster: `nil` for every cluster that has packs in the target.
    /// - Returns: The bytes freed.
    /// - Throws: ``BackupError/dataInUse(backup:location:)`` if a backup's packs are not known.
    package func run(cluster: ClusterID? = nil) async throws -> Int {
        var freed = 0
        for name in try await target.list(PackStore.root).directories {
            guard let found = ClusterID(hex: name), cluster ?? found == found else { continue }
            for range in try await target.list("\(PackStore.root)/\(found)").directories {
                if range == LayerStore.folder {
                    freed += try await LayerStore(target: target, cluster: found).prune()
                }
                guard let number = UInt32(range.trimmingPrefix("range-")) else { continue }
                freed += try await prune(
                    PackStore(target: target, cluster: found, range: RangeID(rawValue: number)))
            }
        }
        return freed
    }

    /// Leaves the packs, with which the next backup continues after a failure.
    package func pruneLayers(of cluster: ClusterID) async throws {
        _ = try await LayerStore(target: target, cluster: cluster).prune()
    }

    /// Removes the unfinished backups of the same catalogue, whose claims would keep all packs.
    ///
    /// - Parameter confirmLease: Throws unless the backup `own` still holds the lease. Then
    ///   the backups that were listed before have lost theirs, and can never be recorded.
    package func removeAbandoned(
        before own: BackupID, of catalogue: BackupClaim, confirmLease: () async throws -> Void
    ) async throws {
        var abandoned: [BackupID] = []
        for entry in try await BackupInventory(of: target).entries {
            guard case .incomplete = entry.state, let bytes = entry.claimBytes,
                let id = BackupID(entry.name), id != own
            else { continue }
            let claim = try await BackupClaim.read(of: entry.name, bytes: bytes, in: target)
            if claim == catalogue { abandoned.append(id) }
        }
        guard !abandoned.isEmpty else { return }
        try await confirmLease()
        for id in abandoned { try await target.removeBackup(id) }
    }

    private func prune(_ store: PackStore) async throws -> Int {
        var unneeded = Dictionary(try await store.list { ($0.name, $0) }) { first, _ in first }
        var (known, freed) = (Set<BackupID>(), 0)
        if !unneeded.isEmpty { try await spareNeeded(&unneeded, of: store, known: &known) }
        for backup in unneeded.isEmpty ? [] : try await BackupInventory.renamed(in: target)
        where backup.manifest.cluster == store.cluster {
            for pack in try await backup.packs(of: store.range) { unneeded[pack.name] = nil }
        }
        let total: Int = unneeded.count
        while !unneeded.isEmpty {
            let batch = Array(unneeded.keys.prefix(BackupLimits.prunedPerRound))
            let unmarked = batch.filter { unneeded[$0]?.kinds.contains(.retired) == false }
            try await unmarked.concurrentMap(BackupLimits.requestsAtOnce) {
                try await store.retire($0)
            }
            try await spareNeeded(&unneeded, of: store, known: &known)
            let retired = batch.compactMap { unneeded.removeValue(forKey: $0) }
            try await retired.concurrentMap(BackupLimits.requestsAtOnce) {
                try await store.remove($0)
            }
            freed += retired.reduce(0) { $0 + $1.bytes + $1.indexBytes }
            progress(store.range, total - unneeded.count, total)
        }
        return freed
    }

    /// Takes the packs of every backup out of `candidates`.
    ///
    /// - Parameter known: The backups for which that is done.
    private func spareNeeded(
        _ candidates: inout [Pack.Name: PackStore.Files], of store: PackStore,
        known: inout Set<BackupID>
    ) async throws {
        for entry in try await BackupInventory(of: target, except: known).entries {
            if let backup = entry.backup { known.insert(backup.manifest.id) }
            guard let backup = try await entry.finished(for: store.cluster, in: target) else {
                continue
            }
            for pack in try await backup.packs(of: store.range) { candidates[pack.name] = nil }
        }
    }
}

extension BackupInventory.Entry {
    /// The backup, if it is a finished one of `cluster`.
    ///
    /// - Throws: ``BackupError/dataInUse(backup:location:)`` if it may need any file.
    func finished(for cluster: ClusterID, in target: any BackupTarget) async throws -> StoredBackup?
    {
        let inUse = BackupError.dataInUse(backup: name, location: "\(target.location)")
        switch state {
        case .unreadable: throw inUse
        case .complete(let backup): return backup.manifest.cluster == cluster ? backup : nil
        case .incomplete:
            guard let claimBytes else { return nil }
            let claim = try await BackupClaim.read(of: name, bytes: claimBytes, in: target)
            if claim?.cluster ?? cluster == cluster { throw inUse }
            return nil
        }
    }
}
