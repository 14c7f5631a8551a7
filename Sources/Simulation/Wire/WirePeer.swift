import Core
import Logging
import NIOCore
import Wire

/// A node in a ``WireSimulation``, which makes and serves calls, and can crash and restart.
///
/// `@unchecked Sendable`: confined to the simulation's thread.
final class WirePeer: @unchecked Sendable {
    /// A process.
    struct Instance {
        let number: UInt64
        let pool: WirePool
        let server: WireServer
        let clocks: SimulatedClocks
    }

    /// Identifies the process that sent a one-way message, for checking their order.
    private struct Sender: Hashable {
        var node: NodeID
        var instance: UInt64
    }

    let identity: PeerIdentity
    let name: String
    private(set) var instance: Instance?
    private let network: SimulatedNetwork
    private let time: SimulatedTime
    private let ledger: WireLedger
    private let settings: WireSettings
    private var startCount: UInt64 = 0
    /// The number of one-way messages that this process has sent to each peer.
    private var sentMessages: [NodeID: UInt64] = [:]
    private var receivedMessages: [Sender: Set<UInt64>] = [:]
    private static let cluster = ClusterID(high: 1, low: 1)
    private static let messageBytesMax = 2_000
    /// How long a graceful shutdown waits for calls in flight.
    private static let drainTime = TimeAmount.seconds(5)

    init(
        _ number: UInt64, _ time: SimulatedTime, _ network: SimulatedNetwork, _ ledger: WireLedger,
        _ settings: WireSettings
    ) {
        identity = PeerIdentity(node: NodeID(high: 1, low: number), role: .coordinator)
        name = Self.name(identity.node)
        self.time = time
        self.network = network
        self.ledger = ledger
        self.settings = settings
    }

    private static func name(_ node: NodeID) -> String { "peer-\(node.low)" }
    private static func address(_ node: NodeID) -> String { "\(name(node)):9000" }

    func start() {
        startCount += 1
        sentMessages = [:]
        let clocks = SimulatedClocks(time)
        let loop = SimulatedLoop(time, clocks: clocks)
        let certificates = NodeCertificates(joining: identity, clocks: clocks)
        let logger = Logger(label: name) { _ in SwiftLogNoOpLogHandler() }
        var configuration = WirePool.Configuration(
            certificates: certificates, group: loop, logger: logger, cluster: { Self.cluster },
            addressOf: { Self.address($0) })
        var settings = settings
        settings.isOverloaded = { [network] in network.refusesCall() }
        configuration.settings = settings
        configuration.dialer = .simulated { [network, name, identity, settings] place, _ in
            network.connect(
                from: name, identity, loop, to: place,
                timeout: UInt64(settings.connectTimeout.nanoseconds))
        }
        let server = WireServer(
            certificates: certificates, routes: routes(clocks), logger: logger, settings: settings,
            cluster: { Self.cluster })
        instance = Instance(
            number: startCount, pool: WirePool(configuration), server: server, clocks: clocks)
        network.listen(
            Self.address(identity.node),
            SimulatedNetwork.Listener(name: name, identity: identity, loop: loop, server: server))
    }

    private func routes(_ clocks: SimulatedClocks) -> WireRoutes {
        var routes = WireRoutes()
        for method in [Method.query, .raftSnapshot, .partitionPull] {
            routes.on(method) { [ledger] call in
                guard let simulatedCall = ledger.call(of: call.message) else {
                    return ledger.failed(
                        "a call that nobody made, of \(call.message.readableBytes) bytes")
                }
                simulatedCall.serve(call, clocks)
            }
        }
        routes.onMessage(.raft) { [weak self] in self?.receive($1, from: $0) }
        return routes
    }

    /// Kills the process. After a power cut, its peers get no connection reset.
    func crash(losesPower: Bool) {
        guard let instance else { return }
        self.instance = nil
        network.disconnect(Self.address(identity.node), name, resets: !losesPower)
        // Nothing that the dead process still sends reaches a peer.
        Task { await instance.pool.shutdown() }
    }

    /// Shuts down gracefully, so that calls in flight may finish.
    func stop() async {
        guard let instance else { return }
        self.instance = nil
        await instance.server.shutdown(deadline: instance.pool.now + Self.drainTime)
        await instance.pool.shutdown()
        network.disconnect(Self.address(identity.node), name, resets: true)
    }

    // MARK: One-way messages

    func sendMessage(to peer: NodeID) {
        guard let instance else { return }
        let number = sentMessages[peer, default: 0]
        sentMessages[peer] = number + 1
        var message = ByteBuffer(integer: instance.number)
        message.writeInteger(number)
        let size = Int.random(in: 0...Self.messageBytesMax, using: &time.random)
        message.writeImmutableBuffer(WireContent.bytes(of: number, 0..<size))
        instance.pool.send(.raft, to: peer, message)
    }

    private func receive(_ message: ByteBuffer, from peer: PeerIdentity) {
        var content = message
        guard let (instance, number) = content.readMultipleIntegers(as: (UInt64, UInt64).self),
            WireContent.matches(content, of: number, from: 0)
        else { return ledger.failed("\(name) hears a message that nobody sent") }
        ledger.counts.messages += 1
        let sender = Sender(node: peer.node, instance: instance)
        let received = receivedMessages[sender, default: []]
        if received.contains(number) {
            ledger.failed("\(name) hears message \(number) of \(peer.node.low) twice")
        }
        if ledger.isCalm, received.count != number {
            ledger.failed(
                "\(name) hears message \(number) of \(peer.node.low) after \(received.count) others"
            )
        }
        receivedMessages[sender, default: []].insert(number)
    }
}
