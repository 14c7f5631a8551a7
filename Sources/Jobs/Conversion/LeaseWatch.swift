import Core
import Messages

/// Decides when a gateway may take the conversion lease. It uses only its own monotonic clock: the
/// lease has expired once its count of renewals has stayed the same for a whole term. Pure.
struct LeaseWatch {
    static let termMilliseconds: UInt64 = 15_000

    private var seen: (renewals: UInt64, since: MonotonicTime)?

    mutating func isAvailable(
        _ control: ProtoConversionControl, to gateway: NodeID, at now: MonotonicTime
    ) -> Bool {
        guard let holder = NodeID(bytes: control.holder), holder != gateway else { return true }
        guard let seen, seen.renewals == control.renewals else {
            self.seen = (control.renewals, now)
            return false
        }
        return now.milliseconds >= seen.since.milliseconds + Self.termMilliseconds
    }
}
