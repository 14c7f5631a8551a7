import Core
import Logging
import Messages
import NIOCore
import NIOSSL
import Synchronization

/// The server side of the node protocol, one for each node. It admits the connections that a
/// ``PortListener`` hands it, checks that the peer may use each method, and dispatches to the
/// handlers in ``WireRoutes``.
package final class WireServer: Sendable {
    private struct State {
        var routes: WireRoutes
        /// The open connections, keyed by ``WireConnection/admission``.
        var connections: [UInt64: WireConnection] = [:]
        var admissionCount: UInt64 = 0
        var isStopping = false
        /// The nodes that were removed from the cluster.
        var expelled: Set<NodeID> = []
        /// Shutdowns that wait for the last connection to close.
        var whenEmpty: [EventLoopPromise<Void>] = []
    }

    let certificates: NodeCertificates
    let settings: WireSettings
    let logger: Logger
    let cluster: @Sendable () -> ClusterID?
    private let state: Mutex<State>
    package let counters = WireCounters()
    package let incarnation = Incarnation()
    /// The connections on which this node sends chunks to gateways without TLS.
    package let directSessions = DirectSessions()
    let logLimiter = LogRateLimiter()

    /// - Parameter cluster: Returns this node's cluster, or `nil` while it is in none. Called for
    ///   each handshake, and for calls on a connection that was opened before this node had a
    ///   cluster.
    package init(
        certificates: NodeCertificates, routes: WireRoutes = WireRoutes(), logger: Logger,
        settings: WireSettings = WireSettings(),
        cluster: @escaping @Sendable () -> ClusterID?
    ) {
        self.certificates = certificates
        self.settings = settings
        self.logger = logger
        self.cluster = cluster
        self.state = Mutex(State(routes: routes))
    }

    /// Replaces the handlers. A call to a method without a handler fails with `unavailable`.
    package func setRoutes(_ routes: WireRoutes) {
        state.withLock { $0.routes = routes }
    }

    /// Sets the nodes that were removed from the cluster, and closes their connections. They are
    /// refused although their certificates are valid. Cheap if the set is unchanged.
    package func setExpelled(_ nodes: Set<NodeID>) {
        let closing = state.withLock { state -> [WireConnection] in
            guard nodes != state.expelled else { return [] }
            state.expelled = nodes
            return nodes.isEmpty ? [] : Array(state.connections.values)
        }
        for connection in closing {
            connection.inbox.perform {
                guard let peer = connection.peer, nodes.contains(peer.node) else { return }
                connection.close(.refused(Self.expulsion(of: peer)))
            }
        }
    }

    private static func expulsion(of peer: PeerIdentity) -> String {
        "\(peer) was removed from the cluster: a node with an empty data directory may join instead"
    }

    /// A removed node may still probe a coordinator and send it heartbeats, but nothing else. The
    /// response reports the removal, which makes the node exit.
    private static let methodsOfExpelled: Set<Method> = [.formationProbe, .heartbeat]
    private var notifiesExpelled: Bool { certificates.identity.role == .coordinator }

    /// The server's counterpart of ``WirePool/unconsumedBytes``.
    package var unconsumedBytes: Int {
        state.withLock { $0.connections.values.reduce(0) { $0 + $1.unconsumedBytes } }
    }

    /// The number of open connections that have completed the handshake.
    package var connectionCount: Int { state.withLock { $0.connections.count } }

    /// Sends GOAWAY to all peers, lets calls in flight finish until `deadline`, then closes the
    /// connections.
    package func shutdown(deadline: NIODeadline) async {
        let open = state.withLock { state in
            state.isStopping = true
            return Array(state.connections.values)
        }
        guard let loop = open.first?.eventLoop else { return }
        for connection in open { connection.inbox.perform { connection.drain() } }
        let empty = loop.makePromise(of: Void.self)
        let isEmpty = state.withLock { state in
            if !state.connections.isEmpty { state.whenEmpty.append(empty) }
            return state.connections.isEmpty
        }
        if isEmpty { empty.succeed() }
        let timer = loop.scheduleTask(deadline: deadline) {
            for connection in open {
                connection.inbox.perform {
                    connection.close(.connectionLost("the node is stopping"))
                }
            }
        }
        try? await empty.futureResult.get()
        timer.cancel()
    }

    // MARK: Called by connections

    /// Installs TLS and the node protocol in the channel's pipeline.
    func initialize(_ channel: any Channel) throws {
        let check = CertificateCheck(certificates)
        let tls = NIOSSLServerHandler(
            context: try certificates.contexts().server,
            customVerificationCallback: check.verify, configuration: .wire)
        let connection = WireConnection(
            eventLoop: channel.eventLoop, inbox: LoopInbox(eventLoop: channel.eventLoop),
            settings: settings, side: .server(self), certificate: check)
        try channel.pipeline.syncOperations.addHandlers([tls, connection])
    }

    /// Serves an in-process or simulated channel, without TLS. Call it on the channel's event loop.
    package func accept(_ channel: any Channel, from peer: PeerIdentity) throws {
        let connection = WireConnection(
            eventLoop: channel.eventLoop, inbox: LoopInbox(eventLoop: channel.eventLoop),
            settings: settings, side: .server(self),
            certificate: CertificateCheck(identity: peer))
        try channel.pipeline.syncOperations.addHandler(connection)
        connection.startHandshake()
    }

    func hello(cluster: ClusterID?, lane: Lane, settings: WireSettings) -> ProtoHello {
        Handshake.hello(
            identity: certificates.identity, cluster: cluster, lane: lane, settings: settings)
    }

    func admit(_ peer: PeerIdentity, _ connection: WireConnection) throws(HandshakeRefusal) {
        let refusal: String? = state.withLock { state in
            if state.isStopping { return "the node is stopping" }
            if state.expelled.contains(peer.node), !notifiesExpelled {
                return Self.expulsion(of: peer)
            }
            state.admissionCount += 1
            connection.admission = state.admissionCount
            state.connections[connection.admission] = connection
            return nil
        }
        if let refusal { throw HandshakeRefusal(text: refusal) }
    }

    func closed(_ connection: WireConnection) {
        let waiting = state.withLock { state -> [EventLoopPromise<Void>] in
            state.connections[connection.admission] = nil
            guard state.connections.isEmpty else { return [] }
            defer { state.whenEmpty = [] }
            return state.whenEmpty
        }
        for promise in waiting { promise.succeed() }
    }

    func localLookup(for peer: PeerIdentity) -> LocalLookup.Handler? {
        state.withLock {
            $0.isStopping || $0.expelled.contains(peer.node) ? nil : $0.routes.localLookup
        }
    }

    func handler(
        of method: Method, for peer: PeerIdentity, on connection: WireConnection
    ) throws(WireFailure) -> WireRoutes.CallHandler {
        let (route, isExpelled) = state.withLock {
            ($0.routes.calls[method], $0.expelled.contains(peer.node))
        }
        try check(method, peer, isExpelled: isExpelled, connection)
        guard let route else {
            throw WireFailure(.unavailable, "\(method) is not available on this node now")
        }
        counters.callsReceived.add(1, ordering: .relaxed)
        return route.handler
    }

    func receive(
        _ method: Method, _ message: ByteBuffer, from peer: PeerIdentity,
        on connection: WireConnection
    ) {
        let (route, isExpelled) = state.withLock {
            ($0.routes.messages[method], $0.expelled.contains(peer.node))
        }
        do throws(WireFailure) {
            try check(method, peer, isExpelled: isExpelled, connection)
        } catch {
            counters.messagesRefused.add(1, ordering: .relaxed)
            return
        }
        guard let route else {
            counters.messagesRefused.add(1, ordering: .relaxed)
            return
        }
        counters.messagesReceived.add(1, ordering: .relaxed)
        route.handler(peer, message)
    }

    /// Throws unless the peer's role, membership and cluster allow it to use `method`, and it is
    /// not a coordinator from before a restore or recovery (an earlier incarnation).
    private func check(
        _ method: Method, _ peer: PeerIdentity, isExpelled: Bool, _ connection: WireConnection
    ) throws(WireFailure) {
        guard let rule = MethodRule.of(method) else {
            throw WireFailure(.unknownMethod, "method \(method.rawValue) is unknown")
        }
        guard rule.callers.contains(peer.role) else {
            throw WireFailure(.forbidden, "a \(peer.role.rawValue) may not call \(rule.name)")
        }
        if isExpelled, !Self.methodsOfExpelled.contains(method) {
            throw WireFailure(.forbidden, Self.expulsion(of: peer))
        }
        if let reason = connection.supersededReason(by: incarnation, of: method) {
            throw WireFailure(.forbidden, reason)
        }
        if rule.isAllowedBeforeFormation { return }
        guard let theirs = connection.peerCluster else {
            throw WireFailure(.unavailable, "the caller was in no cluster when it connected")
        }
        if connection.ownCluster == nil { connection.ownCluster = cluster() }
        guard let ours = connection.ownCluster else {
            throw WireFailure(.unavailable, "the node is in no cluster yet")
        }
        guard ours == theirs else {
            throw WireFailure(.forbidden, "the node belongs to cluster \(ours), not \(theirs)")
        }
    }
}

extension NIOSSLHandler.Configuration {
    /// Limits the outbound buffer that a connection retains after a burst.
    static var wire: Self {
        var configuration = Self()
        configuration.maximumPreservedOutboundBufferCapacity = 256 << 10
        return configuration
    }
}
