import Foundation
import RaftLog

/// The sizes of a coordinator's logs and space reserves. They are chosen at each start, and scale
/// with the size of the file system between 1 and 16 GiB.
package struct CatalogueBudget: Hashable, Sendable {
    private static let segmentsPerDisk = 256
    private static let segmentStepBytes = 64 << 10

    /// The size of a Raft log segment. All other sizes are derived from it.
    let segmentBytes: Int

    /// - Parameter diskBytes: `nil` or 0 if the file system does not report its size.
    init(diskBytes: Int?) {
        let share = diskBytes.flatMap { $0 > 0 ? $0 / Self.segmentsPerDisk : nil } ?? .max
        segmentBytes = min(
            max(share - share % Self.segmentStepBytes, RaftLogLimits.smallDiskSegmentBytes),
            RaftLogLimits.segmentBytes)
    }

    /// Sizes the budget for the file system that holds `directory`. Blocks.
    package init(directory: String) {
        let attributes = try? FileManager.default.attributesOfFileSystem(forPath: directory)
        self.init(diskBytes: (attributes?[.systemSize] as? NSNumber)?.intValue)
    }

    var isReduced: Bool { segmentBytes < RaftLogLimits.segmentBytes }

    /// With less free space, the coordinator refuses new objects.
    package var reservedBytes: Int { RaftHostLimits.segmentsForDeletions * segmentBytes }

    /// One segment of the Raft log, and space for SQLite's files.
    var ballastBytes: Int { segmentBytes + min(2 * segmentBytes, 16 << 20) }

    /// The size limit of each data range's SQLite write-ahead log.
    var writeAheadBytesMax: Int { 2 * segmentBytes }

    /// The default checkpoint thresholds, scaled down with the segment size.
    var checkpoints: RaftHost.Configuration.Checkpoints {
        var policy = RaftHost.Configuration.Checkpoints()
        policy.bytes = policy.bytes * segmentBytes / RaftLogLimits.segmentBytes
        policy.keptEntries = policy.keptEntries * segmentBytes / RaftLogLimits.segmentBytes
        return policy
    }
}
