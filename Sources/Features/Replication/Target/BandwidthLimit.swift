/// Gives the pieces of all streams to one target their turns, in the order of arrival. Pure.
struct BandwidthLimit {
    /// Unused time that may be caught up on, so that late timers do not lower the rate.
    private static let burst = Duration.milliseconds(100)

    /// 0: unlimited.
    let bytesPerSecond: Int
    private var busyUntil: ContinuousClock.Instant?

    init(bytesPerSecond: Int) { self.bytesPerSecond = bytesPerSecond }

    /// Small enough that a small object does not wait long behind the streams of large ones.
    var pieceBytes: Int { bytesPerSecond == 0 ? .max : min(max(bytesPerSecond / 64, 1), 256 << 10) }

    /// - Returns: How long to wait before sending the bytes.
    mutating func reserve(_ bytes: Int, at now: ContinuousClock.Instant) -> Duration {
        guard bytesPerSecond > 0 else { return .zero }
        let start = max(busyUntil ?? now, now - Self.burst)
        busyUntil = start + .seconds(bytes) / bytesPerSecond
        return max(.zero, start - now)
    }
}
