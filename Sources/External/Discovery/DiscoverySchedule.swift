import Cloud
import Core

/// Decides when a discovery source may be queried next, given its cost, its recent errors and its
/// API quota. A *round* is one query. The type does no I/O: the time and random numbers are
/// arguments.
///
/// ```
/// due ── began ──► in flight ── succeeded / failed ──► waits until `nextAt` ──► due
/// ```
package struct DiscoverySchedule: Sendable, Equatable {
    package let cost: DiscoveryCost
    package private(set) var isInFlight = false
    package private(set) var nextAt = MonotonicTime(milliseconds: 0)
    /// The number of consecutive failed rounds.
    package private(set) var failureCount = 0
    private var beganAt: MonotonicTime?
    /// When the source's result last changed; at first, when the first round began.
    private var changedAt: MonotonicTime?
    /// The API calls that the next round is expected to take, judging by earlier rounds.
    private var lastCallCount = 1
    /// The times of the last ``DiscoveryLimits/callsPerMinuteMax`` API calls, oldest first.
    private var calls: [MonotonicTime] = []

    package init(cost: DiscoveryCost) { self.cost = cost }

    package func isDue(_ now: MonotonicTime) -> Bool { !isInFlight && now >= nextAt }

    /// Whether a background refresh is due. Those are limited to one API call a minute on average.
    package func isStale(_ now: MonotonicTime) -> Bool {
        guard let beganAt else { return true }
        let pause = DiscoveryLimits.settledPause * lastCallCount
        return now.milliseconds - beganAt.milliseconds >= pause.wholeMilliseconds
    }

    package mutating func began(_ now: MonotonicTime) {
        precondition(isDue(now), "a round begins only when due, one at a time")
        isInFlight = true
        beganAt = now
        if changedAt == nil { changedAt = now }
    }

    /// - Parameters:
    ///   - callCount: The API calls that the round took; may be 0.
    ///   - isChanged: Whether the result differs from the previous one.
    ///   - randomFraction: A random number in `0..<1`, for jitter.
    package mutating func succeeded(
        _ now: MonotonicTime, callCount: Int, isChanged: Bool, randomFraction: Double
    ) {
        isInFlight = false
        failureCount = 0
        if isChanged { changedAt = now }
        lastCallCount = max(1, callCount)
        charge(lastCallCount, now)
        let pause: Duration
        switch cost {
        case .free: pause = .zero
        case .packets: pause = DiscoveryLimits.packetsPause
        case .apiQuota:
            let unchangedMilliseconds = now.milliseconds - (changedAt ?? now).milliseconds
            let isSettled = unchangedMilliseconds >= DiscoveryLimits.settlingTime.wholeMilliseconds
            let base = isSettled ? DiscoveryLimits.settledPause : DiscoveryLimits.unsettledPause
            pause = base * lastCallCount * (1 + DiscoveryLimits.jitter * randomFraction)
        }
        scheduleNextRound(pause, now)
    }

    /// - Parameters:
    ///   - callCount: The API calls that the round took; `nil` assumes as many as the last round.
    ///   - retryAfter: The delay that the source requested.
    package mutating func failed(
        _ now: MonotonicTime, callCount: Int? = nil, retryAfter: Duration?, randomFraction: Double
    ) {
        isInFlight = false
        failureCount += 1
        charge(callCount ?? lastCallCount, now)
        lastCallCount = max(lastCallCount, callCount ?? 1)
        let retries = max(1, failureCount - DiscoveryLimits.quickTries)
        let pause = DiscoveryLimits.backoff.fullJitter(
            afterRetries: retries, randomFraction: randomFraction)
        scheduleNextRound(max(pause, retryAfter ?? .zero), now)
    }

    private mutating func charge(_ count: Int, _ now: MonotonicTime) {
        guard cost == .apiQuota else { return }
        calls += Array(repeating: now, count: min(count, DiscoveryLimits.callsPerMinuteMax))
        calls.removeFirst(max(0, calls.count - DiscoveryLimits.callsPerMinuteMax))
    }

    /// Schedules the next round after `pause`, or later if it would exceed the calls allowed per
    /// minute.
    private mutating func scheduleNextRound(_ pause: Duration, _ now: MonotonicTime) {
        var at = now.milliseconds + pause.wholeMilliseconds
        let priorCallsMax =
            DiscoveryLimits.callsPerMinuteMax
            - min(
                lastCallCount, DiscoveryLimits.callsPerMinuteMax)
        if cost == .apiQuota, calls.count > priorCallsMax {
            let blocking = calls[calls.count - priorCallsMax - 1]
            at = max(at, blocking.milliseconds + 60_000)
        }
        nextAt = MonotonicTime(milliseconds: at)
    }
}
