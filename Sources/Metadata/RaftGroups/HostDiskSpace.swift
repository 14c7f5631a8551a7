import Core

/// Decides what the free space on the coordinator's disk may be used for. Part of it is reserved
/// for the Raft log, because the coordinator stops if the log cannot allocate another segment.
package struct HostDiskSpace: Sendable {
    /// Returns `nil` if the free space is unknown.
    let freeBytes: @Sendable () -> Int?
    let segmentBytes: Int

    /// The space that the log may use before checkpoints free its oldest segments.
    private var logBytes: Int { RaftHostLimits.segmentsReserved * segmentBytes }

    /// One measurement of the disk's free space.
    package struct Reading: Hashable, Sendable {
        package var freeBytes: Int
        /// The space reserved for the log, and for commands that free space.
        package var reservedBytes: Int
        /// Whether the reserve is in use, so that no data should be added.
        package var isBelowReserve: Bool { freeBytes < reservedBytes }

        /// For operators.
        package var problem: String {
            "the disk has \(ByteSize.format(freeBytes)) left, of which the catalogue needs "
                + "\(ByteSize.format(reservedBytes)): enlarge it, or delete objects. While most "
                + "coordinators are low on space, writes succeed only in space freed by deletions"
        }
    }

    /// Measures the free space; `nil` if it is unknown. Blocks.
    var reading: Reading? {
        freeBytes().map {
            Reading(
                freeBytes: $0, reservedBytes: RaftHostLimits.segmentsForDeletions * segmentBytes)
        }
    }

    /// Whether to stop keeping log entries for followers that receive a snapshot. This triggers
    /// early, because the checkpoints that release those entries need space first. Blocks.
    var isTooLowToRetainEntries: Bool {
        (freeBytes() ?? .max) < RaftHostLimits.segmentsKeptForSnapshots * segmentBytes
    }

    /// How many segments the log may grow to while it keeps the entries that follow snapshots in
    /// progress, which total `bytes`. Entries are cheaper than sending the snapshots again as long
    /// as they are smaller. Without them, a new member would need one snapshot after another for as
    /// long as writes continue.
    func segmentsKept(forSnapshotsOf bytes: Int) -> Int {
        max(RaftHostLimits.segmentsKeptForSnapshots, bytes / segmentBytes)
    }

    /// Throws if a snapshot of `bytes` would leave the log too little space. Blocks.
    package func check(forSnapshotOf bytes: Int) throws(NoSpaceForSnapshot) {
        guard let free = freeBytes(), free - bytes < logBytes else { return }
        throw NoSpaceForSnapshot(bytes: bytes, freeBytes: free, logBytes: logBytes)
    }
}

/// A snapshot would use space that the log needs. The sender retries later.
package struct NoSpaceForSnapshot: Error, Equatable, CustomStringConvertible {
    package let bytes: Int
    let freeBytes: Int
    let logBytes: Int

    package init(bytes: Int, freeBytes: Int, logBytes: Int) {
        (self.bytes, self.freeBytes, self.logBytes) = (bytes, freeBytes, logBytes)
    }

    package var description: String {
        "the snapshot temporarily needs \(ByteSize.format(bytes)), and the disk has "
            + "\(ByteSize.format(freeBytes)) left, of which the log needs "
            + "\(ByteSize.format(logBytes)): free up space, or give this coordinator a larger disk"
    }
}
