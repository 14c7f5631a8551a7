import Core

/// The bounds of the engine. Times are in milliseconds.
enum DeliveryLimits {
    /// Records in memory. A target's busy consumers share the first number.
    static let targetRecords = 8_192
    static var consumerRecordsMax: Int { ProcessOverrides.limit(1_024, tight: 8) }
    static let consumerRecordsMin = 4
    static var keyRecordsMax: Int { ProcessOverrides.limit(64, tight: 2) }
    static var changePageRecords: Int { ProcessOverrides.limit(256, tight: 3) }
    /// Catalogue calls in flight for one target in one range.
    static let rangeCallsMax = 8
    /// Versions from this size on get at most half of a handler's calls.
    static let largeBytes: UInt64 = 8 << 20

    static let ackDelay: UInt64 = 100
    static let scanPause: UInt64 = 20
    /// Between two polls of a range, on a gateway that delivers from it and on the others.
    static let pollPause: UInt64 = 25
    static let standbyPollPause: UInt64 = 500
    /// Acknowledgements do not end a long poll, so a range with a backlog is listed this often.
    static let relistPause: UInt64 = 4_000
    static let directoryPause: UInt64 = 1_000
    /// Between two checks of an idle replication destination.
    static let watchPause: UInt64 = 30_000

    static let backoffMax: UInt64 = 3_000
    /// Calls with different records that fail in a row before a consumer only probes.
    static let outageCalls = 8
    /// Failures of one record beside successful ones before it is parked.
    static let strikesMax = 12
    /// For how long a consumer fails before the target's health shows it.
    static let failureGrace: UInt64 = 1_000

    static let renewalPause: UInt64 = 1_000
    /// From the start of the last successful renewal.
    static let leaseValidity: UInt64 = 6_000
    static let leaseTerm = leaseValidity + 1_000
    /// For how long other gateways leave a free lease to the preferred one.
    static let standbyDelay: UInt64 = 2_000
    /// Longer than a long poll and `relistPause`, so that no gateway still sees a backlog.
    static let idleRelease: UInt64 = 12_000
    static let handOverDelay: UInt64 = 30_000
    /// A lease holder that delivers nothing for this long lets another gateway try.
    static let stallRelease: UInt64 = 120_000
    /// For the calls in flight before a release, and again for their acknowledgements.
    static let drainGrace: UInt64 = 750

    static func backoff(after failures: Int) -> UInt64 {
        Backoff(from: .milliseconds(50), to: .milliseconds(backoffMax))
            .delay(afterRetries: failures).wholeMilliseconds
    }

    /// Before refused versions are queued again.
    static func retryPause(after retries: Int) -> UInt64 {
        Backoff(from: .seconds(30), to: .seconds(3_600))
            .delay(afterRetries: retries).wholeMilliseconds
    }
}
