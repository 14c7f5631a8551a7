/// The request to delete MinIO's files after a take-over has copied them.
package struct ReclaimRequest: Codable, Sendable, Equatable {
    package var isDryRun: Bool
    /// Begin although something can be read only by MinIO, which then no longer starts.
    package var acceptFailures: Bool?
    /// Consent for a volume in file-system mode, whose files other programs may use.
    package var deletePlainFiles: Bool?

    package init(isDryRun: Bool, acceptFailures: Bool) {
        self.isDryRun = isDryRun
        self.acceptFailures = acceptFailures
    }
}

/// The running or last deletion of MinIO's files since the node started.
package struct ReclaimStatus: Codable, Sendable, Equatable {
    /// `nil` if there has been none.
    package var id: String?
    package var isDryRun = false
    package var isRunning = false
    /// None of MinIO's files are left.
    package var isComplete = false
    /// Deleted; in a dry run, verified and ready for that.
    package var reclaimed = MigrationStatus.Size()
    /// Not copied yet.
    package var pending = MigrationStatus.Size()
    /// Keys and directories that must stay. The list has up to 1,000.
    package var keptCount: UInt64 = 0
    package var kept: [MigrationFailureList.Failure] = []
    /// Why the run ended early.
    package var error: String?

    package init() {}
}

extension MigrationStatus {
    /// Begins the ``source`` of a take-over.
    package static let volumeScheme = "minio-volume://"
    /// A ``waitingReason``. Release 0.5.0 stores, sends and matches only this text.
    package static let lacksSpace =
        "the disk is too full to hold both MinIO's files and their copies: run "
        + "`dstnode migrate reclaim --wait`, or enlarge it"

    package var waitsForSpace: Bool { isWaitingForSpace ?? (waitingReason == Self.lacksSpace) }

    package var isTakeover: Bool { source?.hasPrefix(Self.volumeScheme) == true }
}
