/// Detects that a leader's log is much slower than its followers'. Pure.
///
/// A leader applies only what its own disk has, so every write would wait for that disk. It is
/// compared with a majority of the others, so equally slow disks move no leadership.
struct SlowLog {
    /// So many of the last ten ticks must have found it behind.
    static let lateTicksMax: Int = 5
    /// How long `status` mentions it.
    static let noteMilliseconds: UInt64 = 30_000
    /// How long leaderships are not balanced after a slow write.
    static let balancingPauseMilliseconds: UInt64 = 5_000

    private var history: UInt16 = 0

    /// - Parameter isBehind: The disk lags, and lacks an entry that was committed a whole tick ago.
    /// - Returns: Whether to transfer leadership.
    mutating func tick(isBehind: Bool) -> Bool {
        history = (history << 1 | (isBehind ? 1 : 0)) & 0x3FF
        return isBehind && history.nonzeroBitCount >= Self.lateTicksMax
    }
}
