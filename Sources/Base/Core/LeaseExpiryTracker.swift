/// Decides when a gateway may take a job's lease. It uses only its own monotonic clock: the
/// lease has expired once its count of renewals has stayed the same for a whole term. Pure.
package struct LeaseExpiryTracker: Sendable {
    private let termMilliseconds: UInt64
    private var seen: (renewals: UInt64, since: MonotonicTime)?

    package init(termMilliseconds: UInt64 = 15_000) { self.termMilliseconds = termMilliseconds }

    package mutating func isAvailable(
        owner: NodeID?, renewals: UInt64, to gateway: NodeID, at now: MonotonicTime
    ) -> Bool {
        guard let owner, owner != gateway else { return true }
        guard let seen, seen.renewals == renewals else {
            self.seen = (renewals, now)
            return false
        }
        return now.milliseconds >= seen.since.milliseconds + termMilliseconds
    }
}
