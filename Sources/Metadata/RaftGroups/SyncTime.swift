/// Measures how long a sync of the Raft log takes, so that commit deadlines and stall limits can
/// allow for a slow disk. ``HostLoop`` feeds it. Times are monotonic milliseconds.
package struct SyncTime: Sendable {
    /// From this duration on, `cluster.status` reports the disk and leadership balancing pauses.
    private static let slowMilliseconds: UInt64 = 500
    /// A commit may wait for two syncs of the log, and for three of a checkpoint.
    private static let syncsPerCommit: UInt64 = 5
    private static let allowanceMillisecondsMax: UInt64 = 30_000

    /// The mean duration of the syncs of the last batch.
    private var latest: UInt64 = 0
    private var completedAt: UInt64 = 0
    private var syncCount: UInt64?
    private var waitingSince: UInt64?

    /// Records when the current wait for the disk began.
    ///
    /// - Parameter since: When the oldest write that is not durable was handed to the log; `nil` if
    ///   all are durable.
    mutating func setOldestPendingWrite(at since: UInt64?) {
        waitingSince = since.map { max($0, completedAt) }
    }

    /// The log has finished a batch.
    ///
    /// - Parameter total: The number of syncs since the log was opened.
    mutating func recordSyncs(total: UInt64, now: UInt64) {
        let count: UInt64 = syncCount.map { total - min($0, total) } ?? 1
        syncCount = total
        guard count > 0, let since = waitingSince else { return }
        latest = (now - min(since, now)) / count
        completedAt = now
        waitingSince = nil
    }

    var isSlow: Bool { latest >= Self.slowMilliseconds }

    /// Added to timeouts that include syncs. Only completed syncs count, so a disk that hangs does
    /// not postpone its own detection.
    package var allowanceMilliseconds: UInt64 {
        min(latest * Self.syncsPerCommit, Self.allowanceMillisecondsMax)
    }

    /// A message for `cluster.status`; `nil` unless the current sync or a recent one is slow.
    package func statusMessage(now: UInt64) -> String? {
        let recent: UInt64 = now < completedAt + SlowLog.statusMessageMilliseconds ? latest : 0
        let time: UInt64 = max(recent, now - min(waitingSince ?? now, now))
        guard time >= Self.slowMilliseconds else { return nil }
        return "slow disk: a sync of its Raft log takes \(time / 1_000).\(time % 1_000 / 100) s"
    }
}
