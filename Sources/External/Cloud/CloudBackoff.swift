import Core

/// The delay before retrying a cloud API: exponential with full jitter, and never shorter than the
/// cloud's `Retry-After`.
package struct CloudBackoff: Sendable {
    /// Consecutive failures.
    private var failureCount = 0

    package init() {}

    /// - Parameter randomFraction: A random number in `0..<1`.
    package mutating func next(after error: CloudError, randomFraction: Double) -> Duration {
        failureCount += 1
        let delay = CloudLimits.backoff.fullJitter(
            afterRetries: failureCount, randomFraction: randomFraction)
        return max(delay, error.retryAfter ?? .zero)
    }
}
