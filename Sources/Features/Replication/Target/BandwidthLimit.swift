import Core

/// Gives the pieces of all streams to one target their turns, in the order of arrival. Pure.
struct BandwidthLimit {
    /// Unused time that may be caught up on, so that late timers do not lower the rate.
    private static let burstMilliseconds = 100.0

    /// 0: unlimited.
    let bytesPerSecond: Int
    private var firstUse: ContinuousClock.Instant?
    /// In milliseconds since the first use.
    private var limiter = RateLimiter()

    init(bytesPerSecond: Int) { self.bytesPerSecond = bytesPerSecond }

    /// Small enough that a small object does not wait long behind the streams of large ones.
    var pieceBytes: Int { bytesPerSecond == 0 ? .max : min(max(bytesPerSecond / 64, 1), 256 << 10) }

    /// - Returns: How long to wait before sending the bytes.
    mutating func reserve(_ bytes: Int, at now: ContinuousClock.Instant) -> Duration {
        guard bytesPerSecond > 0 else { return .zero }
        let time = (now - (firstUse ?? now)) / .milliseconds(1)
        firstUse = firstUse ?? now
        let cost = Double(bytes) * 1000 / Double(bytesPerSecond)
        defer { limiter.reserve(cost, at: time, burst: Self.burstMilliseconds) }
        return .microseconds(Int64((limiter.delay(at: time) * 1000).rounded()))
    }
}
