import Core

/// The capacity that a node reports to the cluster. Each change is a catalogue write and may move
/// partitions, so it follows the measured capacity only after a large and lasting difference.
struct AdvertisedCapacity {
    static let tolerancePercent = 5
    /// Free space is counted in whole segments (the files that hold chunks), two of which are in
    /// use. This is two of the smallest size, 16 MiB. Larger ones, about a 256th of the capacity,
    /// fall within ``tolerancePercent``.
    static let toleranceBytesMin = 32 << 20
    static let delayMilliseconds: UInt64 = 3_000

    private(set) var bytes: Int?
    private var differsSince: UInt64?

    mutating func update(measured: Int, now: MonotonicTime) {
        // A capacity derived from free space measures 0 if other files fill the disk and no chunk
        // is stored. The node then reports 1 byte.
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
