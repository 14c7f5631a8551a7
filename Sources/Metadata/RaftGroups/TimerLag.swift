/// Measures how late the ticks of ``HostLoop`` run, as they do on a throttled or overloaded CPU.
/// Replies from other coordinators then wait for the same event loop, so a leader allows them that
/// much more time (decision 77). Times are monotonic milliseconds.
struct TimerLag {
    /// Ten punctual ticks last one election timeout.
    private static let tickCount = 10

    private var delays = [UInt64](repeating: 0, count: Self.tickCount)
    private var oldest = 0

    /// The total delay of the last ten ticks.
    var milliseconds: UInt64 { delays.reduce(0, +) }

    mutating func record(due: UInt64, now: UInt64) {
        delays[oldest] = now - min(due, now)
        oldest = (oldest + 1) % Self.tickCount
    }
}
