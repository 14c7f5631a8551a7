/// What all roles must agree on about REPAIR_DELAY (decision 16).
package enum RepairDelay {
    /// The problem that a storage node reports while the cluster waits for it beyond the delay.
    /// Release 0.5.0 sends and matches only this text.
    package static let startingProblem = "it is starting, and is still reading its disk"
    /// From 10 s, when a node counts as down, to one week.
    package static let milliseconds: ClosedRange<Int64> = 10_000...604_800_000
    /// A storage node without contact with the leader accepts chunks for less than this, however
    /// long the delay is. That bounds how long it can act on a delay that was shortened since.
    package static let writeLeaseMillisecondsMax: Int64 = 30_000
}
