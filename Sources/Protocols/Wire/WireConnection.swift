import Core
import DequeModule
import Logging
import Messages
import NIOCore

/// One connection of the node protocol, at either end, and the last handler in its pipeline. It
/// multiplexes calls (`WireStream`) with flow control per stream and per connection, as HTTP/2
/// does. Extensions implement the handshake, streams, sending and receiving.
///
/// Calls go one way: the side that dialled is the client. A server may stop reading while the
/// client is not reading its responses, but a client always reads, so the two cannot deadlock.
///
/// `@unchecked Sendable`: all mutable state is confined to `eventLoop`; other threads go through
/// `inbox`.
final class WireConnection: ChannelDuplexHandler, @unchecked Sendable {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    enum State: Equatable {
        case handshaking
        case ready
        /// Calls in flight may finish, but new ones are refused.
        case draining
        case closed
    }

    let eventLoop: any EventLoop
    let inbox: LoopInbox
    let settings: WireSettings
    let side: Side
    var state = State.handshaking
    var context: ChannelHandlerContext?
    private(set) var isInProcess = false

    // Handshake.
    /// Holds the identity in the peer's certificate, once the TLS handler has verified it.
    let certificate: CertificateCheck
    var peer: PeerIdentity?
    var ownHello: ProtoHello?
    /// The clusters of the two ends; `nil` for a node that was in none during the handshake. A
    /// server that joins a cluster afterwards sets `ownCluster` when it next checks a call's
    /// cluster; a client reconnects instead.
    var peerCluster: ClusterID?
    var ownCluster: ClusterID?
    /// The cluster's ``Incarnation`` according to the peer's HELLO: a number that each restore or
    /// recovery of the cluster raises. It exposes a coordinator from before that event.
    var peerIncarnation: UInt64 = 0
    /// Server: a serial number that ``WireServer`` assigns when it accepts the peer's handshake,
    /// and the key in its table of open connections. Counted from 1; 0 until then.
    var admission: UInt64 = 0
    /// Limits the handshake. A draining server reuses it to wait for the client to close.
    var handshakeTimer: Scheduled<Void>?

    // Streams.
    var streams: [UInt32: WireStream] = [:]
    /// Client: the next stream id to use. Server: one above the last id that the client used.
    var nextStream: UInt32 = 1
    var deadlineTimer: NIOScheduledCallback?
    var nextDeadline = NIODeadline.distantFuture
    /// Server: the total size of the request messages of all open streams.
    var messageBytesInFlight = 0

    // Sending.
    /// Encoded frames that have not been written to the channel yet.
    var out = ByteBuffer()
    /// Streams with data to send, served round-robin.
    var sendableStreams = Deque<WireStream>()
    var sendWindow = 0
    var peerStreamWindow = 0
    var peerMessageBytesMax = 0
    /// Whether a batch of socket reads is in progress, at whose end output is flushed.
    var isReading = false
    /// Whether there is output to flush.
    var isDirty = false
    var isFlushing = false
    var isFlushScheduled = false
    /// Whether a read is deferred until the socket is writable again.
    var isReadDeferred = false

    // Receiving.
    var decoder = FrameDecoder()
    var receiveWindow: Int
    /// Consumed bytes whose credit has not been returned to the peer in a WINDOW frame yet.
    var pendingCreditBytes = 0

    // Liveness.
    /// When any bytes last arrived from the peer.
    var lastReceived: NIODeadline
    /// When the connection last carried a call or a one-way message.
    var lastUsed: NIODeadline
    var lastTick: NIODeadline
    var ticker: NIOScheduledCallback?
    var closeReason: WireError?

    init(
        eventLoop: any EventLoop, inbox: LoopInbox, settings: WireSettings, side: Side,
        certificate: CertificateCheck
    ) {
        self.eventLoop = eventLoop
        self.inbox = inbox
        self.settings = settings
        self.side = side
        self.certificate = certificate
        self.receiveWindow = settings.connectionWindowBytes
        let now = eventLoop.now
        lastReceived = now
        lastUsed = now
        lastTick = now
    }

    /// Bytes that have been received but not yet consumed.
    var unconsumedBytes: Int { settings.connectionWindowBytes - receiveWindow - pendingCreditBytes }

    var isClient: Bool {
        if case .client = side { true } else { false }
    }

    var logger: Logger {
        switch side {
        case .client(let client): client.logger
        case .server(let server): server.logger
        }
    }

    // MARK: Channel events

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        isInProcess = context.channel is InProcessChannel
        // An in-process channel never reuses its buffers, so the decoder need not copy payloads.
        decoder.ownsInput = isInProcess
        handshakeTimer = eventLoop.assumeIsolated().scheduleTask(in: settings.handshakeTimeout) {
            self.close(.refused("no handshake within \(self.settings.handshakeTimeout)"))
        }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        ended()
        self.context = nil
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if isHandshakeCompleted(event) { startHandshake() }
        context.fireUserInboundEventTriggered(event)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        isReading = true
        lastReceived = eventLoop.now
        decoder.feed(unwrapInboundIn(data))
        do throws(FrameError) {
            // A stream with `lendsBytes` gets its DATA as slices of the receive buffer, not as
            // copies.
            while state != .closed,
                let event = try decoder.next(lends: { streams[$0]?.lendsBytes == true })
            {
                try handle(event)
            }
        } catch {
            warn("node protocol violation by the peer: connection closed", "\(error)")
            close(
                state == .handshaking
                    ? .refused("the peer does not speak this protocol: \(error)")
                    : .connectionLost("protocol violation by the peer: \(error)"))
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        isReading = false
        if isDirty { flush() }
        context.fireChannelReadComplete()
    }

    func read(context: ChannelHandlerContext) {
        if !isClient, isSocketFull {
            isReadDeferred = true
        } else {
            context.read()
        }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if context.channel.isWritable {
            if isReadDeferred {
                isReadDeferred = false
                context.read()
            }
            if !sendableStreams.isEmpty { markDirty() }
        }
        context.fireChannelWritabilityChanged()
    }

    func channelInactive(context: ChannelHandlerContext) {
        ended()
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        let refusal = certificate.refusal ?? TLSFailure.refusal(error)
        let reason = refusal ?? "\(error)"
        if state == .handshaking {
            if refusal != nil || !isClient { warn("node protocol handshake refused", reason) }
            close(refusal == nil ? .unreachable(reason) : .refused(reason))
        } else {
            close(.connectionLost(reason))
        }
    }

    /// Logs a refused handshake or a protocol violation. The log is rate-limited, because any host
    /// that can reach the port can cause these.
    func warn(_ message: Logger.Message, _ reason: String) {
        let limiter =
            switch side {
            case .client(let client): client.logLimiter
            case .server(let server): server.logLimiter
            }
        guard let suppressed = limiter.admit(now: eventLoop.now) else { return }
        var metadata: Logger.Metadata = ["reason": "\(reason)", "peer": "\(peerDescription)"]
        if suppressed > 0 { metadata["suppressed"] = "\(suppressed)" }
        logger.warning(message, metadata: metadata)
    }

    var peerDescription: String {
        if let peer { return peer.description }
        return context?.channel.remoteAddress?.description ?? "unknown"
    }

    // MARK: Closing

    /// Closes the connection immediately. Open streams fail with `reason`.
    func close(_ reason: WireError) {
        guard state != .closed else { return }
        if closeReason == nil { closeReason = reason }
        context?.close(promise: nil)
        ended()
    }

    /// Fails all streams and notifies the owner. Only the first call has an effect.
    private func ended() {
        guard state != .closed else { return }
        let wasReady = state != .handshaking
        state = .closed
        handshakeTimer?.cancel()
        deadlineTimer?.cancel()
        ticker?.cancel()
        sendableStreams.removeAll()
        let reason =
            closeReason
            ?? (wasReady
                ? .connectionLost("the peer closed the connection")
                : .unreachable("the peer closed the connection during the handshake"))
        let open = streams.values
        streams.removeAll()
        for stream in open { stream.end(reason) }
        switch side {
        case .client(let client): client.onClosed(self, reason)
        case .server(let server): server.closed(self)
        }
    }
}

extension WireConnection {
    /// Which end of the connection this is, with the owner to notify of state changes.
    enum Side {
        case client(Client)
        case server(WireServer)
    }

    struct Client {
        /// The node that was dialled; `nil` accepts any node at the address.
        var expected: NodeID?
        var identity: PeerIdentity
        /// The connection's traffic class, control or bulk.
        var lane: Lane
        var cluster: ClusterID?
        var logger: Logger
        var logLimiter: LogRateLimiter
        var incarnation: UInt64 = 0
        var roundTrips = RoundTrips()
        /// Called once HELLO is exchanged and calls may be opened.
        var onReady: @Sendable (WireConnection) -> Void
        /// Called on GOAWAY: the server is stopping, so no more calls may be opened here.
        var onDraining: @Sendable (WireConnection) -> Void
        var onClosed: @Sendable (WireConnection, WireError) -> Void
    }
}
