import Core

/// How long the log has waited for room on its disk.
struct RoomWait: Hashable {
    /// When it last got anywhere; `nil`: it does not wait.
    private var since: MonotonicTime?

    var isWaiting: Bool { since != nil }

    /// A log that gets on, however slowly, is not given up.
    mutating func hear(_ report: LogLane.Report, now: MonotonicTime) {
        if !report.isFull {
            since = nil
        } else if since == nil || !report.acknowledgements.isEmpty {
            since = now
        }
    }

    func isInVain(now: MonotonicTime) -> Bool {
        guard let since else { return false }
        return now.milliseconds >= since.milliseconds + RaftHostLimits.fullDiskMilliseconds
    }
}
