import Core

/// What the coordinator's disk has left. Part of it is the log's: where that finds no room for
/// another segment, the coordinator stops.
package struct HostRoom: Sendable {
    /// `nil`: the disk does not say.
    let freeBytes: @Sendable () -> Int?
    let segmentBytes: Int

    /// What the log may take before checkpoints let its oldest segments go.
    private var logBytes: Int { RaftHostLimits.segmentsReserved * segmentBytes }

    /// What the disk has left for the catalogue.
    package struct Left: Hashable, Sendable {
        package var freeBytes: Int
        /// Kept for the log, and for commands that make room.
        package var reservedBytes: Int
        /// Nothing should be added that takes more of it.
        package var isShort: Bool { freeBytes < reservedBytes }

        /// For operators.
        var problem: String {
            "the disk has \(ByteSize.format(freeBytes)) left, of which the catalogue needs "
                + "\(ByteSize.format(reservedBytes)): enlarge it, or delete objects. While most "
                + "coordinators are low on space, writes succeed only in space freed by deletions"
        }
    }

    /// `nil` where the disk does not say. Blocks.
    var left: Left? {
        freeBytes().map {
            Left(
                freeBytes: $0, reservedBytes: RaftHostLimits.segmentsForDeletions * segmentBytes)
        }
    }

    /// Whether entries are kept for snapshots no more: in time, for checkpoints that let them go
    /// take room first. Blocks.
    var isShort: Bool {
        (freeBytes() ?? .max) < RaftHostLimits.segmentsKeptForSnapshots * segmentBytes
    }

    /// Segments of the log up to which entries are kept that come after snapshots under way, which
    /// take `bytes`. While they take less than the same snapshots again they are cheaper to keep:
    /// without them a newcomer would be sent one after the other, for as long as enough is written.
    func segmentsKept(forSnapshotsOf bytes: Int) -> Int {
        max(RaftHostLimits.segmentsKeptForSnapshots, bytes / segmentBytes)
    }

    /// To be called in front of a snapshot of `bytes`. Blocks.
    func check(forSnapshotOf bytes: Int) throws(NoRoomForSnapshot) {
        guard let free = freeBytes(), free - bytes < logBytes else { return }
        throw NoRoomForSnapshot(bytes: bytes, freeBytes: free, logBytes: logBytes)
    }
}

/// A snapshot would take what the log needs. It is tried again.
struct NoRoomForSnapshot: Error, Equatable, CustomStringConvertible {
    let bytes: Int
    let freeBytes: Int
    let logBytes: Int

    var description: String {
        "the snapshot temporarily needs \(ByteSize.format(bytes)), and the disk has "
            + "\(ByteSize.format(freeBytes)) left, of which the log needs "
            + "\(ByteSize.format(logBytes)): free up space, or give this coordinator a larger disk"
    }
}
