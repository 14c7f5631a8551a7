package struct BackupRoutes: Sendable {
    package let list = AdminRoute<NoBody, BackupList>(
        "GET /backups", .listBackups, "List backups, oldest first")
    package let start = AdminRoute<BackupStart, BackupReport>(
        "POST /backups/start", .startBackup, "Start a backup to the gateway's BACKUP_TARGET",
        .optionalBody, .accepted)
    package let acceptTarget = AdminRoute<NoBody, BackupReport>(
        "POST /backups/accept-target", .administer,
        "Start over in a BACKUP_TARGET that was emptied or replaced", .accepted)
    package let create = AdminRoute<NewBackup, BackupReport>(
        "POST /backups", .administer, "Begin a backup that the client writes")
    package let stream = AdminRoute<NoBody, BinaryBody>(
        "POST /backups/{id}/stream", .administer, "Read the encrypted catalogue")
    package let chunks = AdminRoute<BinaryBody, BinaryBody>(
        "POST /backups/{id}/chunks", .administer, "Read encrypted chunks")
    package let renew = AdminRoute<BackupDataReport, NoBody>(
        "POST /backups/{id}/renew", .administer, "Renew a backup's lease for 60 s", .optionalBody)
    /// With this right, a backup may be cancelled, but not declared complete.
    package let finish = AdminRoute<BackupOutcome, NoBody>(
        "POST /backups/{id}/finish", .startBackup, "Record a backup's outcome",
        rightCovers: { $0.bytes == nil })
    package let delete = AdminRoute<NoBody, NoBody>(
        "DELETE /backups/{id}", .deleteBackup, "Delete a backup's record and pin, not its files")
    package let authenticate = AdminRoute<ManifestSignature, NoBody>(
        "POST /backups/authenticate", .listBackups, "Check that the cluster signed a manifest")
    package let endSchedule = AdminRoute<NoBody, NoBody>(
        "DELETE /backups/schedule", .deleteBackup, "Stop expecting scheduled backups")
}

/// Backups, as part of ``ClusterReport``.
package struct BackupStatus: Codable, Sendable, Equatable {
    /// One line for `dstnode status`.
    package var summary: String
    /// The newest complete backup, manual or scheduled, that is not known to be missing or damaged.
    package var lastGood: BackupReport?
    /// Since ``lastGood`` began.
    package var ageSeconds: Int64?
    /// Since the newest backup began that has all chunks.
    package var dataAgeSeconds: Int64?
    /// Since a gateway last read a sample of a good backup from its target.
    package var readBackAgeSeconds: Int64?
    /// What a backup in progress has yet to copy.
    package var remainingBytes: UInt64?
    /// Deleted data that pins keep on the storage nodes, counting one copy.
    package var pinnedBytes: UInt64
    /// Also in the report's own problems.
    package var problems: [String]

    package init(
        summary: String, lastGood: BackupReport?, ageSeconds: Int64?, pinnedBytes: UInt64,
        problems: [String]
    ) {
        self.summary = summary
        self.lastGood = lastGood
        self.ageSeconds = ageSeconds
        self.pinnedBytes = pinnedBytes
        self.problems = problems
    }
}

/// The cluster's record of one backup.
package struct BackupReport: Codable, Sendable, Equatable {
    package var id: String
    package var target: String
    package var isScheduled: Bool
    /// `running`, `complete` or `failed`.
    package var state: String
    package var failure: String?
    package var createdMilliseconds: Int64
    /// Size of the snapshots; 0 if it is not known.
    package var bytes: UInt64 = 0
    /// `held`, `expired`, `low-space` (released because storage nodes were nearly full) or `none`.
    package var pin = "none"
    package var pinExpiresMilliseconds: Int64?
    /// Data deleted since the backup that its pin keeps, counting one copy.
    package var pinnedBytes: UInt64 = 0
    /// `nil` if it holds only the catalogue.
    package var data: BackupDataReport?
    /// Only in the response that begins it: a secret that a restore needs is stored on the node.
    package var secretsWarning: String?

    package init(
        id: String, target: String, isScheduled: Bool, state: String, createdMilliseconds: Int64
    ) {
        self.id = id
        self.target = target
        self.isScheduled = isScheduled
        self.state = state
        self.createdMilliseconds = createdMilliseconds
    }
}

/// The chunks of a backup with data. Sizes count one copy.
package struct BackupDataReport: Codable, Sendable, Equatable {
    /// 0 until the catalogue is copied.
    package var bytes: UInt64 = 0
    /// Those that the target did not have.
    package var newBytes: UInt64 = 0
    package var copiedBytes: UInt64 = 0
    /// The cluster could not read them.
    package var omittedChunks: UInt64 = 0

    package init() {}
}

package struct BackupStart: Codable, Sendable, Equatable {
    /// `nil`: by the gateway's `BACKUP_WITH_DATA`.
    package var withData: Bool?

    package init(withData: Bool?) { self.withData = withData }
}

package struct BackupList: Codable, Sendable, Equatable {
    /// Oldest first.
    package var backups: [BackupReport]
    /// The responding gateway's `BACKUP_TARGET`.
    package var configuredTarget: String?

    package init(backups: [BackupReport]) { self.backups = backups }
}

package struct NewBackup: Codable, Sendable, Equatable {
    package static let pinSecondsRange: ClosedRange<Int64> = 0...366 * 86_400

    /// Where the caller writes the backup. The gateway only records it.
    package var target: String
    package var pinSeconds: Int64
    package var withData: Bool?

    package init(target: String, pinSeconds: Int64, withData: Bool? = nil) {
        self.withData = withData
        self.target = target
        self.pinSeconds = pinSeconds
    }
}

/// How a backup ended: with `bytes`, or with a `failure`.
package struct BackupOutcome: Codable, Sendable, Equatable {
    package var bytes: UInt64?
    package var failure: String?

    package init(bytes: UInt64? = nil, failure: String? = nil) {
        self.bytes = bytes
        self.failure = failure
    }
}

/// In hex digits, as in a backup's manifest.
package struct ManifestSignature: Codable, Sendable {
    package let keyID: String
    package let digest: String
    package let tag: String

    package init(keyID: String, digest: String, tag: String) {
        (self.keyID, self.digest, self.tag) = (keyID, digest, tag)
    }
}
