import Core
import DequeModule
import Logging
import NIOCore
import NIOPosix
import NIOSSL
import Synchronization

/// Manages one outgoing connection to one peer on one ``Lane`` (traffic class: control or bulk),
/// for ``WirePool``. It dials on first use, queues calls and one-way messages during the handshake,
/// and backs off after a failure.
///
/// ```
///        call                 HELLO
/// idle ───────▶ connecting ─────────▶ ready ──idle, peer stops──▶ idle
///                   │ failed             │ lost
///                   ▼                    ▼
///                waiting ◀───────────────┘      (jittered, doubling; calls fail at once)
/// ```
///
/// `@unchecked Sendable`: all mutable state is touched on `inbox.eventLoop` only.
final class PeerLink: @unchecked Sendable {
    enum Target: Hashable, Sendable {
        case node(NodeID)
        case address(String)
    }

    private enum State {
        case idle
        case connecting
        case ready(WireConnection, since: NIODeadline)
        case waiting(until: NIODeadline, WireError)
        case closed
    }

    let inbox: LoopInbox
    /// The number of calls in flight, by which the pool picks the least busy link. Thread-safe.
    let activeCount = Atomic<Int>(0)
    private let target: Target
    private let lane: Lane
    private let pool: WirePool.Configuration
    private let counters: WireCounters
    private let logLimiter: LogRateLimiter
    private var state: State
    private var backoff: Backoff
    /// Calls that wait for the connection.
    private var pending: [WireStream] = []
    /// One-way messages that wait for the connection.
    private var messages = Deque<(method: Method, bytes: ByteBuffer)>()
    /// Bytes of one-way messages that have been neither sent nor dropped. Thread-safe.
    private let messageBytes = Atomic<Int>(0)

    var queuedBytes: Int { messageBytes.load(ordering: .relaxed) }
    /// The connection's ``WireConnection/unconsumedBytes``. Read it on the event loop.
    var unconsumedBytes: Int {
        if case .ready(let connection, _) = state { connection.unconsumedBytes } else { 0 }
    }

    init(
        target: Target, lane: Lane, pool: WirePool.Configuration, counters: WireCounters,
        logLimiter: LogRateLimiter, eventLoop: any EventLoop, isClosed: Bool
    ) {
        self.logLimiter = logLimiter
        self.state = isClosed ? .closed : .idle
        self.target = target
        self.lane = lane
        self.pool = pool
        self.counters = counters
        self.inbox = LoopInbox(eventLoop: eventLoop)
        self.backoff = Backoff(
            from: Duration(pool.settings.backoffMin), to: Duration(pool.settings.backoffMax))
    }

    // MARK: Thread-safe interface

    func open(_ stream: WireStream, _ receiver: WireStream.Receiver) {
        inbox.perform {
            stream.attach(receiver)
            self.openNow(stream)
        }
    }

    /// Sends a one-way message, or drops it if too many bytes are already queued.
    func send(_ method: Method, _ message: ByteBuffer) {
        let bytes = message.readableBytes
        let waiting = messageBytes.add(bytes, ordering: .relaxed).newValue
        guard waiting <= WireLimits.oneWayQueuedBytesMax else {
            messageBytes.subtract(bytes, ordering: .relaxed)
            counters.messagesDropped.add(1, ordering: .relaxed)
            return
        }
        inbox.perform { self.sendNow(method, message) }
    }

    /// Cancels the calls that were made with this tag: see ``WirePool/cancelCalls(to:tagged:)``.
    func cancel(tagged tag: UInt32) {
        inbox.perform {
            var streams = self.pending
            if case .ready(let connection, _) = self.state { streams += connection.streams.values }
            for stream in streams where stream.tag == tag { stream.cancel() }
        }
    }

    /// Closes the connection and rejects all further calls.
    func shutdown() async {
        await withCheckedContinuation { continuation in
            inbox.perform {
                let last = self.state
                self.state = .closed
                self.failPending(.unreachable("this node is stopping"))
                if case .ready(let connection, _) = last {
                    connection.close(.connectionLost("this node is stopping"))
                }
                continuation.resume()
            }
        }
    }

    /// Lets the calls in flight finish, then closes the connection. The next call dials again.
    func retire() {
        inbox.perform {
            guard case .ready(let connection, _) = self.state else { return }
            self.state = .idle
            connection.retire()
        }
    }

    // MARK: On the event loop

    /// - Returns: Whether the link is connected already.
    func connectIfIdle(for method: Method) -> Bool {
        switch refreshedState(for: method) {
        case .ready: return true
        case .idle: connect()
        case .connecting, .waiting, .closed: break
        }
        return false
    }

    private func openNow(_ stream: WireStream) {
        guard !stream.isOver.load(ordering: .relaxed) else { return }
        switch refreshedState(for: stream.method) {
        case .ready(let connection, _):
            start(stream, on: connection)
        case .connecting, .idle:
            guard pending.count < WireLimits.pendingCallsMax else {
                stream.end(.overloaded)
                return
            }
            pending.append(stream)
            let timer = inbox.eventLoop.assumeIsolated().scheduleTask(deadline: stream.deadline) {
                if stream.connection == nil { stream.end(.deadlinePassed(mayHaveRun: false)) }
            }
            stream.cancelConnectTimer = { timer.cancel() }
            if case .idle = state { connect() }
        case .waiting(_, let error):
            stream.end(error)
        case .closed:
            stream.end(.unreachable("this node is stopping"))
        }
    }

    private func start(_ stream: WireStream, on connection: WireConnection) {
        // Refuse to call a coordinator from before a restore or recovery of the cluster.
        if let reason = connection.supersededReason(by: pool.incarnation, of: stream.method) {
            stream.end(.superseded(reason))
        } else {
            connection.open(stream)
        }
    }

    private func sendNow(_ method: Method, _ message: ByteBuffer) {
        switch refreshedState(for: method) {
        case .ready(let connection, _):
            transmit(method, message, on: connection)
        case .connecting:
            messages.append((method, message))
        case .idle:
            messages.append((method, message))
            connect()
        case .waiting, .closed:
            drop(message)
        }
    }

    private func transmit(_ method: Method, _ message: ByteBuffer, on connection: WireConnection) {
        guard !connection.isSocketFull,
            connection.supersededReason(by: pool.incarnation, of: method) == nil,
            message.readableBytes <= connection.peerMessageBytesMax
        else {
            drop(message)
            return
        }
        messageBytes.subtract(message.readableBytes, ordering: .relaxed)
        counters.messagesSent.add(1, ordering: .relaxed)
        connection.send(method, message)
    }

    private func drop(_ message: ByteBuffer) {
        messageBytes.subtract(message.readableBytes, ordering: .relaxed)
        counters.messagesDropped.add(1, ordering: .relaxed)
    }

    /// Applies pending transitions and returns the resulting state. An expired backoff ends, and a
    /// connection is retired if it predates the cluster or is running out of stream ids.
    private func refreshedState(for method: Method) -> State {
        switch state {
        case .waiting(let until, _) where until <= inbox.eventLoop.now:
            state = .idle
        case .ready(let connection, _) where connection.ownCluster == nil:
            // The HELLO on this connection named no cluster, so the peer accepts on it only the
            // methods that find or create one (formation). Reconnect once this node has joined a
            // cluster.
            if MethodRule.of(method)?.isAllowedBeforeFormation != true, pool.cluster() != nil {
                state = .idle
                connection.retire()
            }
        case .ready(let connection, _)
        where connection.nextStream > pool.settings.callsPerConnectionMax:
            state = .idle
            connection.retire()
        case .idle, .connecting, .ready, .waiting, .closed:
            break
        }
        return state
    }

    private func failPending(_ error: WireError) {
        let streams = pending
        pending = []
        for stream in streams {
            stream.stopWaitingForConnection()
            stream.end(error)
        }
        while let (_, message) = messages.popFirst() { drop(message) }
    }
}

// MARK: - Connecting

extension PeerLink {
    private func connect() {
        state = .connecting
        let (address, expected) = resolveTarget()
        guard let address else {
            enterBackoff(.unreachable("no address is known for node \(targetText)"))
            return
        }
        if let local = pool.localNodes, local.address == address {
            return connectInProcess(to: local.server(expected), expected)
        }
        guard let endpoint = HostPort(address) else {
            enterBackoff(.unreachable("'\(address)' is not a valid host:port"))
            return
        }
        switch pool.dialer {
        case .tcp: dial(endpoint, address, expected)
        case .simulated(let dial):
            dial(endpoint, inbox.eventLoop).assumeIsolated().whenComplete { result in
                switch result {
                case .success(let (channel, peer)):
                    self.begin(channel, CertificateCheck(identity: peer), expected)
                case .failure(let error): self.enterBackoff(.unreachable("\(address): \(error)"))
                }
            }
        }
    }

    private func connectInProcess(to server: WireServer?, _ expected: NodeID?) {
        guard let server else {
            return enterBackoff(.unreachable("node \(targetText) is not running"))
        }
        let (near, far) = InProcessChannel.pair(on: inbox.eventLoop)
        do {
            // As over TCP, both nodes must have been issued a certificate.
            _ = try pool.certificates.contexts()
            _ = try server.certificates.contexts()
            try server.accept(far, from: pool.certificates.identity)
        } catch {
            near.close(promise: nil)
            return enterBackoff(.unreachable("\(error)"))
        }
        begin(near, CertificateCheck(identity: server.certificates.identity), expected)
    }

    private func dial(_ endpoint: HostPort, _ address: String, _ expected: NodeID?) {
        let contexts: NodeCertificates.Contexts
        do throws(TrustError) {
            contexts = try pool.certificates.contexts()
        } catch {
            enterBackoff(.unreachable("no certificate: \(error)"))
            return
        }
        ClientBootstrap(group: inbox.eventLoop)
            .connectTimeout(pool.settings.connectTimeout)
            .resolver(NameResolver(loop: inbox.eventLoop))
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelOption(.writeBufferWaterMark, value: .wire)
            .channelOption(.recvAllocator, value: .wire)
            .connect(host: endpoint.host, port: endpoint.port)
            .assumeIsolated()
            .whenComplete { result in
                switch result {
                case .success(let channel):
                    self.begin(
                        channel, CertificateCheck(self.pool.certificates), contexts, expected)
                case .failure(let error): self.enterBackoff(.unreachable("\(address): \(error)"))
                }
            }
    }

    /// - Returns: The address to dial, if known, and the node that must respond there; `nil`
    ///   accepts any.
    private func resolveTarget() -> (address: String?, expected: NodeID?) {
        switch target {
        case .node(let node): (pool.addressOf(node), node)
        case .address(let address): (address, nil)
        }
    }

    private var targetText: String {
        switch target {
        case .node(let node): "\(node)"
        case .address(let address): address
        }
    }

    private func begin(
        _ channel: any Channel, _ check: CertificateCheck, _ contexts: NodeCertificates.Contexts,
        _ expected: NodeID?
    ) {
        let verify = check.verify
        begin(channel, check, expected) {
            try NIOSSLClientHandler(
                context: contexts.client, serverHostname: expected.map(Handshake.serverName),
                customVerificationCallback: verify, configuration: .wire)
        }
    }

    /// Starts the node protocol on a connected channel.
    ///
    /// - Parameter tls: Creates the TLS handler. `nil` for an in-process or simulated channel, on
    ///   which the TLS handshake counts as complete.
    private func begin(
        _ channel: any Channel, _ check: CertificateCheck, _ expected: NodeID?,
        tls: (() throws -> NIOSSLClientHandler)? = nil
    ) {
        guard case .connecting = state, channel.isActive else {
            channel.close(promise: nil)
            enterBackoff(.unreachable("the connection closed immediately"))
            return
        }
        let client = WireConnection.Client(
            expected: expected, identity: pool.certificates.identity, lane: lane,
            cluster: pool.cluster(), logger: pool.logger, logLimiter: logLimiter,
            incarnation: pool.incarnation.value, roundTrips: pool.roundTrips,
            onReady: { self.connectionReady($0) }, onDraining: { self.connectionDraining($0) },
            onClosed: { self.connectionClosed($0, $1) })
        let connection = WireConnection(
            eventLoop: inbox.eventLoop, inbox: inbox, settings: pool.settings,
            side: .client(client), certificate: check)
        do {
            let pipeline = channel.pipeline.syncOperations
            if let tls { try pipeline.addHandler(try tls()) }
            try pipeline.addHandler(connection)
            if tls == nil { connection.startHandshake() }
        } catch {
            channel.close(promise: nil)
            enterBackoff(.unreachable("\(error)"))
        }
    }

    private func connectionReady(_ connection: WireConnection) {
        guard case .connecting = state else {
            connection.close(.connectionLost("this node is stopping"))
            return
        }
        counters.connectionsMade.add(1, ordering: .relaxed)
        state = .ready(connection, since: inbox.eventLoop.now)
        let streams = pending
        pending = []
        for stream in streams {
            stream.stopWaitingForConnection()
            start(stream, on: connection)
        }
        while let (method, message) = messages.popFirst() {
            transmit(method, message, on: connection)
        }
    }

    private func connectionDraining(_ connection: WireConnection) {
        if case .ready(let current, _) = state, current === connection { state = .idle }
    }

    private func connectionClosed(_ connection: WireConnection, _ reason: WireError) {
        switch state {
        case .connecting where connection.peer == nil: enterBackoff(reason)
        case .ready(let current, let since) where current === connection:
            // Back off unless the connection lasted a while, so that a peer that keeps closing
            // connections is not redialled in a tight loop.
            if inbox.eventLoop.now - since > pool.settings.backoffMax {
                backoff.reset()
                state = .idle
            } else {
                enterBackoff(.unreachable("connection lost: \(reason)"))
            }
        case .idle, .connecting, .ready, .waiting, .closed:
            break
        }
    }

    private func enterBackoff(_ error: WireError) {
        if case .closed = state { return }
        counters.connectionsFailed.add(1, ordering: .relaxed)
        pool.logger.debug(
            "no connection", metadata: ["to": "\(targetText)", "error": "\(error)"])
        let nanoseconds = TimeAmount(backoff.next()).nanoseconds
        var random = Randomness.system
        let jittered = TimeAmount.nanoseconds(
            .random(in: nanoseconds / 2...nanoseconds, using: &random))
        state = .waiting(until: inbox.eventLoop.now + jittered, error)
        failPending(error)
    }
}

extension ChannelOptions.Types.WriteBufferWaterMark {
    static var wire: Self { Self(low: 256 << 10, high: 1 << 20) }
}

extension RecvByteBufferAllocator where Self == AdaptiveRecvByteBufferAllocator {
    /// Starts small for control traffic, and grows while chunks are being received.
    static var wire: AdaptiveRecvByteBufferAllocator {
        AdaptiveRecvByteBufferAllocator(minimum: 2 << 10, initial: 8 << 10, maximum: 64 << 10)
    }
}
