import Core
import NIOCore
import Wire

/// The network between simulated nodes: byte streams that arrive in order, after a delay.
///
/// As with TCP, loss shows as delay. A cut link holds bytes back until it is healed, unless the
/// node protocol's timeouts or a node's restart break the connection first.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class SimulatedNetwork: @unchecked Sendable {
    /// The background faults of all links. Times are in nanoseconds.
    struct Faults {
        var delayMax: UInt64 = 500_000
        /// One write in this many is late by up to ``latenessMax``, as after packet loss; 0: none.
        var lateOneIn = 0
        var latenessMax: UInt64 = 1_000_000_000
        /// One new connection in this many is reset within one of the ``resetAges``, as by a
        /// firewall that drops its state; 0: none.
        var resetOneIn = 0
        /// One call in this many is refused by its server as overloaded; 0: none.
        var refusedOneIn = 0
        /// Whether one write may arrive in two parts, so that a connection can break between them.
        var splitsPieces = false
        /// By node: the maximum extra delay of everything that it sends.
        var slow: [String: UInt64] = [:]
    }

    private static let packetBytes = 1_460
    private static let resetAges: [UInt64] = [2_000_000, 200_000_000, 20_000_000_000]

    /// One direction between two nodes, by their names.
    struct Link: Hashable {
        let from: String
        let to: String
    }

    /// The process that listens at an address.
    struct Listener {
        var name: String
        var identity: PeerIdentity
        var loop: SimulatedLoop
        var server: WireServer
    }

    private let time: SimulatedTime
    var faults = Faults()
    /// Applies to connections opened after it is set.
    var callListeners: CallListeners?
    private var listeners: [String: Listener] = [:]
    /// The result of discovery: each coordinator's latest address, by name.
    private var coordinators: [String: String] = [:]
    var seeds: [String] { coordinators.values.sorted() }
    private var connections: [UInt64: SimulatedConnection] = [:]
    private var nextConnection: UInt64 = 0
    private var cuts: Set<Link> = []

    init(_ time: SimulatedTime) { self.time = time }

    // MARK: Nodes

    func listen(_ address: String, _ listener: Listener) { listeners[address] = listener }

    func coordinator(_ name: String, isAt address: String) { coordinators[name] = address }

    /// Removes the process at `address`. With `resets` its connections break at once, as when a
    /// kernel resets them. Otherwise its peers must time out, as when the machine is gone too.
    func disconnect(_ address: String, _ name: String, resets: Bool) {
        listeners[address] = nil
        for id in connections.keys.sorted() {
            guard let connection = connections[id], connection.joins(name) else { continue }
            connections[id] = nil
            connection.lose(name, resets: resets)
        }
    }

    // MARK: Links

    func cut(from: String, to: String) { cuts.insert(Link(from: from, to: to)) }

    /// Heals all links, which then deliver what they held back.
    func heal() {
        cuts = []
        for id in connections.keys.sorted() { connections[id]?.resume() }
    }

    func heal(from: String, to: String) {
        cuts.remove(Link(from: from, to: to))
        for id in connections.keys.sorted() { connections[id]?.resume() }
    }

    func reset(from caller: String, to callee: String) {
        for (id, connection) in connections.sorted(by: { $0.key < $1.key })
        where connection.client.name == caller && connection.server.name == callee {
            connections[id] = nil
            connection.lose(caller, resets: true)
        }
    }

    var hasCuts: Bool { !cuts.isEmpty }

    func isCut(from: String, to: String) -> Bool {
        hasCuts && cuts.contains(Link(from: from, to: to))
    }

    func delay(from name: String) -> UInt64 {
        guard let slowness = faults.slow[name] else { return delay() }
        return delay() + .random(in: 0...slowness, using: &time.random)
    }

    private func delay() -> UInt64 {
        if faults.lateOneIn > 0,
            Int.random(in: 0..<faults.lateOneIn, using: &time.random) == 0
        {
            return .random(in: 1...faults.latenessMax, using: &time.random)
        }
        return .random(in: 50_000...max(50_001, faults.delayMax), using: &time.random)
    }

    /// The offset at which a write of `count` bytes is split; `nil` if it is not. Larger writes are
    /// split more often.
    func split(ofBytes count: Int) -> Int? {
        guard faults.splitsPieces,
            count > Int.random(in: 1...Self.packetBytes, using: &time.random)
        else { return nil }
        return .random(in: 1..<count, using: &time.random)
    }

    func refusesCall() -> Bool {
        faults.refusedOneIn > 0
            && Int.random(in: 0..<faults.refusedOneIn, using: &time.random) == 0
    }

    // MARK: Connecting

    /// - Returns: The client's channel and the server's identity. The future fails at once if
    ///   nothing listens at the address, and after `timeout` if the server is unreachable.
    func connect(
        from name: String, _ identity: PeerIdentity, _ loop: SimulatedLoop, to place: HostPort,
        timeout: UInt64
    ) -> EventLoopFuture<(any Channel, PeerIdentity)> {
        let promise = loop.makePromise(of: (any Channel, PeerIdentity).self)
        time.after(delay(from: name) * 2) { [self] in
            // Every live process listens. A dead one must not finish a handshake: its queued
            // messages would pass for those of its successor.
            let isAlive = listeners.values.contains { $0.loop === loop }
            guard isAlive, let listener = listeners["\(place)"],
                !isCut(from: name, to: listener.name), !isCut(from: listener.name, to: name),
                !listener.loop.isPaused
            else {
                let isRefused = listeners["\(place)"] == nil
                time.after(isRefused ? 0 : timeout) {
                    loop.runInLoop { promise.fail(Unreachable(isRefused: isRefused)) }
                }
                return
            }
            join(name, identity, loop, listener, promise)
        }
        return promise.futureResult
    }

    private func join(
        _ name: String, _ identity: PeerIdentity, _ loop: SimulatedLoop, _ listener: Listener,
        _ promise: EventLoopPromise<(any Channel, PeerIdentity)>
    ) {
        let id = nextConnection
        nextConnection += 1
        let connection = SimulatedConnection(
            network: self, time: time,
            client: (name, SimulatedChannel(loop)),
            server: (listener.name, SimulatedChannel(listener.loop)))
        connections[id] = connection
        connection.onEnd = { [weak self] in self?.connections[id] = nil }
        let resetOneIn = faults.resetOneIn
        if resetOneIn > 0, Int.random(in: 0..<resetOneIn, using: &time.random) == 0 {
            let age = Self.resetAges.randomElement(using: &time.random) ?? 0
            time.after(.random(in: 0...age, using: &time.random)) { [weak self] in self?.reset(id) }
        }
        let near = connection.client.channel
        let far = connection.server.channel
        listener.loop.runInLoop {
            do {
                far.activate()
                try listener.server.accept(far, from: identity)
            } catch {
                far.close(promise: nil)
            }
        }
        loop.runInLoop {
            near.activate()
            promise.succeed((near, listener.identity))
        }
    }

    private func reset(_ id: UInt64) {
        guard faults.resetOneIn > 0, let connection = connections.removeValue(forKey: id) else {
            return
        }
        connection.lose(connection.client.name, resets: true)
    }

    struct Unreachable: Error, CustomStringConvertible {
        var isRefused: Bool
        var description: String { isRefused ? "connection refused" : "no answer in time" }
    }
}
