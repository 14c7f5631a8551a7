import Core
import NIOCore

/// Size, count and time limits of the node protocol.
package enum WireLimits {
    static let frameHeaderBytes = 12
    /// The largest message, which must fit in one frame; larger data is streamed as a body. The
    /// whole state of the system range (the metadata of nodes, buckets and keys) must fit.
    package static let messageBytesMax = 20 << 20
    /// Bytes that a REQUEST frame adds before its message.
    static let requestHeadBytes = 8
    /// The largest DATA payload that is sent; a receiver accepts any size within its windows. It is
    /// a whole number of encrypted blocks, so that a chunk's pieces leave no remainder that needs a
    /// frame of its own.
    static let dataFrameBytesMax = 4 * Limits.encryptedBlockBytes
    /// The largest frame payload accepted before the handshake is complete.
    static let helloBytesMax = 4 << 10
    /// The text in a FAILURE frame is truncated to this length.
    static let failureTextBytesMax = 1024
    /// The flow-control window of a stream, which holds one whole fetch by a gateway. Each receiver
    /// announces its own in HELLO.
    static let streamWindowBytes = 16 * Limits.encryptedBlockBytes
    /// The flow-control window of a connection. It has space for 63 streams whose readers have
    /// stopped.
    static let connectionWindowBytes = 64 << 20
    /// Concurrent calls on one connection.
    package static let streamsMax = 1024
    /// Calls after which a connection is replaced, because stream ids have 32 bits.
    static let callsPerConnectionMax = UInt32.max / 2
    /// The total size of the request messages that a server holds for one connection.
    static let messageBytesInFlightMax = 64 << 20
    /// The high-water mark of a stream's send queue, at which its writer waits.
    package static let queuedBytesHigh = 512 << 10
    /// A stream fails if a writer ignores the high-water mark and queues more than this.
    static let queuedBytesMax = 32 << 20
    /// Bytes of one-way messages queued for one connection. Further ones are dropped and counted.
    package static let oneWayQueuedBytesMax = 4 << 20
    /// Calls that may wait for one connection to be established.
    static let pendingCallsMax = 512
    /// With more bytes than this waiting for the socket, a client fails new calls with `overloaded`
    /// and a server stops reading.
    static let socketBytesMax = 8 << 20
    /// Bytes of DATA written in one flush before yielding to the event loop's other connections.
    static let pumpBytesMax = 256 << 10
    /// Payloads up to this size are copied next to their header, so that they share a TLS record.
    static let coalesceBytesMax = 16 << 10
    /// Concurrent tasks started by `ServerCall.respond` and `run`. The limit is per server, so that
    /// calls to a hung disk do not exhaust it for the other nodes in the process.
    package static let tasksMax = 4096
    /// Host names whose last addresses are cached.
    static let hostNamesMax = 4096
    /// Concurrent DNS lookups, each of which has its own thread.
    static let lookupsMax = 64
    /// Connections that wait for the lookup of one name.
    static let lookupWaitersMax = 1024
    /// How long a connection waits for a DNS lookup before it uses the cached addresses.
    static let lookupTimeout = TimeAmount.seconds(1)
    /// Peers that are dialled by address, not by node id, and whose links are kept.
    static let addressesMax = 256
    /// Event loops that get a connection of their own to one coordinator, for metadata calls.
    static let loopLinksMax = 8
    /// Bytes that `PortSniffer` reads at most to detect a connection's protocol.
    static let sniffBytesMax = 16 << 10
    /// TLS records that a ClientHello may be split into.
    static let helloRecordsMax = 64
    /// Node connections that a port accepts for each disk, in addition to client connections.
    static let nodeConnectionsMax = 4096
    /// Log lines per second about refused handshakes.
    static let refusalLinesPerSecondMax = 10
    /// Concurrent connections from joining nodes that request a certificate (enrolment). Further
    /// ones are closed immediately.
    static let enrolmentsMax = 64
    /// The largest message of the join protocol.
    static let enrolmentBytesMax = 16 << 10
    /// The timeout of one join exchange, including the coordinator's wait for the cluster's
    /// metadata.
    package static let enrolmentTimeout = TimeAmount.seconds(10)
    /// Milliseconds that a certificate's renewal may be overdue before it is reported as a problem.
    static let renewalDelayMax = 3600_000 as Int64
    /// How long the token of a direct connection (one for chunk reads without TLS) is valid, and
    /// how long its confirmation may take.
    static let directTokenLifetime = TimeAmount.seconds(5)
    /// The interval of the stall check. A direct connection is closed if a transfer is due (the
    /// server has confirmed that it is sending it) and no bytes have arrived since the previous
    /// check.
    static let directStallInterval = TimeAmount.seconds(1)
    /// A direct connection is also closed if one transfer has been due for this many intervals.
    static let directChecksMax = 3
    /// The delay before a failed direct connection is attempted again.
    static let directRetryDelay = TimeAmount.seconds(30)
    /// With this many bytes queued on a direct connection, further reads go over TLS.
    static let directQueuedBytesMax = 64 << 20
    /// The receive buffer of a direct connection, small enough to stay in the CPU cache until it is
    /// decrypted.
    static let directBufferBytes = 256 << 10
    /// Cluster secrets that may be valid at once: the old and the new one during a rotation.
    static let secretsMax = 2
    /// The minimum length of `CLUSTER_SECRET`.
    package static let secretBytesMin = 32

    /// Asserts the relations between the limits. Runs once at start-up and once in a test.
    package static func check() {
        precondition(
            dataFrameBytesMax <= streamWindowBytes, "a DATA frame must fit in the stream window")
        precondition(
            streamWindowBytes <= connectionWindowBytes,
            "the stream window must not exceed the connection window")
        precondition(
            helloBytesMax <= messageBytesMax, "the HELLO limit must not exceed the message limit")
        precondition(
            queuedBytesHigh <= queuedBytesMax,
            "the send queue's high-water mark must not exceed its limit")
        precondition(
            pumpBytesMax <= socketBytesMax,
            "one flush must not exceed the socket's overload threshold")
        precondition(
            lookupTimeout < WireSettings().connectTimeout,
            "the DNS lookup timeout must be shorter than the connect timeout")
        precondition(
            enrolmentsMax <= nodeConnectionsMax,
            "the enrolment limit must not exceed the node connection limit")
        precondition(
            renewalDelayMax < ClusterAuthority.lifetime / 2,
            "an overdue renewal must be reported within half the certificate lifetime")
        precondition(
            messageBytesMax <= messageBytesInFlightMax,
            "the largest message must fit in a connection's in-flight limit")
        precondition(
            Int(callsPerConnectionMax) + pendingCallsMax < Int(UInt32.max),
            "the stream ids of all calls, including pending ones, must fit in 32 bits")
        precondition(
            Limits.inlineBytesMax <= messageBytesMax, "an inline object must fit in one message")
    }
}
