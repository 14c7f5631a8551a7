/// Limits of every group, whatever its configuration.
package enum RaftLimits {
    /// The bytes charged for an entry in addition to its payload.
    package static let entryOverheadBytes = 32
    package static let commandBytesMax = 1 << 20
    /// The most voters and learners in one group. It is small because progress is searched
    /// linearly.
    package static let membersMax = 31
    /// The most writes that may be with the caller and not yet durable.
    package static let pendingWritesMax = 1024
    /// Election timeouts after which a pending write means that the disk has stalled. A leader then
    /// steps down if a majority can continue without it.
    package static let stallTimeoutsMax: UInt64 = 5
    /// Election timeouts that slow writes may add to an election or to ``stallTimeoutsMax``.
    static let slowTimeoutsMax: UInt64 = 10
    /// Election timeouts that a leader's own lag may add to its wait for a majority's replies. A
    /// leader that needs longer cannot serve anyway, and another node may have more CPU time.
    static let timerLagTimeoutsMax: UInt64 = 2
    /// A leader's disk lags if a write takes this many times as long as the followers needed to
    /// commit it. The margin is wide because identical disks vary too: a write may wait for the
    /// previous sync, and for a new log segment.
    static let lagFactor: UInt64 = 5

    /// Traps if the limits are inconsistent. Run once at start-up and once in a test.
    package static func check() {
        precondition(commandBytesMax > entryOverheadBytes)
        precondition(membersMax >= 3)
        precondition(pendingWritesMax > 1)
    }
}
