import Core

/// Pauses after errors: exponential with full jitter, never shorter than what the cloud asks for.
package struct CloudBackoff: Sendable {
    /// In a row.
    private var failureCount = 0

    package init() {}

    /// - Parameter chance: From 0 up to 1.
    package mutating func next(after error: CloudError, chance: Double) -> Duration {
        failureCount += 1
        let delay = CloudLimits.backoff.fullJitter(afterRetries: failureCount, chance: chance)
        return max(delay, error.retryAfter ?? .zero)
    }
}
