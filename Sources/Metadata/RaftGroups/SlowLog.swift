/// Detects that a leader's log disk is much slower than its followers', so that ``HostLoop`` can
/// transfer leadership.
///
/// A leader applies only entries that are durable on its own disk, so every write would wait for
/// that disk. It is compared with a majority of the others, so equally slow disks cause no
/// transfer.
struct SlowLog {
    /// The disk must have been behind on this many of the last ten ticks of the loop's timer.
    static let lateTicksMax: Int = 5
    /// How long `cluster.status` mentions the slow disk.
    static let statusMessageMilliseconds: UInt64 = 30_000
    /// How long leaderships are not balanced after a slow write.
    static let balancingPauseMilliseconds: UInt64 = 5_000

    /// One bit for each of the last ten ticks, set if the disk was behind.
    private var history: UInt16 = 0

    /// - Parameter isBehind: The disk lags, and lacks an entry that was committed a whole tick ago.
    /// - Returns: Whether to transfer leadership.
    mutating func tick(isBehind: Bool) -> Bool {
        history = (history << 1 | (isBehind ? 1 : 0)) & 0x3FF
        return isBehind && history.nonzeroBitCount >= Self.lateTicksMax
    }
}
