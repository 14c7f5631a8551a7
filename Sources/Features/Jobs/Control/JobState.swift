import Core

/// Why a job was stopped before it finished.
struct JobStopped: Error, Equatable, CustomStringConvertible {
    let description: String
}

/// Decides whether a job must stop or wait. Pure.
struct JobState {
    /// Unused time that may be caught up on, so that late timers do not lower the rate.
    static let burstMilliseconds = 100.0

    var stopReason: String?
    /// `nil` unless a client renews the lease.
    var leaseExpiry: MonotonicTime?
    var isPaused = false
    /// `nil`: unlimited. A change forgives the wait that was due at the old rate.
    var bytesPerSecond: Int? {
        didSet { if bytesPerSecond != oldValue { throttledUntil = 0 } }
    }
    /// In milliseconds of the monotonic clock.
    private var throttledUntil = 0.0

    func checkRunning(at now: MonotonicTime) throws(JobStopped) {
        if let stopReason { throw JobStopped(description: stopReason) }
        if let leaseExpiry, now.milliseconds >= leaseExpiry.milliseconds {
            throw JobStopped(description: "its client stopped polling")
        }
    }

    mutating func charge(bytes: Int, at now: MonotonicTime) {
        guard let bytesPerSecond else { return }
        let start = max(throttledUntil, Double(now.milliseconds) - Self.burstMilliseconds)
        throttledUntil = start + Double(bytes) * 1000 / Double(max(1, bytesPerSecond))
    }

    /// Milliseconds until the next unit of work may start; infinite while paused.
    func delay(at now: MonotonicTime) -> Double {
        isPaused ? .infinity : max(0, throttledUntil - Double(now.milliseconds))
    }
}
