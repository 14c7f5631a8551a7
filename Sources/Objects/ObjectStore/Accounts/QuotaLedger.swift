import Core

/// What one gateway knows of an account's stored bytes: a measurement over all ranges, and the
/// writes that it has admitted and that the measurement may lack. Pure.
struct QuotaLedger {
    enum Verdict {
        case fits, exceeds
        /// It depends on writes in flight: measure again.
        case undecided
    }

    /// Taken before the ranges are asked.
    struct Mark {
        fileprivate let settledBytes: Int
        fileprivate let time: MonotonicTime
    }

    /// A measurement is reused for this long, while it leaves more free space than one client can
    /// commit in that time.
    static let reuseMilliseconds: UInt64 = 1_000
    static let reuseFreeBytesMin = 16 << 30

    private var admittedBytes = 0
    private var settledBytes = 0
    private var measurement: (bytes: Int, mark: Mark)?

    func mark(at now: MonotonicTime) -> Mark { Mark(settledBytes: settledBytes, time: now) }

    mutating func record(_ bytes: Int, since mark: Mark) { measurement = (bytes, mark) }

    mutating func admit(_ bytes: Int) { admittedBytes += bytes }

    /// An admitted write has been committed, or has failed.
    mutating func settle(_ bytes: Int) { settledBytes += bytes }

    func fitsWithoutMeasuring(_ bytes: Int, quota: Int, at now: MonotonicTime) -> Bool {
        guard let time = measurement?.mark.time else { return false }
        return now.milliseconds < time.milliseconds + Self.reuseMilliseconds
            && verdict(on: bytes + Self.reuseFreeBytesMin, quota: quota) == .fits
    }

    func verdict(on bytes: Int, quota: Int) -> Verdict {
        guard let (stored, mark) = measurement else { return .undecided }
        if stored + bytes > quota { return .exceeds }
        return stored + bytes + admittedBytes - mark.settledBytes <= quota ? .fits : .undecided
    }
}
