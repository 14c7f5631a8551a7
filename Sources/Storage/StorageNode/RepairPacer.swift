import Core

/// Schedules a node's repair traffic within a byte rate, which drops under client load. It does no
/// I/O: ``RepairBudget`` passes in the time, as seconds of the monotonic clock.
///
/// Each chunk reserves the next free interval, whose length is its size divided by the allowed
/// rate. *Last copies*, chunks that one more failure would make unreadable, have a schedule of
/// their own, so they wait only for each other. Their time is also deducted from the schedule of
/// the rest.
struct RepairPacer {
    enum Class: Sendable { case lastCopy, other }

    /// The interval in which one chunk is transferred.
    struct Reservation: Sendable, Equatable {
        let kind: Class
        let start: Double
        let end: Double

        /// When this fraction of the chunk may have been transferred.
        func due(_ fraction: Double) -> Double { start + (end - start) * min(1, fraction) }
    }

    /// Unused time that may be caught up on, so that late timers do not lower the rate.
    static let burstSeconds = 0.1
    /// Client load is the share of the last ten ticks in which a client request arrived.
    static let tickSeconds = 0.1
    private static let tickCount = 10
    /// The share of the rate that remains under constant client load.
    static let busyShare: [Class: Double] = [.lastCopy: 1 / 2, .other: 1 / 8]
    /// Charged per chunk under constant client load: small chunks cost CPU and seeks, not bytes.
    static let busySecondsPerChunk = 0.002

    let bytesPerSecond: Int
    private var all = RateLimiter()
    private var lastCopies = RateLimiter()
    private var lastTick = 0
    /// Bit `n`: a client request arrived `n` ticks before ``lastTick``.
    private var ticks: UInt64 = 0

    init(bytesPerSecond: Int) { self.bytesPerSecond = max(1, bytesPerSecond) }

    static func tick(_ now: Double) -> Int { Int(now / tickSeconds) }

    mutating func noteClient(now: Double) {
        let tick = max(lastTick, Self.tick(now))
        ticks = ticks << (tick - lastTick) | 1
        lastTick = tick
    }

    /// From 0 (no client request in the last second) to 1.
    func load(now: Double) -> Double {
        let recent = ticks << max(0, Self.tick(now) - lastTick) & (1 << Self.tickCount - 1)
        return Double(recent.nonzeroBitCount) / Double(Self.tickCount)
    }

    func allowedRate(_ kind: Class, now: Double) -> Double {
        Double(bytesPerSecond) * (1 - load(now: now) * (1 - Self.busyShare[kind, default: 1]))
    }

    /// - Parameter limit: Seconds until the peer times out. The interval ends by then, and the
    ///   excess is not charged: a debt that no transfer waits for would grow without bound.
    mutating func reserve(
        _ bytes: Int, _ kind: Class, now: Double, within limit: Double = .infinity
    ) -> Reservation {
        let overhead = kind == .other ? load(now: now) * Self.busySecondsPerChunk : 0
        let seconds = Double(bytes) / allowedRate(kind, now: now) + overhead
        let limiter = kind == .lastCopy ? lastCopies : all
        let start = min(limiter.nextStart(at: now, burst: Self.burstSeconds), now + limit)
        let end = min(start + seconds, now + limit)
        all.reserve(end - start, at: now, burst: Self.burstSeconds)
        if kind == .lastCopy { lastCopies.freeAt = max(lastCopies.freeAt, end) }
        return Reservation(kind: kind, start: start, end: end)
    }

    /// Frees the part of a reservation that lies in the future, after its transfer was abandoned.
    mutating func release(_ reservation: Reservation, now: Double) {
        let unused = max(0, reservation.end - max(now, reservation.start))
        all.freeAt -= unused
        if reservation.kind == .lastCopy { lastCopies.freeAt -= unused }
    }
}
