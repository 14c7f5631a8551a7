import Catalogue
import ClusterView
import Core
import Foundation
import Raft
import RaftLog
import SQLite

/// The steps of `dstnode recover` for a range whose file is damaged. The `survivor` is the stopped
/// coordinator that is being recovered, and a Raft log's `mark` is the position just before its
/// first entry. The caller tries the lossless `repairExactly` first, and `repairWithLoss` only if
/// that fails. See <doc:CatalogueRebuilding>.
extension CatalogueRebuild {
    /// Describes the objects that own these chunks.
    package typealias OwnerSearch = ([ChunkID]) throws -> [RepairCandidate]

    /// Whether ``stage(_:of:)`` failed because of the range's file, rather than because of the disk
    /// or the binary.
    package static func isRepairable(_ error: any Error) -> Bool {
        switch error {
        case CatalogueError.damaged, RebuildError.catalogueUnusable,
            RebuildError.logUnusable:
            true
        default: false
        }
    }

    /// A temporary path for a file from a backup. The caller removes the file.
    package var scratchPath: String { directory.stagingPath + "/backup.sqlite" }

    /// The folder of the data directory that keeps the damaged files and the old log.
    package var keptFolder: String { "damaged-\(now.milliseconds)" }

    /// Where the newest good backup was written, once the system range is staged.
    package func lastBackupTarget() throws -> String? {
        try staged.backups().last { $0.finishedMs > 0 && $0.failure.isEmpty }?.target
    }

    /// Tries the repairs that lose nothing: replaying the whole Raft log onto an empty file or onto
    /// the range's spare copy (an older snapshot of its file), or correcting flipped bits in the
    /// file itself.
    ///
    /// - Returns: A description of the source that worked; `nil` if none did.
    package func repairExactly(_ range: RangeID, of survivor: Survivor) throws -> String? {
        try keepOriginals(of: range)
        // A log that was never truncated holds the range's whole history.
        if survivor.log?.group(range)?.mark.position.index == .zero {
            try SQLiteStore.remove(path: stagedPath(of: range))
            try SQLiteStore.open(
                range, at: stagedPath(of: range), supportedVersions: supportedVersions
            ).close()
            if try checkAndReplay(range, of: survivor) { return "the Raft log" }
        }
        if try repairExactly(range, of: survivor, from: original(of: range) + ".spare") {
            return "its spare copy and the Raft log"
        }
        try placeCorrected(range)
        return try checkAndReplay(range, of: survivor) ? "its own pages" : nil
    }

    /// Replays the Raft log onto an older copy of the range.
    ///
    /// - Returns: Whether the copy is intact, and the log continues it without a gap.
    package func repairExactly(_ range: RangeID, of survivor: Survivor, from older: String) throws
        -> Bool
    {
        guard let last = survivor.log?.group(range)?.last.index else { return false }
        try place(older, as: range)
        return try checkAndReplay(range, of: survivor, indexMax: last.rawValue)
    }

    /// Salvages the readable rows of a data range. The system range, and a data range whose file is
    /// empty or missing, fall back to an older copy instead.
    ///
    /// - Parameter backup: The path of the range's file from the newest backup; `nil` without one.
    /// - Returns: A report of what was lost or reconstructed. Some findings need the operator's
    ///   consent before the commit.
    package func repairWithLoss(
        _ range: RangeID, of survivor: Survivor, backup: String?, owners: OwnerSearch
    ) throws -> [RepairFinding] {
        if let log = survivor.log, log.group(range) == nil {
            throw RebuildError.logUnusable("\(RaftHostError.logLost(range))")
        }
        let findings: [RepairFinding]
        if range != .system, FileSync.size(original(of: range)) ?? 0 > 0 || backup == nil {
            findings = try rescueRows(of: range, survivor.log, backup: backup, owners: owners)
        } else {
            // A lost row of the system range could be a policy's denial, so that range is only ever
            // replaced as a whole.
            let applied: UInt64? = try [original(of: range) + ".spare", backup].reduce(nil) {
                found, older in
                guard found == nil, let older else { return found }
                try place(older, as: range)
                do { return try staged.check(range) } catch  where Self.isRepairable(error) {
                    return nil
                }
            }
            guard let applied else {
                throw RebuildError.catalogueUnusable(
                    "\(range) is damaged, and needs a usable backup, named with --from")
            }
            // Entries were lost even without a gap: otherwise the lossless repair would have
            // worked.
            let gaps: [RepairFinding] = try staged.replayWithLoss(of: range, from: survivor.log)
            return gaps.isEmpty ? [.lostEntries(after: applied, through: nil)] : gaps
        }
        try staged.check(range)
        return findings + (try staged.replayWithLoss(of: range, from: survivor.log))
    }

    /// Copies the readable rows to a new file, and looks for the lost ones in the backup, the Raft
    /// log and the owner records, which are stored with each chunk and name its object.
    private func rescueRows(
        of range: RangeID, _ log: RaftLog?, backup: String?, owners: OwnerSearch
    ) throws -> [RepairFinding] {
        let path = stagedPath(of: range)
        let damaged = stagedPath(of: range) + ".damaged"
        try placeCorrected(range)
        if FileSync.size(path) == nil { try DurableFile.replace(path, with: []) }
        try FileSync.rename(path, to: damaged)
        var cluster = ClusterState()
        guard cluster.apply(try stagedState()) else {
            throw RebuildError.catalogueUnusable("a record of the system range cannot be decoded")
        }
        let buckets: [UInt64] = try stagedState().buckets.map(\.id).filter {
            cluster.range(of: BucketID(rawValue: $0)) == range
        }
        let repair = try RangeRepair(
            of: range, from: damaged, into: path, buckets: buckets,
            featureVersion: Int(stagedState().featureVersion), now: now
        )
        try FileSync.remove(damaged)
        let group = log?.group(range)
        let applied = repair.appliedIndex
        if repair.needsSources {
            // Try the backup first, because it has the version ids.
            if let backup { try repair.offer(backupAt: backup) }
            if let log, let group {
                let entries = try log.entries(
                    range, from: group.mark.position.index.next, bytesMax: .max)
                for entry in entries.reversed()
                where applied == 0 || entry.index.rawValue <= applied {
                    try repair.offer(command: entry.command)
                }
            }
            for candidate in try owners(repair.chunksToIdentify()) { try repair.offer(candidate) }
        }
        // If the applied index is lost, assume the log's end, so that no entry is applied twice.
        // That index was in the table `registers`, with the store's other counters.
        let last = group?.last ?? LogPosition(index: LogIndex(rawValue: 1), term: Term(rawValue: 1))
        let term: Term? = applied == 0 ? nil : log?.term(range, at: LogIndex(rawValue: applied))
        return try repair.finish(
            note: (last.index.rawValue, StoreNote(term: term ?? last.term, membership: .none).bytes)
        )
            + (applied == 0 ? [.lostRows(table: "registers")] : [])
    }

    /// Checks the staged file and applies the rest of the log to it.
    ///
    /// - Returns: `false` if the file is damaged, its applied index exceeds `indexMax`, or the log
    ///   does not continue it.
    private func checkAndReplay(_ range: RangeID, of survivor: Survivor, indexMax: UInt64 = .max)
        throws
        -> Bool
    {
        do {
            guard try staged.check(range) <= indexMax else { return false }
            if let log = survivor.log { try staged.replayExactly(of: range, from: log) }
            return true
        } catch  where Self.isRepairable(error) {
            return false
        }
    }

    /// Stages the original with flipped bits corrected, as a single file. An unusable SQLite
    /// write-ahead log is dropped, since it has nothing that the Raft log lacks.
    private func placeCorrected(_ range: RangeID) throws {
        let path: String = stagedPath(of: range)
        try place(original(of: range), as: range)
        if FileSync.size(path) != nil {
            try DamagedDatabase(path: path).correctFlippedBits()
            do throws(SQLiteError) {
                if !SQLiteConnection.hasDamagedLog(at: path) {
                    try SQLiteConnection(path: path, mode: .readWrite, cacheKiB: 64)
                        .checkpointFully()
                }
            } catch {
                guard error.isDamage else { throw error }
            }
        }
        for suffix in ["-wal", "-shm"] { try FileSync.remove(path + suffix) }
    }

    /// Hard-links or copies the damaged file and the Raft log into `keptFolder`.
    private func keepOriginals(of range: RangeID) throws {
        let kept = directory.stagingPath + "/" + keptFolder
        let log = directory.path + "/raft-log"
        try directory.makeDirectory(kept)
        let segments: [String] = try FileSync.size(log) == nil ? [] : DataDirectory.files(in: log)
        for path in [original(of: range), original(of: range) + "-wal"]
            + segments.map({ log + "/" + $0 })
        {
            let target: String = kept + "/" + URL(filePath: path).lastPathComponent
            guard FileSync.size(path) != nil, FileSync.size(target) == nil else { continue }
            if link(path, target) != 0 { try directory.copy(path, to: target) }
        }
        try DurableFile.syncDirectory(kept)
    }
}
