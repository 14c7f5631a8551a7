import Core
import NIOCore

/// Copies the chunks of a complete backup that its target does not have yet. It needs no key.
package struct DataCopy: Sendable {
    /// Sizes are those of the plaintext.
    package enum Event: Sendable {
        case planned(bytes: Int)
        case copied(bytes: Int)
        case omitted(ChunkID, reason: String)
        /// A pack is damaged, so its chunks are copied again.
        case notReused(BackupError)
    }

    /// What the target has of one range.
    private struct Plan {
        let reader: ChunkListReader
        let store: PackStore
        var stored: EntrySet
        var storedBytes = 0
        var packs: [Pack] = []
        /// Their chunks are copied again, so that pruning can free them.
        var sparse: [Pack] = []
    }

    private let manifest: BackupManifest
    private let target: any BackupTarget
    private let writer: PackWriter
    private let packsAtOnce: Int

    /// - Parameter writer: Also receives the events.
    package init(
        of manifest: BackupManifest, to target: any BackupTarget, writer: PackWriter,
        packsAtOnce: Int
    ) {
        self.manifest = manifest
        self.target = target
        self.writer = writer
        self.packsAtOnce = packsAtOnce
    }

    /// Begins once the chunk lists are in the target, and writes all other files but the manifest.
    package func run() async throws {
        try await BackupClaim(manifest).write(of: manifest.id, to: target)
        var plans: [Plan] = []
        for list in manifest.data?.lists ?? [] { plans.append(try await plan(list)) }
        writer.report(
            .planned(bytes: plans.reduce(0) { $0 + $1.reader.list.bytes - $1.storedBytes }))
        var omitted: [ChunkID] = []
        for plan in plans {
            let packs = Set(plan.packs + (try await copy(plan, omitted: &omitted)))
                .sorted(by: Pack.isBefore)
            if let lost = try await plan.store.missing(of: packs).first {
                throw BackupError.source(
                    "\(plan.store.path(lost.name)) was removed during the backup; try again")
            }
            let name = "\(manifest.id)/\(plan.reader.list.packsName)"
            try await target.writeChecked(name, label: name, Pack.encode(packs))
        }
        guard !omitted.isEmpty else { return }
        try await target.write("\(manifest.id)/\(BackupData.omittedName)", omitted.flatMap(\.bytes))
    }

    private func plan(_ list: BackupData.List) async throws -> Plan {
        let store = PackStore(target: target, cluster: manifest.cluster, range: list.rangeID)
        let reader = ChunkListReader(list, in: "\(manifest.id)", of: target)
        var plan = Plan(reader: reader, store: store, stored: EntrySet(of: list))
        let merge = PackMerge(store: store, packs: try await store.reusablePacks())
        try await merge.run(reader) { match in
            if let damage = match.damage { writer.report(.notReused(damage)) }
            if match.records.isEmpty { return }
            if match.isSparse { return plan.sparse.append(match.pack) }
            let before = plan.stored.count
            for record in match.records where plan.stored.insert(record.number) {
                plan.storedBytes += record.plainBytes
            }
            if plan.stored.count > before { plan.packs.append(match.pack) }
        }
        return plan
    }

    /// - Returns: The packs that the backup needs besides those of the plan.
    private func copy(_ plan: Plan, omitted: inout [ChunkID]) async throws -> [Pack] {
        guard plan.stored.count < plan.reader.list.count else { return [] }
        let (store, sparse) = (plan.store, PackLookup(plan.sparse, in: plan.store))
        return try await withThrowingTaskGroup(of: PackWriter.Written.self) { group in
            var packs: [Pack] = []
            var (entries, bytes, started) = ([ChunkEntry](), 0, 0)
            try await plan.reader.forEach { entry, number in
                if !plan.stored.contains(number) {
                    entries.append(entry.detached)
                    bytes += entry.plainBytes
                }
                let isFull =
                    entries.count == BackupLimits.packChunksMax || bytes >= BackupLimits.packBytes
                guard isFull || number == plan.reader.list.count - 1, bytes > 0 else { return }
                if started >= packsAtOnce, let written = try await group.next() {
                    packs += try await settle(written, sparse, &omitted)
                }
                group.addTask { [entries] in try await writer.write(entries, to: store) }
                (entries, bytes, started) = ([], 0, started + 1)
            }
            for try await written in group { packs += try await settle(written, sparse, &omitted) }
            return packs
        }
    }

    /// Keeps a sparse pack after all if it has a chunk that the cluster has lost.
    private func settle(
        _ written: PackWriter.Written, _ sparse: PackLookup, _ omitted: inout [ChunkID]
    ) async throws -> [Pack] {
        var packs = written.pack.map { [$0] } ?? []
        chunks: for (id, reason) in written.unreadable {
            for pack in sparse.candidates(for: id)
            where try await sparse.slot(of: id, in: pack) != nil {
                if !packs.contains(pack) { packs.append(pack) }
                continue chunks
            }
            guard omitted.count < BackupLimits.omittedMax else {
                throw BackupError.source(
                    "over \(BackupLimits.omittedMax) chunks are unreadable in the cluster; "
                        + "run `dstnode fsck`")
            }
            omitted.append(id)
            writer.report(.omitted(id, reason: reason))
        }
        return packs
    }
}
