import Core
import Messages

/// Decides when a range's leader starts a census, the check that every referenced chunk is on its
/// replica nodes. Pure.
///
/// A census is due on request, at a fixed interval, and with backoff after one that found problems.
/// Requests and the interval are compared with the replicated record of the last census, so a
/// change of leader resets only the backoff.
struct CensusSchedule {
    /// The state that a census's result depends on. A change brings a pending repeat forward.
    struct Conditions: Equatable {
        /// The storage nodes that send heartbeats.
        var up: Set<NodeID> = []
        var memberships: [NodeID: ProtoMembership] = [:]
        /// Whether any partition is moving between storage nodes.
        var isMoving = false
        var hasRepairs = false
        /// The number of objects that are recorded as damaged.
        var damaged: UInt64 = 0
    }

    /// The time between scheduled runs (`FSCK_INTERVAL`); `nil` if there are none.
    private let intervalMilliseconds: Int64?
    private var lastEnd: MonotonicTime
    /// The conditions of the last census that this node completed.
    private var conditions: Conditions?
    /// Consecutive censuses that found problems; it sets the backoff.
    private var repeats = 0
    /// Consecutive censuses that were interrupted.
    private var failures = 0
    private var lastRequest: UInt64 = 0

    init(intervalMilliseconds: Int64?, now: MonotonicTime) {
        self.intervalMilliseconds = intervalMilliseconds
        lastEnd = now
    }

    /// - Parameter request: The number of the newest request for a census.
    func isDue(
        _ status: ProtoCensusStatus, request: UInt64, wall: WallTime, now: MonotonicTime,
        conditions current: @autoclosure () -> Conditions
    ) -> Bool {
        let waited = now.milliseconds - lastEnd.milliseconds
        if failures > 0,
            waited < CensusLimits.retryBackoff.delay(afterRetries: failures - 1).wholeMilliseconds
        {
            return false
        }
        if request > status.last.request || status.hasCheckpoint { return true }
        // A finish time far in the future comes from a wrong clock, and must not delay the census.
        if let intervalMilliseconds,
            !status.hasLast
                || abs(wall.milliseconds - status.last.finishedMs) >= intervalMilliseconds
        {
            return true
        }
        guard Self.needsRepeat(status) else { return false }
        // Between repeats, wait at least four times as long as the last census took. If the
        // conditions have changed, wait only as long as it took, or a sixteenth of the backoff.
        let backoff = CensusLimits.repeatBackoff.delay(afterRetries: repeats).wholeMilliseconds
        let duration = min(status.last.durationMs, 1 << 40)
        if waited >= max(backoff, 4 * duration) { return true }
        return waited >= max(backoff / 16, duration) && conditions != current()
    }

    mutating func completed(
        _ status: ProtoCensusStatus, _ conditions: Conditions, now: MonotonicTime
    ) {
        let isRepeat = Self.needsRepeat(status) && status.last.request == lastRequest
        repeats = isRepeat ? min(repeats + 1, 16) : 0
        lastEnd = now
        lastRequest = status.last.request
        failures = 0
        self.conditions = conditions
    }

    mutating func failed(now: MonotonicTime) {
        lastEnd = now
        failures = min(failures + 1, 16)
    }

    private static func needsRepeat(_ status: ProtoCensusStatus) -> Bool {
        let last = status.last
        return status.damaged > 0 || !last.nodes.isEmpty || last.unverified > 0 || last.cleared > 0
    }
}
