import Core
import NIOCore

/// The limits of this module.
package enum HTTPLimits {
    /// How long a stopping gateway keeps serving while it reports that it is not ready. Load
    /// balancers poll about once a second.
    package static let shutdownNoticeTime = Duration.seconds(2)
    /// How often a stopping gateway checks whether all responses have been delivered.
    static let shutdownPollInterval = Duration.milliseconds(20)
    /// How long after start-up ``StartupHold`` may delay requests. Below S3 clients' timeouts.
    static let startupHold = Duration.seconds(20)
    static let startupPollInterval = Duration.milliseconds(20)
    /// A connection that is idle for this long is closed.
    package static let idleTimeout = TimeAmount.seconds(75)
    /// A paced response is sent in pieces of this size.
    package static let pacedPieceBytes = 64 << 10
    /// No transfer is paced below this rate. A connection reads again only when the body that it
    /// has buffered is used up, and counts as idle until then.
    package static let pacedBytesPerSecondMin = 16 << 10
    /// High and low water marks for the request parts queued for a connection's task: reading stops
    /// at the first, and resumes at the second.
    static let queuedPartsHigh: Int = ProcessMemory.current.hasSmallBuffers ? 3 : 10
    static let queuedPartsLow = 2
    /// Requests that a client may send ahead of their responses. The connection ends after those.
    static let pipelinedRequestsMax = 64
    /// The initial capacity of the buffer for a response's head.
    static let usualHeadBytes = 512
    /// The most that is buffered of a body: 10 pieces, and 4 more from the last read, of 64 KiB
    /// each.
    package static let bufferedBodyBytesMax = 14 * (64 << 10)
    /// How much is read and discarded after bytes that are not HTTP, so that the client can read
    /// the response before the connection ends.
    static let drainedBytesMax = 1 << 20
    /// The body of a refused request is discarded in intervals of this length, as long as each
    /// brings enough bytes: at least 8 KiB/s, for at most two minutes.
    static let drainMilliseconds = 2_000
    static let drainIntervalBytesMin = 16 << 10
    static let drainIntervalsMax = 60
    /// A client that neither reads nor sends for twice this time is disconnected.
    package static let stallTimeout = Duration.seconds(60)
    /// The longest body that is sent without waiting for the write to complete. It fits into any
    /// socket's kernel buffer with a margin.
    static let unawaitedBytesMax = 16 << 10
    /// How often connections are checked for stalls.
    package static let stallCheckInterval = Duration.seconds(5)
    /// The HTTP decoder's limit on headers. S3's lower limit is checked later, with S3's own error.
    package static let decoderHeaderBytesMax = 64 << 10
}
