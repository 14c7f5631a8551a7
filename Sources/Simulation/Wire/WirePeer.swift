import Core
import Logging
import NIOCore
import Wire

/// A node in a ``WireWorld``, which makes and serves calls, and can crash and restart.
///
/// `@unchecked Sendable`: confined to the simulation's thread.
final class WirePeer: @unchecked Sendable {
    /// A process.
    struct Life {
        let number: UInt64
        let pool: WirePool
        let server: WireServer
        let clocks: SimulatedClocks
    }

    /// Identifies the process that sent a one-way message, for checking their order.
    private struct Sender: Hashable {
        var node: NodeID
        var life: UInt64
    }

    let identity: PeerIdentity
    let name: String
    private(set) var life: Life?
    private let network: SimulatedNetwork
    private let time: SimulatedTime
    private let ledger: WireLedger
    private let settings: WireSettings
    private var lifeCount: UInt64 = 0
    /// The number of one-way messages that this process has sent to each peer.
    private var sentNotes: [NodeID: UInt64] = [:]
    private var heardNotes: [Sender: Set<UInt64>] = [:]
    private static let cluster = ClusterID(high: 1, low: 1)
    private static let noteBytesMax = 2_000
    /// How long a graceful shutdown waits for calls in flight.
    private static let drainTime = TimeAmount.seconds(5)

    init(
        _ number: UInt64, _ time: SimulatedTime, _ network: SimulatedNetwork, _ ledger: WireLedger,
        _ settings: WireSettings
    ) {
        identity = PeerIdentity(node: NodeID(high: 1, low: number), role: .coordinator)
        name = Self.name(identity.node)
        (self.time, self.network, self.ledger, self.settings) = (time, network, ledger, settings)
    }

    private static func name(_ node: NodeID) -> String { "peer-\(node.low)" }
    private static func address(_ node: NodeID) -> String { "\(name(node)):9000" }

    func start() {
        lifeCount += 1
        sentNotes = [:]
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
        life = Life(
            number: lifeCount, pool: WirePool(configuration), server: server, clocks: clocks)
        network.listen(
            Self.address(identity.node),
            SimulatedNetwork.Listener(name: name, identity: identity, loop: loop, server: server))
    }

    private func routes(_ clocks: SimulatedClocks) -> WireRoutes {
        var routes = WireRoutes()
        for method in [Method.query, .raftSnapshot, .partitionPull] {
            routes.on(method) { [ledger] call in
                guard let errand = ledger.errand(of: call.message) else {
                    return ledger.failed(
                        "a call that nobody made, of \(call.message.readableBytes) bytes")
                }
                errand.serve(call, clocks)
            }
        }
        routes.onMessage(.raft) { [weak self] in self?.hear($1, from: $0) }
        return routes
    }

    /// Kills the process. After a power cut, its peers get no connection reset.
    func crash(losesPower: Bool) {
        guard let life else { return }
        self.life = nil
        network.disconnect(Self.address(identity.node), name, resets: !losesPower)
        // Nothing that the dead process still sends reaches a peer.
        Task { await life.pool.shutdown() }
    }

    /// Shuts down gracefully, so that calls in flight may finish.
    func stop() async {
        guard let life else { return }
        self.life = nil
        await life.server.shutdown(deadline: life.pool.now + Self.drainTime)
        await life.pool.shutdown()
        network.disconnect(Self.address(identity.node), name, resets: true)
    }

    // MARK: One-way messages

    func sendNote(to peer: NodeID) {
        guard let life else { return }
        let number = sentNotes[peer, default: 0]
        sentNotes[peer] = number + 1
        var note = ByteBuffer(integer: life.number)
        note.writeInteger(number)
        let size = Int.random(in: 0...Self.noteBytesMax, using: &time.random)
        note.writeImmutableBuffer(WireContent.bytes(of: number, 0..<size))
        life.pool.send(.raft, to: peer, note)
    }

    private func hear(_ note: ByteBuffer, from peer: PeerIdentity) {
        var content = note
        guard let (life, number) = content.readMultipleIntegers(as: (UInt64, UInt64).self),
            WireContent.matches(content, of: number, from: 0)
        else { return ledger.failed("\(name) hears a message that nobody sent") }
        ledger.counts.notes += 1
        let sender = Sender(node: peer.node, life: life)
        let heard = heardNotes[sender, default: []]
        if heard.contains(number) {
            ledger.failed("\(name) hears message \(number) of \(peer.node.low) twice")
        }
        if ledger.isCalm, heard.count != number {
            ledger.failed(
                "\(name) hears message \(number) of \(peer.node.low) after \(heard.count) others")
        }
        heardNotes[sender, default: []].insert(number)
    }
}
