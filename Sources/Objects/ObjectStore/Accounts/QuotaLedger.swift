import Core

/// One gateway's estimate of an account's stored bytes, by which `QuotaMeter` enforces its quota.
/// It combines the last measurement over all ranges with the writes that this gateway has admitted
/// and that the measurement may not include. Does no I/O.
struct QuotaLedger {
    enum Verdict {
        case fits, exceeds
        /// The result depends on writes in flight, so measure again.
        case undecided
    }

    /// The ledger's state just before a measurement starts. Writes settled by then are included in
    /// the measurement.
    struct Checkpoint {
        fileprivate let settledBytes: Int
        fileprivate let time: MonotonicTime
    }

    /// A measurement is reused for this long, provided that it leaves `reuseFreeBytesMin` of the
    /// quota free, which is more than one client can commit in that time.
    static let reuseMilliseconds: UInt64 = 1_000
    static let reuseFreeBytesMin = 16 << 30

    /// Running totals. Their difference is the size of the writes in flight.
    private var admittedBytes = 0
    private var settledBytes = 0
    private var measurement: (bytes: Int, checkpoint: Checkpoint)?

    func checkpoint(at now: MonotonicTime) -> Checkpoint {
        Checkpoint(settledBytes: settledBytes, time: now)
    }

    /// Stores a measurement of the account's stored bytes, with the checkpoint taken before it
    /// began.
    mutating func record(_ bytes: Int, since checkpoint: Checkpoint) {
        measurement = (bytes, checkpoint)
    }

    mutating func admit(_ bytes: Int) { admittedBytes += bytes }

    /// Records that an admitted write has been committed or has failed.
    mutating func settle(_ bytes: Int) { settledBytes += bytes }

    func fitsWithoutMeasuring(_ bytes: Int, quota: Int, at now: MonotonicTime) -> Bool {
        guard let time = measurement?.checkpoint.time else { return false }
        return now.milliseconds < time.milliseconds + Self.reuseMilliseconds
            && verdict(on: bytes + Self.reuseFreeBytesMin, quota: quota) == .fits
    }

    func verdict(on bytes: Int, quota: Int) -> Verdict {
        guard let (stored, checkpoint) = measurement else { return .undecided }
        if stored + bytes > quota { return .exceeds }
        return stored + bytes + admittedBytes - checkpoint.settledBytes <= quota
            ? .fits : .undecided
    }
}
