/// Estimates how far a node's wall clock is ahead of the leader's, from its heartbeats. Pure.
///
/// A sample is the skew minus the heartbeat's delay, so the highest recent sample is the best one.
package struct ClockSkew: Equatable, Sendable {
    static let samplesMax = 5
    /// Heartbeats that arrive together, as after a pause of the leader, count as one sample.
    static let spacingMilliseconds: UInt64 = 500
    /// A clock counts as behind by more than ``delayMilliseconds`` only after so many samples.
    static let samplesMin = 3
    static let delayMilliseconds: Int64 = 250

    private var samples: [Int64] = []
    private var sampledAt: UInt64 = 0

    package init() {}

    /// - Parameter offset: The heartbeat's time minus the leader's on arrival, in milliseconds.
    package mutating func add(_ offset: Int64, now: UInt64) {
        if let last = samples.last, now < sampledAt + Self.spacingMilliseconds {
            samples[samples.count - 1] = max(last, offset)
            return
        }
        samples = samples.suffix(Self.samplesMax - 1) + [offset]
        sampledAt = now
    }

    /// Positive: ahead. `nil` while a delay cannot be told from a clock that is behind.
    package var milliseconds: Int64? {
        guard let best = samples.max() else { return nil }
        return samples.count >= Self.samplesMin || best >= -Self.delayMilliseconds ? best : nil
    }
}
