import Foundation
import RaftLog

/// The sizes of a coordinator's logs and reserves, which are proportional to its file system
/// between 1 and 16 GiB. Chosen at each start.
package struct CatalogueBudget: Hashable, Sendable {
    private static let segmentsPerDisk = 256
    private static let segmentStepBytes = 64 << 10

    /// Of the Raft log. All other sizes follow from it.
    let segmentBytes: Int

    /// - Parameter diskBytes: `nil` or 0 if the file system does not report its size.
    init(diskBytes: Int?) {
        let share = diskBytes.flatMap { $0 > 0 ? $0 / Self.segmentsPerDisk : nil } ?? .max
        segmentBytes = min(
            max(share - share % Self.segmentStepBytes, RaftLogLimits.smallDiskSegmentBytes),
            RaftLogLimits.segmentBytes)
    }

    /// For the file system of `directory`. Blocks.
    package init(directory: String) {
        let attributes = try? FileManager.default.attributesOfFileSystem(forPath: directory)
        self.init(diskBytes: (attributes?[.systemSize] as? NSNumber)?.intValue)
    }

    var isReduced: Bool { segmentBytes < RaftLogLimits.segmentBytes }

    /// With less free space, the coordinator refuses new objects.
    package var reservedBytes: Int { RaftHostLimits.segmentsForDeletions * segmentBytes }

    /// One segment of the Raft log, and space for SQLite's files.
    var ballastBytes: Int { segmentBytes + min(2 * segmentBytes, 16 << 20) }

    /// Of each data range's SQLite file.
    var writeAheadBytesMax: Int { 2 * segmentBytes }

    var checkpoints: RaftHost.Configuration.Checkpoints {
        var policy = RaftHost.Configuration.Checkpoints()
        policy.bytes = policy.bytes * segmentBytes / RaftLogLimits.segmentBytes
        policy.keptEntries = policy.keptEntries * segmentBytes / RaftLogLimits.segmentBytes
        return policy
    }
}
