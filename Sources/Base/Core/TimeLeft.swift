/// Estimates when a job ends, from its speed during the last one to two minutes. Pure.
package struct TimeLeft: Sendable {
    private typealias Sample = (milliseconds: UInt64, left: Double)

    private static let windowMilliseconds: UInt64 = 60_000
    private static let spanMillisecondsMin: UInt64 = 2_000
    private static let secondsMax: Double = 365 * 86_400

    private var samples: (older: Sample, newer: Sample)?

    package init() {}

    /// - Parameter left: The work that remains, in any unit.
    /// - Returns: An ending for a progress line, such as `, about 3 min left`; empty if unknown.
    package mutating func text(
        for left: some BinaryInteger, at now: MonotonicTime = SystemClocks().monotonic
    ) -> String {
        let sample: Sample = (now.milliseconds, Double(left))
        guard var (older, newer) = samples, sample.left <= older.left else {
            samples = (sample, sample)
            return ""
        }
        if sample.milliseconds >= newer.milliseconds + Self.windowMilliseconds {
            (older, newer) = (newer, sample)
            samples = (older, newer)
        }
        guard sample.milliseconds >= older.milliseconds + Self.spanMillisecondsMin else {
            return ""
        }
        return Self.text(
            for: sample.left, after: older.left - sample.left,
            inMilliseconds: Double(sample.milliseconds - older.milliseconds))
    }

    /// The same from the work that was `done` in a known time.
    package static func text(for left: Double, after done: Double, inMilliseconds time: Double)
        -> String
    {
        guard left > 0, done > 0, time > 0 else { return "" }
        let seconds: Double = min((left / done * time / 1000).rounded(.up), secondsMax)
        return ", about \(DurationText.rounded(seconds: Int(seconds))) left"
    }
}
