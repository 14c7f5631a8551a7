import Catalogue
import Core
import Foundation
import Raft
import RaftLog
import SQLite

/// The steps of `dstnode recover`: copies a surviving coordinator's catalogue to the staging
/// directory, and applies its Raft log to the copy.
extension CatalogueRebuild {
    /// A stopped coordinator's identity and log positions, by which an operator compares survivors.
    package struct Survivor: Sendable {
        /// The end of one range's log.
        package struct Position: Equatable, Sendable {
            package var range: RangeID
            package var term: UInt64
            package var index: UInt64
            /// A learner may lack acknowledged writes even if only one voter was lost.
            package var isVoter: Bool
        }

        package var node: NodeID
        package var cluster: ClusterID
        /// A number that each restore or recovery of the cluster raises; 0 if unknown.
        package var incarnation: UInt64
        /// Empty if the log is discarded.
        package var positions: [Position] = []
        /// Opened read-only; `nil` if the log is discarded.
        var log: RaftLog?
    }

    /// Reads the directory's identity and Raft log. Changes nothing.
    ///
    /// - Parameters:
    ///   - logDisk: Replaces `raft-log/` in simulations.
    ///   - discardsLog: Whether to ignore the Raft log, and lose the writes that only it has.
    package func survivor(
        logDisk: (any LogDisk)? = nil, discardsLog: Bool = false
    ) throws -> Survivor {
        guard let identity = try identity(), let cluster = identity.cluster,
            FileManager.default.fileExists(atPath: originals + "/\(RangeID.system).sqlite")
        else { throw RebuildError.noCatalogue(path: directory.path) }
        var survivor = Survivor(
            node: identity.node, cluster: cluster, incarnation: formerIncarnation)
        if discardsLog { return survivor }
        let disk = logDisk ?? FileDisk(directory: directory.path + "/raft-log")
        let log: RaftLog
        do { log = try RaftLog(disk: ReadOnlyLogDisk(real: disk), seed: 0) } catch {
            throw RebuildError.logUnusable("\(error)")
        }
        if log.groups.isEmpty { throw RebuildError.logUnusable("it is empty") }
        survivor.log = log
        survivor.positions = log.groups.sorted { $0.key < $1.key }.map { range, group in
            Survivor.Position(
                range: range, term: group.last.term.rawValue, index: group.last.index.rawValue,
                isVoter: log.membership(range, at: group.last.index)?.isVoter(identity.node)
                    ?? false)
        }
        return survivor
    }

    /// Copies the survivor's catalogue and applies its whole log to the copy. It throws if a file
    /// is damaged. To repair such a file, call ``beginRecovery()`` and ``stage(_:of:)`` instead.
    package func stageSurvivor(_ survivor: Survivor) throws {
        try beginRecovery()
        try stage(.system, of: survivor)
        for range in try stagedRanges() { try stage(range, of: survivor) }
    }

    /// Creates the staging directory. Call it before ``stage(_:of:)``.
    package func beginRecovery() throws {
        let sizes = try DataDirectory.files(in: originals).map {
            FileSync.size(originals + "/" + $0)
        }
        try beginStaging(bytes: sizes.reduce(0) { $0 + ($1 ?? 0) })
    }

    /// The data ranges, once the system range is staged.
    package func stagedRanges() throws -> [RangeID] {
        Array(Self.ranges(of: try stagedState()).dropFirst())
    }

    /// Copies one range's file, checks the copy's integrity, and applies the rest of the log to it.
    package func stage(_ range: RangeID, of survivor: Survivor) throws {
        try place(original(of: range), as: range)
        try directory.afterStep("copy \(range)")
        try staged.check(range)
        guard let log = survivor.log else { return }
        try staged.replayExactly(of: range, from: log)
        try directory.afterStep("apply the log of \(range)")
    }

    /// Replaces the staged file with a copy of `source`, or just removes it if `source` is missing.
    func place(_ source: String, as range: RangeID) throws {
        try SQLiteStore.remove(path: stagedPath(of: range))
        for suffix in ["", "-wal", "-journal"] where FileSync.size(source + suffix) != nil {
            try directory.copy(source + suffix, to: stagedPath(of: range) + suffix)
        }
    }

    func original(of range: RangeID) -> String { originals + "/\(range).sqlite" }

    private var originals: String { directory.path + "/catalogue" }
}
