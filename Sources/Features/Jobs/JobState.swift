import Core

/// Why a job was stopped before it finished.
package struct JobStopped: Error, Equatable, CustomStringConvertible {
    package let description: String

    package init(description: String) { self.description = description }
}

/// Decides whether a job must stop or wait. Pure.
package struct JobState: Sendable {
    /// Unused time that may be caught up on, so that late timers do not lower the rate.
    static let burstMilliseconds = 100.0

    var stopReason: String?
    /// `nil` unless a client renews the lease.
    var leaseExpiry: MonotonicTime?
    var isPaused = false
    /// `nil`: unlimited. A change forgives the wait that was due at the old rate.
    package var bytesPerSecond: Int? {
        didSet { if bytesPerSecond != oldValue { limiter = RateLimiter() } }
    }
    /// In milliseconds of the monotonic clock.
    private var limiter = RateLimiter()

    package init() {}

    func checkRunning(at now: MonotonicTime) throws(JobStopped) {
        if let stopReason { throw JobStopped(description: stopReason) }
        if let leaseExpiry, now.milliseconds >= leaseExpiry.milliseconds {
            throw JobStopped(description: "its client stopped polling")
        }
    }

    package mutating func charge(bytes: Int, at now: MonotonicTime) {
        guard let bytesPerSecond else { return }
        let cost = Double(bytes) * 1000 / Double(max(1, bytesPerSecond))
        limiter.reserve(cost, at: Double(now.milliseconds), burst: Self.burstMilliseconds)
    }

    /// Milliseconds until the next unit of work may start; infinite while paused.
    package func delay(at now: MonotonicTime) -> Double {
        isPaused ? .infinity : limiter.delay(at: Double(now.milliseconds))
    }
}
