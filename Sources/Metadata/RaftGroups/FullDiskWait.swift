import Core

/// Tracks how long the Raft log has made no progress because its disk is full. ``HostLoop`` stops
/// the process when that reaches `fullDiskMilliseconds`.
struct FullDiskWait: Hashable {
    /// When the log filled up or last completed a write; `nil` while the disk is not full.
    private var since: MonotonicTime?

    var isWaiting: Bool { since != nil }

    /// Any completed write restarts the timeout, however slowly the log advances.
    mutating func record(_ report: LogLane.Report, now: MonotonicTime) {
        if !report.isFull {
            since = nil
        } else if since == nil || !report.acknowledgements.isEmpty {
            since = now
        }
    }

    func hasTimedOut(now: MonotonicTime) -> Bool {
        guard let since else { return false }
        return now.milliseconds >= since.milliseconds + RaftHostLimits.fullDiskMilliseconds
    }
}
