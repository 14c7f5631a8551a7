import Core

/// `GarbageWorker`'s position in one range's garbage queue, and its record of which rows have been
/// queued for the whole grace period.
///
/// A row's own timestamp is unreliable: it comes from the gateway that deleted the object, whose
/// clock may be behind, and this node's clock may be ahead. So the grace period runs from when this
/// node first saw the row, by the monotonic clock. Followers sample the queue too, so that a new
/// leader can continue without waiting again. A restart loses the samples, which delays the first
/// rows, at most until the range's sweep fence (a replicated time that trails two nodes' clocks) is
/// a grace period past their timestamps.
struct GarbageCursor {
    /// How often the end of the queue is sampled per grace period. Sampling delays a row by up to
    /// about a quarter of that period.
    private static let samplesPerGrace: Int64 = 4

    /// The last row processed; 0 once the end of the queue was reached.
    var after: UInt64 = 0
    /// The last row that is known to have been queued for the grace period.
    private var lastAgedRow: UInt64 = 0
    /// Samples of the queue's newest row from within the last grace period, oldest first.
    private var samples: [(row: UInt64, time: MonotonicTime)] = []

    /// - Parameter grace: The grace period in milliseconds.
    func isSampleDue(at time: MonotonicTime, grace: Int64) -> Bool {
        guard let last = samples.last else { return true }
        return time.milliseconds - last.time.milliseconds >= grace / Self.samplesPerGrace
    }

    /// Records a sample of the queue's end.
    ///
    /// - Parameters:
    ///   - row: The newest row. Row numbers ascend and are never reused.
    ///   - time: Must not be earlier than the read of the queue.
    mutating func recordSample(_ row: UInt64, at time: MonotonicTime) {
        samples.append((row, time))
    }

    /// The last row that was already queued a grace period before `time`; 0 if none is known.
    mutating func lastAgedRow(at time: MonotonicTime, grace: Int64) -> UInt64 {
        while let sample = samples.first, time.milliseconds - sample.time.milliseconds >= grace {
            lastAgedRow = max(lastAgedRow, sample.row)
            samples.removeFirst()
        }
        return lastAgedRow
    }
}
