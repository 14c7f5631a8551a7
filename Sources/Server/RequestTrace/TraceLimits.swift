import NIOCore

/// The limits of this module.
enum TraceLimits {
    /// Traces that one gateway buffers for or serves.
    static let listenersMax = 8
    /// Of one listener on one gateway, between two polls.
    static let bufferBytesMax = 1 << 20
    /// Of a path, a query or a header, before it is escaped.
    static let textBytesMax = 2_048
    static let headersMax = 64
    static let pollPause = Duration.milliseconds(100)
    static let pollTimeout = TimeAmount.seconds(2)
    static let pollsAtOnce = 8
    /// How long a buffer outlasts its last poll.
    static let lifetimeMilliseconds: UInt64 = 10_000
    /// Between empty lines, which keep proxies from closing an idle trace.
    static let keepAliveMilliseconds: UInt64 = 2_000
}
