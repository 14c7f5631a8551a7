import Core

/// One gateway's replica of a cluster-wide token bucket. Pure.
///
/// Every replica refills at the whole rate, and is charged with what all gateways consume. Reports
/// arrive late, so a replica can go into debt. Replicas also differ a little, which would starve
/// the gateway with the emptiest one: so each may always use half of an equal share.
struct SharedRate {
    let perSecond: Int
    /// The token bucket. Its `freeAt` is when the bucket is full again, in monotonic milliseconds.
    private var limiter = RateLimiter()
    /// When this gateway's guaranteed share allows more.
    private var guaranteedAt = 0.0

    init(perSecond: Int) {
        precondition(perSecond > 0)
        self.perSecond = perSecond
    }

    /// Milliseconds until the bucket holds `amount`.
    func backlog(for amount: Int, at time: MonotonicTime) -> Double {
        let debt = limiter.delay(at: Double(time.milliseconds))
        return max(0, debt + cost(amount) - ThrottleLimits.burstMilliseconds)
    }

    /// Milliseconds until this gateway may use `amount`.
    func delay(for amount: Int, at time: MonotonicTime) -> Double {
        min(backlog(for: amount, at: time), max(0, guaranteedAt - Double(time.milliseconds)))
    }

    /// - Returns: The milliseconds to wait before using it.
    @discardableResult
    mutating func take(_ amount: Int, gateways: Int, at time: MonotonicTime) -> Double {
        let now = Double(time.milliseconds)
        let delay = delay(for: amount, at: time)
        guaranteedAt = now + delay + cost(amount) * Double(2 * gateways)
        charge(amount, since: now)
        return delay
    }

    /// Charges what another gateway has used since its last report.
    mutating func chargeRemote(_ amount: Int, at time: MonotonicTime) {
        charge(amount, since: Double(time.milliseconds) - Double(ThrottleLimits.reportMilliseconds))
    }

    private mutating func charge(_ amount: Int, since start: Double) {
        limiter.reserve(cost(amount), at: start)
        limiter.freeAt = min(limiter.freeAt, start + ThrottleLimits.debtMillisecondsMax)
    }

    private func cost(_ amount: Int) -> Double { Double(amount) * 1_000 / Double(perSecond) }
}
