import Core
import Foundation
import Raft
import RaftLog

/// The steps of `dstnode restore` that precede copying a backup's files to the staging directory.
extension CatalogueRebuild {
    /// Refuses a directory that holds anything that a restore would destroy. Changes nothing.
    ///
    /// It accepts an empty directory, a coordinator without a catalogue, and the result of an
    /// earlier restore that was never started.
    ///
    /// - Returns: The cluster that its `node.json` names, if any.
    package func checkRestorable() throws -> ClusterID? {
        let names = try DataDirectory.files(in: directory.path).filter {
            !DataDirectory.isAllowedInNewDirectory($0) && $0 != StagedDirectory.name
        }
        guard let identity = try identity() else {
            guard let found = names.first else { return nil }
            throw RebuildError.notEmpty(path: directory.path, found: found)
        }
        let hasData = try ["catalogue", "raft-log"].contains {
            try names.contains($0) && !DataDirectory.files(in: directory.path + "/" + $0).isEmpty
        }
        guard !hasData || isUnusedRestore(of: identity.node) else {
            throw RebuildError.holdsCatalogue(path: directory.path, cluster: identity.cluster)
        }
        return identity.cluster
    }

    /// Prepares for the caller to write one synced file at each ``stagedPath(of:)``.
    ///
    /// - Parameter bytes: The size of all these files.
    package func beginRestore(bytes: Int) throws {
        _ = try checkRestorable()
        try beginStaging(bytes: bytes)
    }

    /// Whether an earlier restore wrote the directory, and the node has served nothing since. A
    /// sole voter votes for itself before it serves, so a log without a vote proves that. If a file
    /// cannot be read, the result is `false`.
    private func isUnusedRestore(of node: NodeID) -> Bool {
        let disk = ReadOnlyLogDisk(real: FileDisk(directory: directory.path + "/raft-log"))
        guard
            let bytes = FileManager.default.contents(
                atPath: directory.path + "/" + Self.originFile),
            (try? JSONDecoder().decode(Origin.self, from: bytes))?.kind == .restore,
            let groups = try? RaftLog.groups(on: disk), !groups.isEmpty
        else { return false }
        return groups.values.allSatisfy {
            // No vote, no entries after the log's start (`mark`), and this node as the only voter.
            $0.hardState.votedFor == nil && $0.last == $0.mark.position
                && $0.mark.membership == Membership(voters: [node])
        }
    }
}
