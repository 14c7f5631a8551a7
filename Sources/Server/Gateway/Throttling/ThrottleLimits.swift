import HTTPServer
import NIOCore

/// The bounds of account throttling.
enum ThrottleLimits {
    /// An idle account saves up its allowance for so long.
    static let burstMilliseconds = 1_000.0
    /// Consumption beyond the rate is paid back for at most so long.
    static let debtMillisecondsMax = 60_000.0
    /// New transfers are refused while bytes would have to wait longer.
    static let backlogMillisecondsMax = 10_000.0
    /// The interval of a gateway's reports to the others, while it has something to report.
    static let reportMilliseconds = 100
    static let reportTimeout = TimeAmount.seconds(5)
    static let accountsPerReportMax = 500
    /// An account may use one in this many of a gateway's request slots, and the same share of its
    /// memory. Its transfers may use half of those slots.
    static let gatewayShare = 4
    /// Bandwidth for each large transfer that an account may run on a gateway.
    static let streamBytesPerSecond = 64 << 10
    /// How long a transfer waits for its turn: many clients time out after a minute.
    static let queueTimeout = Duration.seconds(30)
    static let copyQueueTimeout = Duration.seconds(12)

    static func check() {
        precondition(
            copyQueueTimeout < GatewayLimits.keepAliveInterval,
            "a queued copy must time out before the first keep-alive sends status 200")
        let pause = HTTPLimits.bufferedBodyBytesMax / HTTPLimits.pacedBytesPerSecondMin
        precondition(
            .seconds(Int64(pause)) < HTTPLimits.idleTimeout,
            "the longest pause of a throttled upload must be below the idle timeout")
        precondition(HTTPLimits.pacedBytesPerSecondMin < streamBytesPerSecond)
        precondition(backlogMillisecondsMax < debtMillisecondsMax)
    }
}
