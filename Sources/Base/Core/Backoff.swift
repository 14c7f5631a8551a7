/// Exponential backoff: the delays between the attempts of a retry or polling loop. Pure.
///
/// A loop takes its delays from ``next()``. Code that counts its own failures uses
/// ``delay(afterRetries:)``.
package struct Backoff: Sendable, Equatable {
    package let initial: Duration
    /// Limits every delay after the first.
    package let maximum: Duration
    private let factor: Double
    /// The delay that ``next()`` returns.
    package private(set) var current: Duration

    package init(from initial: Duration, to maximum: Duration, factor: Double = 2) {
        precondition(factor > 1, "a backoff grows")
        self.initial = initial
        self.maximum = maximum
        self.factor = factor
        current = initial
    }

    /// Returns the current delay and increases the following one.
    package mutating func next() -> Duration {
        defer { increase() }
        return current
    }

    package mutating func increase() { current = increased(current) }

    package mutating func reset() { current = initial }

    /// ``initial`` for 0 retries or fewer. It does not depend on ``current``.
    package func delay(afterRetries retries: Int) -> Duration {
        var delay = initial
        for _ in 0..<max(0, retries) {
            if exchange(&delay, with: increased(delay)) == delay { break }
        }
        return delay
    }

    /// Like ``delay(afterRetries:)``, scaled by `randomFraction` (0 up to 1), but at least
    /// ``initial``.
    package func fullJitter(afterRetries retries: Int, randomFraction: Double) -> Duration {
        max(initial, delay(afterRetries: retries) * randomFraction)
    }

    /// A random number of whole milliseconds between half of `delay` and all of it.
    package static func equalJitter(
        _ delay: Duration, using random: inout some RandomNumberGenerator
    ) -> Duration {
        let bound = delay.wholeMilliseconds
        return .milliseconds(UInt64.random(in: bound / 2...bound, using: &random))
    }

    private func increased(_ delay: Duration) -> Duration {
        // Multiplying by a `Double` rounds, which could lose a whole millisecond.
        if let whole = Int(exactly: factor) { return min(delay * whole, maximum) }
        return min(delay * factor, maximum)
    }
}
