import NIOCore

/// The limits of stall detection. ``StallMonitor`` samples each thread or service of the
/// coordinator once per *round*; one that has work but makes no progress has *stalled*.
package enum StallLimits {
    /// Between two rounds of probes.
    package static let interval = TimeAmount.seconds(1)
    /// Rounds without progress after which a component has stalled.
    package static let rounds = 3
    /// The same for an apply thread, whose checkpoints wait for the disk.
    package static let applyRounds = 4
    /// The same for components that neither commits nor watches (other nodes' long polls of the
    /// system range) wait for.
    package static let backgroundRounds = 6
    /// Rounds without progress after which the node fails its readiness check: requests have timed
    /// out by then.
    package static let unreadyRounds: Int = 11
    /// The delay from a round that finds a stall to the refusal of waiting calls, which gives a
    /// leadership transfer time to complete.
    package static let refusalDelay = TimeAmount.milliseconds(250)
    /// Calls tracked at once. Further calls are not refused early, and end at their deadlines.
    package static let callsMax = 16_384
    /// The pause after every voter has declined a leadership transfer. Each attempt blocks writes
    /// for a second.
    static let transferPauseMilliseconds: UInt64 = 15_000
    /// A stalled node campaigns after this long without a leader.
    static let leaderlessMilliseconds: UInt64 = 5_000
}
