import Core

enum TakeoverLimits {
    /// An idle MinIO rewrites a probe file every 15 s, unless it used the drive in the last 5 s.
    static let quietAfterProbeMs: Int64 = 16_000
    static let quietAfterWriteMs: Int64 = 21_000
    static let activityPoll = Duration.milliseconds(250)
    /// Entries of MinIO's temporary directory that are looked at.
    static let temporaryFilesMax = 64

    static let startPolls = Backoff(from: .milliseconds(5), to: .milliseconds(250), factor: 1.05)
    static let retries = Backoff(from: .milliseconds(50), to: .seconds(5))
    /// Passes repeat only while something fails.
    static let passIntervalSeconds = 600
    /// For the commands that wait for a migration to read its end, before a take-over replaces it.
    static let resultTime = Duration.seconds(5)
    static let diskJobsMax = 1_024
    /// Problems in the record, and kept keys in the report of a reclaim.
    static let listedMax = 1_000
    /// Notification rules of one bucket that are reported as left out.
    static let ruleOmissionsMax = 10

    /// What the copy leaves to clients. It exceeds the catalogue's and the chunk store's reserves.
    static func reserveBytes(capacity: Int) -> Int { min(capacity / 10, 2 << 30) + 128 << 20 }
}
