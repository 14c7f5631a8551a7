import Core
import NIOCore

/// Limits of the node protocol.
package enum WireLimits {
    /// Bytes of a frame's header.
    static let frameHeaderBytes = 12
    /// Bytes of a message in one frame, at most. Larger things are streamed. The whole state of the
    /// system range must fit. Release 0.1.0 takes 8 MiB, says so in its HELLO, and has no users.
    package static let messageBytesMax = 20 << 20
    /// Bytes a REQUEST frame adds to its message.
    static let requestHeadBytes = 8
    /// Payload of one DATA frame, at most, as sent; a receiver takes any size within its windows.
    /// Whole blocks, so that the pieces of a chunk leave no remainder for a frame of its own.
    static let dataFrameBytesMax = 4 * Limits.sealedBlockBytes
    /// Payload of a frame before the handshake is done, at most.
    static let helloBytesMax = 4 << 10
    /// Text of a failure on the wire, at most.
    static let failureTextBytesMax = 1024
    /// Bytes in flight on one stream before the reader has taken any: a gateway's whole fetch.
    /// Each receiver announces its own in HELLO; release 0.1.0 grants 512 KiB.
    static let streamWindowBytes = 16 * Limits.sealedBlockBytes
    /// Bytes in flight on one connection: as many as 63 readers that have stopped.
    static let connectionWindowBytes = 64 << 20
    /// Calls at once on one connection.
    package static let streamsMax = 1024
    /// Calls on one connection before another takes its place: their numbers have 32 bits.
    static let callsPerConnectionMax = UInt32.max / 2
    /// Messages of calls at once on one connection, at the server.
    static let messageBytesInFlightMax = 64 << 20
    /// Bytes queued on one stream above which its writer waits.
    package static let queuedBytesHigh = 512 << 10
    /// Bytes queued on one stream, at most, by a writer that does not wait: the stream fails.
    static let queuedBytesMax = 32 << 20
    /// One-way messages waiting for one connection; more are dropped and counted.
    package static let oneWayQueuedBytesMax = 4 << 20
    /// Calls waiting for one connection to be made.
    static let pendingCallsMax = 512
    /// Bytes waiting to enter the socket above which new calls fail `overloaded`, and above which
    /// a server reads no more calls.
    static let socketBytesMax = 8 << 20
    /// Bytes handed to the socket in one go, so that other connections of the loop have a turn.
    static let pumpBytesMax = 256 << 10
    /// Payloads up to this size are copied next to their header: one TLS record holds both.
    static let coalesceBytesMax = 16 << 10
    /// Tasks started by `ServerCall.respond` and `run`. For each server, so that the calls to a
    /// hung disk do not exhaust the limit of the other nodes in its process.
    package static let tasksMax = 4096
    /// Host names whose addresses are remembered.
    static let hostNamesMax = 4096
    /// Host names looked up at once, each by a thread of its own.
    static let lookupsMax = 64
    /// Connections that wait for the lookup of one name.
    static let lookupWaitersMax = 1024
    /// How long a connection waits for a lookup before it takes what the name meant last.
    static let lookupPatience = TimeAmount.seconds(1)
    /// Addresses that are called without knowing the peer.
    static let addressesMax = 256
    /// Event loops that get a connection of their own to one coordinator, for catalogue calls.
    static let loopLinksMax = 8
    /// Bytes looked at before the port knows who speaks.
    static let sniffBytesMax = 16 << 10
    /// TLS records that a ClientHello may be cut into.
    static let helloRecordsMax = 64
    /// Connections of nodes that a port takes beside those of its clients, for each disk.
    static let nodeConnectionsMax = 4096
    /// Lines in the log about refused handshakes.
    static let refusalLinesPerSecondMax = 10
    /// Conversations of joining nodes at once; more are closed at once.
    static let enrolmentsMax = 64
    /// Bytes of a message of the joining protocol.
    static let enrolmentBytesMax = 16 << 10
    /// How long such a conversation may take, the catalogue's answer included.
    package static let enrolmentTime = TimeAmount.seconds(10)
    /// Milliseconds that the renewal of a certificate may be late before operators are told.
    static let renewalDelayMax = 3600_000 as Int64
    /// Direct connections: how long a token is valid and a connection may take to be confirmed.
    static let directTokenLifetime = TimeAmount.seconds(5)
    /// One on which no bytes arrive for once or twice this time, although some are due, is closed.
    static let directStall = TimeAmount.seconds(1)
    /// So is one with a transfer that has been due for so many times that.
    static let directChecksMax = 3
    /// Before the next attempt after a failure.
    static let directRetry = TimeAmount.seconds(30)
    /// Bytes that wait for the socket, above which reads go over TLS.
    static let directQueuedBytesMax = 64 << 20
    /// Small enough to stay in the CPU's cache until it is decrypted.
    static let directBufferBytes = 256 << 10
    /// Secrets that may be valid at a time.
    static let secretsMax = 2
    /// Bytes of CLUSTER_SECRET, at least.
    package static let secretBytesMin = 32

    /// Relations between limits. Run once at start-up and once in a test.
    package static func check() {
        precondition(dataFrameBytesMax <= streamWindowBytes, "a window takes a frame")
        precondition(streamWindowBytes <= connectionWindowBytes, "a connection takes a stream")
        precondition(helloBytesMax <= messageBytesMax, "a hello is a small message")
        precondition(queuedBytesHigh <= queuedBytesMax, "a writer waits before it is cut off")
        precondition(pumpBytesMax <= socketBytesMax, "pumping alone never counts as overload")
        precondition(
            lookupPatience < WireSettings().connectTimeout, "a connection outlives its lookup")
        precondition(
            enrolmentsMax <= nodeConnectionsMax, "nodes have room beside those that join")
        precondition(
            renewalDelayMax < ClusterAuthority.lifetime / 2,
            "operators are told before the certificate ends")
        precondition(
            messageBytesMax <= messageBytesInFlightMax, "a connection takes the largest message")
        precondition(
            Int(callsPerConnectionMax) + pendingCallsMax < Int(UInt32.max),
            "calls that waited for a connection have numbers")
        precondition(
            Limits.inlineBytesMax <= messageBytesMax, "an inline object travels in a message")
    }
}
