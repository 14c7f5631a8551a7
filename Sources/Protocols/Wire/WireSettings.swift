import Core
import NIOCore

/// The limits and timeouts of the node protocol that tests may shrink. Production uses the
/// defaults.
package struct WireSettings: Sendable {
    package var streamWindowBytes = WireLimits.streamWindowBytes
    package var connectionWindowBytes = WireLimits.connectionWindowBytes
    package var messageBytesMax = WireLimits.messageBytesMax
    package var streamsMax = WireLimits.streamsMax
    package var callsPerConnectionMax = ProcessOverrides.limit(
        WireLimits.callsPerConnectionMax, tight: 30, name: "callsPerConnectionMax")
    package var queuedBytesHigh = WireLimits.queuedBytesHigh
    package var connectTimeout = TimeAmount.seconds(3)
    /// The time allowed from connecting until the peer's HELLO arrives.
    package var handshakeTimeout = TimeAmount.seconds(5)
    /// A client that has received nothing for this long sends a PING, which also shows the server
    /// that the client is alive.
    package var pingInterval = TimeAmount.seconds(2)
    /// A client closes the connection after receiving nothing for this long. A server waits two
    /// more ping intervals.
    package var unresponsiveTimeout = TimeAmount.seconds(8)
    /// How long a stopping server waits for the client to close a connection that has no calls.
    package var drainedTimeout = TimeAmount.seconds(1)
    /// A connection is closed after this long without calls or messages.
    package var idleTimeout = TimeAmount.minutes(5)
    package var backoffMin = TimeAmount.milliseconds(50)
    package var backoffMax = TimeAmount.seconds(1)
    /// Fault injection for simulations: when it returns `true`, the server rejects the call as
    /// `overloaded`.
    package var isOverloaded: @Sendable () -> Bool = { false }

    package init() {}
}
