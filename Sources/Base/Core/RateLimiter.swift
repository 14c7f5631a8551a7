/// Limits a rate by virtual scheduling (GCRA): each piece of work reserves the next free interval,
/// whose length is its cost, the amount divided by the rate. Pure.
///
/// Times, costs and bursts share one unit, which the caller chooses. A *burst* is the unused time
/// that work may catch up on, so that late timers do not lower the rate.
package struct RateLimiter: Sendable, Equatable {
    /// The end of the last reservation. Lowering it forgives debt.
    package var freeAt: Double

    /// - Parameter freeAt: Pass the current time to start without a burst.
    package init(freeAt: Double = 0) { self.freeAt = freeAt }

    /// When the next reservation would start; up to `burst` in the past.
    package func nextStart(at now: Double, burst: Double = 0) -> Double { max(freeAt, now - burst) }

    package mutating func reserve(_ cost: Double, at now: Double, burst: Double = 0) {
        freeAt = nextStart(at: now, burst: burst) + cost
    }

    /// The time until all reservations have ended.
    package func delay(at now: Double) -> Double { max(0, freeAt - now) }
}
