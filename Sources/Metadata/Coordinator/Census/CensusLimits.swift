import Core
import NIOCore

/// Bounds and pauses of the census. Times without a unit are milliseconds.
enum CensusLimits {
    /// What one `chunk.probe` takes.
    static var chunksPerPage: Int { ProcessDoors.limit(1_000, tight: 3) }
    static let probeDeadline = TimeAmount.seconds(5)
    /// For a node without heartbeats, which may just have returned.
    static let probeDeadlineWhenDown = TimeAmount.seconds(1)
    /// A node with heartbeats is asked again for this long: it may be overloaded, or reopening its
    /// store because the probe made it detect damage.
    static let probeRetries: UInt64 = 10_000
    /// Multiplies both for a node with so many bytes: on a hard disk whose index is not cached,
    /// each chunk is a seek.
    static let largeNode: (bytes: UInt64, factor: Int64) = (100 << 30, 6)
    static let probePause = Duration.milliseconds(200)
    /// A node that did not respond is left out for this long.
    static let unresponsive: UInt64 = 60_000
    /// Checks of a chunk whose partition changes during each.
    static let confirmationsMax = 4
    /// A copy that its write has queued for repair is no finding for this long.
    static let inFlight: Int64 = 30_000

    /// How much of a long census or comparison a restart repeats.
    static var checkpoint: UInt64 { ProcessDoors.limit(5_000, tight: 20) }

    static let tick = Duration.milliseconds(500)
    static let refreshPause = Duration.seconds(2)
    /// Before a census with findings is repeated; doubles each time.
    static let repeatBackoff = Backoff(from: .seconds(10), to: .seconds(600))
    /// After a census that could not be completed; doubles each time.
    static let retryBackoff = Backoff(from: .seconds(1), to: .seconds(16))
}
