import AdminAPI
import ClusterView
import Core
import Messages
import Placement

/// States of the whole cluster that refuse writes, or that keep a refusal from ending. Pure.
enum WriteBlockers {
    static func problems(_ survey: ClusterSurvey) -> [String] {
        guard !survey.isStale else { return [] }
        let state = survey.state
        var problems: [String] = []
        let members = state.nodes(of: .storage).count(where: \.isMember)
        if members < state.replicationFactor, state.partitions.allSatisfy(\.nodes.isEmpty) {
            problems.append(
                "too few storage nodes have joined, so no chunk can be stored: \(members) of "
                    + "REPLICATION_FACTOR=\(state.replicationFactor). Start more")
        } else if members > 0, members < Redundancy.writeQuorum(of: state.replicationFactor) {
            problems.append(
                "too few storage nodes are left for a write quorum: \(members) of "
                    + "REPLICATION_FACTOR=\(state.replicationFactor). Start or add nodes, or run "
                    + "`dstnode settings set REPLICATION_FACTOR \(members)`")
        }
        return problems
    }

    static func notes(_ survey: ClusterSurvey) -> [String] {
        guard let fence = futureFence(survey) else { return [] }
        return [
            fence + ". Writes succeed, but until then the sweep and the replica comparison skip "
                + "new chunks; `dstnode fsck` checks them"
        ]
    }

    /// Why deleting objects does not help a cluster that is short of space, and what does.
    static func spaceRemedies(in state: ClusterState, backup: BackupStatus?) -> [String] {
        let isCoordinatorShort = state.nodes(of: .coordinator).contains {
            $0.isMember && state.liveness[$0.id]?.isBelowReserve == true
        }
        let isStorageShort =
            SpaceReport.problem(of: state) != nil
            || state.nodes(of: .storage).contains {
                SpaceReport.problem(of: $0, state.liveness[$0.id]) != nil
            }
        guard isCoordinatorShort || isStorageShort else { return [] }
        var lines = [
            "deleted objects free their chunks after GARBAGE_GRACE; noncurrent versions and "
                + "multipart uploads take space too: see `dstnode bucket list`"
        ]
        if state.hold.isSet {
            lines.append(
                "no chunk is freed during the hold, and the undo history is not shortened: add "
                    + "space, or run `dstnode hold release`")
        }
        if let bytes = backup?.pinnedBytes, bytes > 0 {
            lines.append(
                "backup pins keep \(ByteSize.format(Int(clamping: bytes))) of deleted data on the "
                    + "storage nodes' disks. To free it now, run `dstnode backup delete ID "
                    + "--keep-files` for the oldest in `dstnode backup list`; those backups then "
                    + "cannot restore the deleted objects")
        }
        return lines
    }

    /// A range counts only if its fence is in the future for every coordinator that responded.
    private static func futureFence(_ survey: ClusterSurvey) -> String? {
        let replicas = survey.replies.flatMap(\.groups).filter(\.hasObjectCount)
        let seconds = Dictionary(grouping: replicas, by: \.range).values
            .compactMap { $0.map(\.fenceAheadS).min() }.max()
        guard let seconds, seconds > 0 else { return nil }
        return
            "clocks that ran ahead have left the sweep fence \(seconds / 60 + 1) min in the future"
    }
}
