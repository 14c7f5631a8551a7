import ClusterView
import Core
import Messages

/// What a round of the sweep has counted, and whether it may delete. Pure.
///
/// An older catalogue that went undetected shows as many unreferenced chunks. Interrupted uploads
/// leave few, so the round deletes nothing if the count is high both in itself and as a share.
struct SweepBrake: Equatable, Sendable {
    /// Chunks on the node when the round began.
    let storedCount: Int
    private let timeline: UInt64
    private let releasedMilliseconds: Int64
    /// Unreferenced chunks that neither a release of the hold nor a tombstone explains.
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

    /// A release of the hold accepts the loss of the chunks that were written before it.
    func counts(_ chunk: ChunkID) -> Bool { Int64(chunk.born) * 1000 >= releasedMilliseconds }

    /// `nil` also after a release or a restore, which make the count obsolete.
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
