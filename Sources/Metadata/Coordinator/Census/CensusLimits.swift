import Core
import NIOCore

/// Limits and pauses of the census, the periodic check that every referenced chunk is on its
/// replica nodes. Times without a unit are milliseconds.
enum CensusLimits {
    /// The most chunks that one `chunk.probe` request may list.
    static var chunksPerPage: Int { ProcessOverrides.limit(1_000, tight: 3) }
    static let probeDeadline = TimeAmount.seconds(5)
    /// For a node without recent heartbeats. It is still probed, since it may just have returned.
    static let probeDeadlineWhenDown = TimeAmount.seconds(1)
    /// How long probes of a node that sends heartbeats are retried. It may be overloaded, or
    /// reopening its store because the probe made it detect a damaged file.
    static let probeRetryMilliseconds: UInt64 = 10_000
    /// A node that stores at least `bytes` gets `factor` times the probe deadline and retry time:
    /// on a hard disk whose index is not cached, each chunk costs a seek.
    static let largeNode: (bytes: UInt64, factor: Int64) = (100 << 30, 6)
    static let probePause = Duration.milliseconds(200)
    /// How long a node that did not respond is skipped.
    static let unresponsiveSkipMilliseconds: UInt64 = 60_000
    /// How often a chunk is rechecked while its partition keeps changing. Also limits the attempts
    /// at each query and proposal.
    static let confirmationsMax = 4
    /// For this long after a write, a copy that it queued for repair is not reported as missing.
    static let recentWriteMilliseconds: Int64 = 30_000

    /// The interval between checkpoints of a long census or catalogue comparison, which bounds the
    /// work that a restart repeats.
    static var checkpointMilliseconds: UInt64 { ProcessOverrides.limit(5_000, tight: 20) }

    static let tick = Duration.milliseconds(500)
    static let refreshPause = Duration.seconds(2)
    /// The delay before a census that found problems is repeated.
    static let repeatBackoff = Backoff(from: .seconds(10), to: .seconds(600))
    /// The delay before an interrupted census is retried.
    static let retryBackoff = Backoff(from: .seconds(1), to: .seconds(16))
}
