import Backup
import Catalogue
import Coordinator
import Core
import Messages
import NodeAssembly
import NodeConfiguration
import ObjectStore

/// For `dstnode recover`: stages every range of the surviving coordinator, and repairs those that
/// are damaged.
struct SurvivorStaging {
    let rebuild: OfflineRebuild
    let survivor: CatalogueRebuild.Survivor
    /// `--from`.
    let location: BackupLocation?
    let keyOptions: BackupKeyOptions
    let acceptsLoss: Bool

    private var core: CatalogueRebuild { rebuild.core }
    private var node: NodeConfiguration { rebuild.configuration }

    func run() async throws -> [RangeReport] {
        try core.beginRecovery()
        var reports: [RangeReport?] = [try await stage(.system)]
        for range in try core.stagedRanges() { reports.append(try await stage(range)) }
        let repairs: [RangeReport] = reports.compactMap { $0 }
        for repair in repairs { rebuild.explain(repair.text) }
        if let lossy = repairs.first(where: { !$0.findings.isEmpty }) {
            let replicas: Int = try core.stagedState().nodes.count {
                $0.role == .coordinator && $0.membership == .member
            }
            guard replicas <= 1 || acceptsLoss else {
                throw CommandFailure(
                    "\(lossy.range) is damaged (\(lossy.damage)). Another coordinator may have "
                        + "an intact replica: recover that one, or pass --accept-loss")
            }
            try rebuild.confirm()
        }
        if !repairs.isEmpty {
            rebuild.explain("The damaged files are kept in \(node.dataPath)/\(core.keptFolder).")
        }
        return repairs
    }

    private func stage(_ range: RangeID) async throws -> RangeReport? {
        let damage: String
        do {
            try core.stage(range, of: survivor)
            return nil
        } catch  where CatalogueRebuild.isRepairable(error) {
            damage = Self.describe(error)
        }
        let (source, findings) = try await repair(range)
        try SQLiteStore.remove(path: core.scratchPath)
        let buckets = Dictionary(try core.stagedState().buckets.map { ($0.id, $0.name) }) { $1 }
        let report = RangeReport(
            range: "\(range)", damage: damage, source: source,
            findings: findings.map { RangeReport.line($0, buckets: buckets) })
        let hazards: [String] = Set(findings.compactMap(RangeReport.hazard)).sorted()
        guard hazards.isEmpty || acceptsLoss else {
            rebuild.explain(report.text)
            throw CommandFailure(hazards.joined(separator: "; ") + ". To go on, pass --accept-loss")
        }
        return report
    }

    private func repair(_ range: RangeID) async throws -> (String, [RepairFinding]) {
        if let source = try core.repairExactly(range, of: survivor) { return (source, []) }
        let backup: BackupManifest? = try await findBackup(of: range)
        if let backup, backup.timeline >= survivor.incarnation,
            try core.repairExactly(range, of: survivor, from: core.scratchPath)
        {
            return ("backup \(backup.id) and the Raft log", [])
        }
        let owners = OwnerCandidates(directories: rebuild.storageDirectories, keys: KeyRing())
        if range != .system,
            var search = try BackupKeySearch(values: node.encryptionKeys, vault: node.vault)
        {
            // No key has this id, so every slot is tried.
            _ = await search.key("", in: [try core.stagedState().keyRing])
            if let failure = search.failure { Terminal.printError("warning: \(failure)") }
            owners.keys.add(search.allKeys)
        }
        let findings: [RepairFinding] = try core.repairWithLoss(
            range, of: survivor, backup: backup.map { _ in core.scratchPath }, owners: owners.find)
        return (
            "what is readable, " + (backup.map { "and backup \($0.id)" } ?? "without a backup"),
            findings
        )
    }

    private func findBackup(of range: RangeID) async throws -> BackupManifest? {
        if let location { return try await fetchBackup(of: range, from: location) }
        let last: String? = try range == .system ? nil : core.lastBackupTarget()
        do {
            if let target = node.backup.target {
                return try await fetchBackup(of: range, from: target)
            }
            guard let last else { return nil }
            guard last.hasPrefix("/") else { throw CommandFailure("it is not a local directory") }
            return try await fetchBackup(of: range, from: BackupLocation(last))
        } catch BackupError.notFound where last == nil {
            return nil
        } catch {
            let problem: String =
                "cannot read the last backup\(last.map { ", written to \($0)" } ?? "") (\(error))"
                .printable
            guard acceptsLoss else {
                throw CommandFailure("\(problem): name it with --from, or pass --accept-loss")
            }
            Terminal.printError("warning: \(problem)")
            return nil
        }
    }

    /// Writes the range's file from the newest backup to the scratch path.
    private func fetchBackup(of range: RangeID, from target: BackupLocation) async throws
        -> BackupManifest
    {
        let stored: StoredBackup = try await StoredBackup.open(target, s3: node.backup.s3)
        guard stored.manifest.cluster == survivor.cluster,
            let file = stored.manifest.files.first(where: { $0.range == range.rawValue })
        else {
            throw CommandFailure(
                "the newest backup in \(target) is of another cluster: name one with --from")
        }
        guard let keys = try BackupKeySearch(values: node.encryptionKeys, vault: node.vault) else {
            throw CommandFailure("the backup is encrypted: give the gateways' ENCRYPTION_KEY")
        }
        try await keyOptions.authenticate(stored, with: keys).extract(file, to: core.scratchPath) {
            _, _ in
        }
        return stored.manifest
    }

    private static func describe(_ error: any Error) -> String {
        switch error {
        case CatalogueError.damaged(_, let detail), RebuildError.catalogueUnusable(let detail),
            RebuildError.logUnusable(let detail):
            detail
        default: "\(error)"
        }
    }
}
