import ClusterView
import Core
import Messages

/// The safety stop of ``ChunkSweep``, the job that deletes chunks which the catalogue does not
/// reference. It keeps a round's count of such chunks, and decides whether the round may delete
/// them.
///
/// An undetected rollback of the catalogue shows as many unreferenced chunks, whereas interrupted
/// uploads leave few. The brake therefore engages, and the round deletes nothing, if the count is
/// high both in absolute terms and as a share of the node's chunks.
struct SweepBrake: Equatable, Sendable {
    /// Chunks on the node when the round began.
    let storedCount: Int
    /// The cluster's timeline when the round began: a number that changes whenever the cluster
    /// continues from an older catalogue.
    private let timeline: UInt64
    /// When an operator last released the hold, the cluster-wide pause of background deletion.
    private let releasedMilliseconds: Int64
    /// Unreferenced chunks that neither a release of the hold nor a tombstone (another replica
    /// node's record of their deletion) explains.
    var unexplainedCount = 0

    init(storedCount: Int, cluster: ClusterState) {
        self.storedCount = storedCount
        timeline = cluster.timeline
        releasedMilliseconds = cluster.hold.releasedMs
    }

    var isEngaged: Bool {
        StorageNodeLimits.brakeThresholds.contains {
            unexplainedCount >= $0.chunks && unexplainedCount * 100 >= storedCount * $0.percent
        }
    }

    /// Whether an unreferenced chunk counts towards the brake. By releasing the hold, an operator
    /// accepts the loss of the chunks that were written before the release.
    func counts(_ chunk: ChunkID) -> Bool {
        Int64(chunk.createdSeconds) * 1000 >= releasedMilliseconds
    }

    /// The problem to report while the brake is engaged. A later release of the hold or restore of
    /// the catalogue makes the count obsolete, and the result `nil`.
    func problem(in cluster: ClusterState) -> String? {
        guard isEngaged, cluster.timeline == timeline,
            cluster.hold.releasedMs == releasedMilliseconds
        else { return nil }
        return "the sweep brake is engaged: \(unexplainedCount) of \(storedCount) chunks are "
            + "unreferenced, so the sweep deletes nothing. If the catalogue is an older copy, run "
            + "`dstnode hold set`, then `dstnode salvage`. To let the sweep delete them, run "
            + "`dstnode hold release`"
    }
}
