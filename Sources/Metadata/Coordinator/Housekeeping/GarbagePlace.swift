import Core

/// Where the removal of a range's garbage has got to, and which rows this node has known for long.
///
/// The time that a row bears says little: it is that of the gateway that deleted, and its clock may
/// be behind, or this node's ahead. So the grace period is counted from when this node saw the row,
/// by a clock that nobody sets. All members look, whoever leads: the next leader goes on where the
/// last one was. A process that starts anew knows nothing, and lets its first rows wait a little
/// longer; at most until the sweep's fence has passed them by the grace period.
struct GarbagePlace {
    /// How many looks at the queue's end there are in a grace period: a row goes about a quarter of
    /// one later than it could.
    private static let looksPerGrace: Int64 = 4

    /// The last row looked at; 0 once the end of the queue was reached.
    var after: UInt64 = 0
    private var known: UInt64 = 0
    /// The newest row at some times within the last grace period, ascending.
    private var looks: [(row: UInt64, time: MonotonicTime)] = []

    /// - Parameter grace: In milliseconds, here and below.
    func isLookDue(at time: MonotonicTime, grace: Int64) -> Bool {
        guard let last = looks.last else { return true }
        return time.milliseconds - last.time.milliseconds >= grace / Self.looksPerGrace
    }

    /// - Parameters:
    ///   - row: The newest in the queue; rows are numbered in ascending order, and never anew.
    ///   - time: Not earlier than the queue was looked at.
    mutating func saw(_ row: UInt64, at time: MonotonicTime) { looks.append((row, time)) }

    /// Up to this row, all were in the queue a grace period before `time`.
    mutating func known(at time: MonotonicTime, grace: Int64) -> UInt64 {
        while let look = looks.first, time.milliseconds - look.time.milliseconds >= grace {
            known = max(known, look.row)
            looks.removeFirst()
        }
        return known
    }
}
