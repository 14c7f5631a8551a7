#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#elseif canImport(Darwin)
    import Darwin
#endif

/// Milliseconds since 1970, UTC, for times that operators and S3 clients see. It may jump, so no
/// safety property depends on it.
package struct WallTime: Hashable, Sendable, Comparable {
    package let milliseconds: Int64
    package init(milliseconds: Int64) { self.milliseconds = milliseconds }
    package static func < (left: Self, right: Self) -> Bool {
        left.milliseconds < right.milliseconds
    }
}

/// Milliseconds that never decrease, and keep counting while the machine is suspended or the
/// process is stopped. Used for leases and timeouts.
package struct MonotonicTime: Hashable, Sendable, Comparable {
    package let milliseconds: UInt64
    package init(milliseconds: UInt64) { self.milliseconds = milliseconds }
    package static func < (left: Self, right: Self) -> Bool {
        left.milliseconds < right.milliseconds
    }
}

/// The source of time and timers, which tests and simulations replace.
package protocol Clocks: Sendable {
    var wall: WallTime { get }
    var monotonic: MonotonicTime { get }
    /// Waits at least `duration`, by the monotonic clock.
    ///
    /// - Throws: `CancellationError`, at once, if the task is cancelled.
    func sleep(for duration: Duration) async throws
    /// Waits for the next round of a periodic task: at most `period`, and perhaps much less, so
    /// that such tasks wake together. Not for back-off. No two rounds fall into one period.
    ///
    /// - Throws: `CancellationError`, at once, if the task is cancelled.
    func tick(every period: Duration) async throws
}

extension Clocks {
    package func sleep(for duration: Duration) async throws {
        try await Task.sleep(for: duration)
    }

    package func tick(every period: Duration) async throws { try await sleep(for: period) }
}

/// The machine's clocks. Monotonic time is `CLOCK_BOOTTIME` on Linux, which counts suspended time
/// too: a leader's lease must not outlive a suspend.
package struct SystemClocks: Clocks {
    package init() {}

    package var wall: WallTime { WallTime(milliseconds: Int64(Self.read(CLOCK_REALTIME))) }

    package var monotonic: MonotonicTime {
        #if os(Linux)
            MonotonicTime(milliseconds: Self.read(CLOCK_BOOTTIME))
        #else
            MonotonicTime(milliseconds: Self.read(CLOCK_MONOTONIC))
        #endif
    }

    package func tick(every period: Duration) async throws {
        try await SharedTicks.process.wait(period: period)
    }

    private static func read(_ clock: clockid_t) -> UInt64 {
        var time = timespec()
        let result = clock_gettime(clock, &time)
        precondition(result == 0, "clock_gettime fails only for a clock that is not there")
        return UInt64(time.tv_sec) * 1000 + UInt64(time.tv_nsec) / 1_000_000
    }
}

extension Duration {
    /// Saturates at about 285 years.
    package var wholeNanoseconds: Int64 {
        min(components.seconds, 9_000_000_000) * 1_000_000_000 + components.attoseconds
            / 1_000_000_000
    }

    /// Rounded down; 0 for a negative duration.
    package var wholeMilliseconds: UInt64 {
        let (seconds, attoseconds) = components
        return UInt64(max(0, seconds)) * 1000 + UInt64(max(0, attoseconds) / 1_000_000_000_000_000)
    }
}
