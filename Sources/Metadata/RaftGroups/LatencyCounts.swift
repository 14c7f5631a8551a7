/// A latency histogram whose buckets are powers of two, in microseconds.
package struct LatencyCounts: Hashable, Sendable {
    /// `counts[i]` counts durations of at least 2^(i-1) and less than 2^i microseconds. The last
    /// bucket also counts all longer ones.
    package private(set) var counts = [UInt64](repeating: 0, count: 26)
    package private(set) var count: UInt64 = 0
    package private(set) var totalMicroseconds: UInt64 = 0

    package init() {}

    package mutating func add(microseconds: UInt64) {
        let slot = UInt64.bitWidth - microseconds.leadingZeroBitCount
        counts[min(slot, counts.count - 1)] += 1
        count += 1
        totalMicroseconds &+= microseconds
    }

    /// The upper bound, in microseconds, of the bucket that holds the given quantile (0 to 1); 0 if
    /// the histogram is empty.
    package func quantile(_ share: Double) -> UInt64 {
        let wanted = Double(count) * share
        var seen: UInt64 = 0
        for (slot, count) in counts.enumerated() where count > 0 {
            seen += count
            if Double(seen) >= wanted { return 1 << UInt64(slot) }
        }
        return 0
    }
}
