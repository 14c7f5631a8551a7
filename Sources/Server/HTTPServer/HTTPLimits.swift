import Core
import NIOCore

/// The limits of this module.
package enum HTTPLimits {
    /// How long a gateway that stops goes on as before, but for saying that it is not ready: load
    /// balancers look once a second or so.
    package static let noticeTime = Duration.seconds(2)
    /// How often it looks whether its clients have all that they asked for.
    static let stopCheck = Duration.milliseconds(20)
    /// From the start of the service. Below the timeouts of S3 clients.
    static let startupHold = Duration.seconds(20)
    static let startupCheck = Duration.milliseconds(20)
    /// A connection on which nothing happens for so long is closed.
    package static let idleTimeout = TimeAmount.seconds(75)
    /// A paced response is sent in pieces of this size.
    package static let pacedPieceBytes = 64 << 10
    /// No transfer is paced below this rate. A connection reads again only when the body that it
    /// has buffered is used up, and counts as idle until then.
    package static let pacedBytesPerSecondMin = 16 << 10
    /// Parts of requests that wait for a connection's task: reading stops at the first number, and
    /// goes on at the second.
    static let queuedPartsHigh: Int = ProcessMemory.current.hasSmallBuffers ? 3 : 10
    static let queuedPartsLow = 2
    /// Requests that a client may send ahead of their responses. The connection ends after those.
    static let pipelinedRequestsMax = 64
    /// The first capacity of the buffer for a response's head.
    static let usualHeadBytes = 512
    /// What is buffered of a body: 10 pieces, and 4 more from the last read, of 64 KiB each.
    package static let bufferedBodyBytesMax = 14 * (64 << 10)
    /// What is read and dropped behind bytes that are not HTTP, so that the client reads the answer
    /// before the connection ends.
    static let drainedBytesMax = 1 << 20
    /// The body of a refused request is discarded in intervals of this length, while each brings
    /// enough bytes: from 8 KiB/s on, for two minutes at most.
    static let drainMilliseconds = 2_000
    static let drainIntervalBytesMin = 16 << 10
    static let drainIntervalsMax = 60
    /// A client that takes nothing, or sends nothing, for twice as long is given up.
    package static let stallTimeout = Duration.seconds(60)
    /// The longest body that is sent without waiting until the client has taken it: what a kernel
    /// holds of any connection, with room to spare.
    static let unawaitedBytesMax = 16 << 10
    /// How often stalled answers are looked for.
    package static let stallCheck = Duration.seconds(5)
    /// What the HTTP decoder lets in; S3's own limit is checked after it, with S3's own error.
    package static let decoderHeaderBytesMax = 64 << 10
}
