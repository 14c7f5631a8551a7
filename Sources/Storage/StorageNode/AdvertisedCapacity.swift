import Core

/// The capacity that a node reports to the cluster. Each change is a catalogue write and may move
/// partitions, so it follows the measured capacity only after a large and lasting difference.
struct AdvertisedCapacity {
    static let tolerancePercent = 5
    /// Free space is counted in whole segments, two of which are in use.
    static let toleranceBytesMin = 32 << 20
    static let delayMilliseconds: UInt64 = 3_000

    private(set) var bytes: Int?
    private var differsSince: UInt64?

    mutating func update(measured: Int, now: MonotonicTime) {
        // A storage node's capacity is never 0, however full its disk is.
        let measured = max(measured, 1)
        let current = bytes ?? measured
        bytes = current
        let tolerance = max(current / 100 * Self.tolerancePercent, Self.toleranceBytesMin)
        let differs = abs(measured - current) > tolerance
        differsSince = differs ? differsSince ?? now.milliseconds : nil
        if let since = differsSince, now.milliseconds >= since + Self.delayMilliseconds {
            bytes = measured
            differsSince = nil
        }
    }
}
