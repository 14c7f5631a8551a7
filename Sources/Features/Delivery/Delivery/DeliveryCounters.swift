import Core
import Messages

/// What one gateway has sent to one target since the gateway started.
package struct DeliveryCounters: Hashable, Sendable {
    /// The upper bounds of the latency histogram's buckets, in milliseconds.
    package static let latencyBounds: [Int64] = [
        10, 25, 50, 100, 250, 500, 1_000, 2_500, 10_000, 60_000, 900_000,
    ]

    /// Whether this gateway holds the target's lease.
    package var ownsLease = false
    package var delivered: UInt64 = 0
    package var refused: UInt64 = 0
    /// Attempts that are repeated.
    package var failed: UInt64 = 0
    /// From a change to its delivery, without the records of scans and retries. One count for
    /// each bound and one for the rest; not cumulative.
    package private(set) var latencyCounts = [UInt64](repeating: 0, count: latencyBounds.count + 1)
    package private(set) var latencySumMilliseconds: UInt64 = 0

    package init() {}

    mutating func count(
        _ outcomes: [DeliveryOutcome], of records: [ProtoChangeRecord], at now: WallTime
    ) {
        for (record, outcome) in zip(records, outcomes) {
            switch outcome {
            case .refused: refused += 1
            case .failed: failed += 1
            case .delivered:
                delivered += 1
                guard !record.isScanned, record.firstSequence == 0 else { continue }
                observe(latency: now.milliseconds &- record.timeMs)
            }
        }
    }

    private mutating func observe(latency milliseconds: Int64) {
        let index = Self.latencyBounds.firstIndex { milliseconds <= $0 } ?? Self.latencyBounds.count
        latencyCounts[index] += 1
        latencySumMilliseconds &+= UInt64(max(0, milliseconds))
    }
}
