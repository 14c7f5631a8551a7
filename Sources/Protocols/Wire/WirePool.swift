import Core
import Logging
import NIOCore
import NIOPosix
import SwiftProtobuf
import Synchronization

/// The client side of the node protocol: a node's outgoing connections to all its peers. Each
/// connection is a `PeerLink`, which dials on first use and reconnects with jittered backoff.
/// Control messages and bulk data use separate connections (lanes). Thread-safe.
package final class WirePool: Sendable {
    package struct Configuration: Sendable {
        package var certificates: NodeCertificates
        /// Returns this node's cluster, or `nil` while it is in none. Called for each handshake.
        package var cluster: @Sendable () -> ClusterID?
        /// Returns a node's `host:port`. Called for each dial, because a node's address can change.
        package var addressOf: @Sendable (NodeID) -> String?
        package var group: any EventLoopGroup
        package var logger: Logger
        /// The limit on bulk connections to each peer. Another is opened when the existing ones are
        /// busy, or when none is on the caller's event loop.
        package var bulkConnections = 2
        package var settings = WireSettings()
        package var localNodes: LocalNodes?
        package var dialer = WireDialer.tcp
        let incarnation = Incarnation()
        let roundTrips = RoundTrips()

        package init(
            certificates: NodeCertificates, group: any EventLoopGroup, logger: Logger,
            cluster: @escaping @Sendable () -> ClusterID?,
            addressOf: @escaping @Sendable (NodeID) -> String?
        ) {
            self.certificates = certificates
            self.cluster = cluster
            self.addressOf = addressOf
            self.group = group
            self.logger = logger
        }
    }

    /// The links to one peer.
    private struct Links {
        var control: PeerLink?
        var bulk: [PeerLink] = []
        /// Additional control links for catalogue (metadata) calls: see
        /// ``WirePool/loopLink(_:_:besides:)``.
        var perLoop: [PeerLink] = []

        var all: [PeerLink] { bulk + (control.map { [$0] } ?? []) + perLoop }
    }

    private struct State {
        var links: [PeerLink.Target: Links] = [:]
        /// The `.address` targets in `links`, oldest first.
        var addresses: [String] = []
        var isShutDown = false
    }

    package let counters = WireCounters()
    private let logLimiter = LogRateLimiter()
    let configuration: Configuration
    private let directLinks = DirectLinks()
    private let state = Mutex(State())

    package init(_ configuration: Configuration) {
        precondition(configuration.bulkConnections > 0)
        self.configuration = configuration
    }

    package var incarnation: Incarnation { configuration.incarnation }

    package var roundTrips: RoundTrips { configuration.roundTrips }

    package var localCoordinators: [NodeID] { configuration.localNodes?.coordinators() ?? [] }

    package var identity: PeerIdentity { configuration.certificates.identity }

    /// The current time on the clock that call deadlines use.
    package var now: NIODeadline { configuration.group.any().now }

    /// The fingerprint of the cluster CA; `nil` before a joining node has its certificate.
    package var authorityFingerprint: String? { configuration.certificates.fingerprint }

    /// Bytes of one-way messages that have been neither sent nor dropped.
    package var queuedMessageBytes: Int { links.reduce(0) { $0 + $1.queuedBytes } }

    /// Bytes that have been received but not yet consumed; 0 while no call is in flight.
    /// Simulations read it to detect leaked flow-control credit. It is safe to read only if one
    /// thread runs all event loops, and only on that thread.
    package var unconsumedBytes: Int { links.reduce(0) { $0 + $1.unconsumedBytes } }

    private var links: [PeerLink] {
        state.withLock { $0.links.values.flatMap(\.all) }
    }

    /// Closes all connections. Calls in flight fail with `connectionLost`.
    package func shutdown() async {
        state.withLock { $0.isShutDown = true }
        directLinks.shutdown()
        for link in links { await link.shutdown() }
    }

    /// Returns the direct (non-TLS) connection from a storage node. If there is none, returns `nil`
    /// and tries to connect in the background.
    package func directReceiver(from node: NodeID) -> DirectReceiver? {
        directLinks.receiver(from: node, in: self)
    }

    /// Makes the next call to this address dial again, and so resolve its host name again.
    package func redial(address: String) {
        for link in state.withLock({ $0.links[.address(address)]?.all }) ?? [] { link.retire() }
    }

    /// Cancels the calls in flight that were made with this tag.
    package func cancelCalls(to node: NodeID, tagged tag: UInt32) {
        for link in state.withLock({ $0.links[.node(node)]?.all }) ?? [] {
            link.cancel(tagged: tag)
        }
    }

    /// An event loop for timers: the caller's own, if the caller is on one.
    package var eventLoop: any EventLoop { configuration.group.any() }

    // MARK: One-way messages

    /// Sends a message on a best-effort basis. Messages stay in order within one connection. A
    /// message is dropped and counted if the peer is unreachable, or if more than
    /// ``WireLimits/oneWayQueuedBytesMax`` would be queued.
    package func send(_ method: Method, to node: NodeID, _ message: ByteBuffer) {
        link(method, .node(node)).send(method, message)
    }

    // MARK: Links

    /// Creates the stream for a call and picks the link that will carry it.
    ///
    /// - Parameter isUnary: The request has no body. The reply may still have one.
    func prepare(
        _ method: Method, _ target: PeerLink.Target, _ message: ByteBuffer, deadline: NIODeadline,
        isUnary: Bool
    ) -> (stream: WireStream, link: PeerLink) {
        counters.callsOpened.add(1, ordering: .relaxed)
        let shared = link(method, target)
        let link = loopLink(method, target, besides: shared) ?? shared
        let stream = WireStream(
            method: method, message: message, deadline: deadline, inbox: link.inbox,
            receiver: .none, queuedBytesHigh: configuration.settings.queuedBytesHigh)
        stream.hasEndQueued = isUnary
        stream.link = link
        link.activeCount.add(1, ordering: .relaxed)
        return (stream, link)
    }

    private func link(_ method: Method, _ target: PeerLink.Target) -> PeerLink {
        let lane = MethodRule.of(method)?.lane ?? .control
        let own = lane == .bulk ? currentLoop : nil
        return state.withLock { state in
            var links = state.links[target] ?? Links()
            let link: PeerLink
            if lane == .control, let control = links.control { return control }
            // Prefer a link on the caller's event loop, which saves two thread wake-ups.
            if let own, let same = links.bulk.first(where: { $0.inbox.eventLoop === own }) {
                return same
            }
            let addsOwn = own != nil && links.bulk.count < configuration.bulkConnections
            if lane == .bulk, !addsOwn, let leastBusyLink = leastBusy(links.bulk) {
                return leastBusyLink
            }
            if case .address(let address) = target, state.links[target] == nil {
                trackAddress(address, in: &state)
            }
            link = PeerLink(
                target: target, lane: lane, pool: configuration, counters: counters,
                logLimiter: logLimiter,
                eventLoop: own ?? nextLoop(besides: lane == .bulk ? links.bulk : []),
                isClosed: state.isShutDown)
            if lane == .control { links.control = link } else { links.bulk.append(link) }
            state.links[target] = links
            return link
        }
    }

    private var currentLoop: (any EventLoop)? {
        MultiThreadedEventLoopGroup.currentEventLoop.flatMap {
            $0 === configuration.group.any() ? $0 : nil
        }
    }

    private func nextLoop(besides links: [PeerLink]) -> any EventLoop {
        let loop = configuration.group.next()
        return links.contains { $0.inbox.eventLoop === loop } ? configuration.group.next() : loop
    }

    /// Returns a link on the caller's own event loop, so that a catalogue call needs no thread hop.
    /// These calls need no ordering among themselves, so they can use several connections.
    ///
    /// - Returns: `nil` unless that link is connected. The call then uses the shared link and does
    ///   not wait for the handshake.
    private func loopLink(
        _ method: Method, _ target: PeerLink.Target, besides shared: PeerLink
    ) -> PeerLink? {
        guard method == .lookups || method == .query || method == .propose,
            let loop = currentLoop, loop !== shared.inbox.eventLoop
        else { return nil }
        let link = state.withLock { state -> PeerLink? in
            guard let links = state.links[target]?.perLoop else { return nil }
            if let own = links.first(where: { $0.inbox.eventLoop === loop }) { return own }
            guard links.count < WireLimits.loopLinksMax else { return nil }
            let link = PeerLink(
                target: target, lane: .control, pool: configuration, counters: counters,
                logLimiter: logLimiter, eventLoop: loop, isClosed: state.isShutDown)
            state.links[target]?.perLoop.append(link)
            return link
        }
        return link?.connectIfIdle(for: method) == true ? link : nil
    }

    /// Returns the bulk link with the fewest calls, or `nil` if another link should be opened.
    private func leastBusy(_ links: [PeerLink]) -> PeerLink? {
        var best: (link: PeerLink, count: Int)?
        for link in links {
            let count = link.activeCount.load(ordering: .relaxed)
            if best.map({ count < $0.count }) ?? true { best = (link, count) }
        }
        guard let best else { return nil }
        return best.count > 0 && links.count < configuration.bulkConnections ? nil : best.link
    }

    /// Records a new address. Above ``WireLimits/addressesMax``, it retires the links to the oldest
    /// one, because addresses change over time.
    private func trackAddress(_ address: String, in state: inout State) {
        state.addresses.append(address)
        guard state.addresses.count > WireLimits.addressesMax else { return }
        let oldest = PeerLink.Target.address(state.addresses.removeFirst())
        guard let links = state.links.removeValue(forKey: oldest) else { return }
        for link in links.all { link.retire() }
    }
}
