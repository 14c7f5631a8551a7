import Synchronization

/// Decides how long the body of a refused request is read and discarded.
final class DrainProgress: Sendable {
    private let bytes = Atomic<Int>(0)
    private let intervals = Atomic<Int>(0)

    func add(_ count: Int) { bytes.add(count, ordering: .relaxed) }

    /// Call this every ``HTTPLimits/drainMilliseconds``.
    ///
    /// - Returns: Whether to continue for another interval.
    func endInterval() -> Bool {
        bytes.exchange(0, ordering: .relaxed) >= HTTPLimits.drainIntervalBytesMin
            && intervals.add(1, ordering: .relaxed).newValue < HTTPLimits.drainIntervalsMax
    }
}
