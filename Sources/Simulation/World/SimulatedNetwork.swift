import Core
import NIOCore
import Wire

/// Connections between simulated nodes: streams of bytes that arrive in order and late, or not at
/// all where a link is cut.
///
/// What TCP does about loss is delay: a cut link holds bytes back until it is whole again, and the
/// node protocol's own deadlines break the connection meanwhile, or the restart of a node does.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class SimulatedNetwork: @unchecked Sendable {
    /// How links behave; nanoseconds.
    struct Weather {
        var delayMax: UInt64 = 500_000
        /// One in so many pieces is late by up to ``latenessMax``, as after a loss; 0: none.
        var lateOneIn = 0
        var latenessMax: UInt64 = 1_000_000_000
        /// One in so many new connections is reset before it is as old as one of ``frailAges``, as
        /// firewalls do that forget it; 0: none.
        var frailOneIn = 0
        /// One in so many calls is refused by its server, as if there were too many; 0: none.
        var refusedOneIn = 0
        /// Whether what is written at once may arrive in two parts, and so be lost by half.
        var splitsPieces = false
        /// By how much all that leaves a node is late, at most.
        var slow: [String: UInt64] = [:]
    }

    private static let packetBytes = 1_460
    private static let frailAges: [UInt64] = [2_000_000, 200_000_000, 20_000_000_000]

    /// One direction between two nodes, by their names.
    struct Link: Hashable {
        let from: String
        let to: String
    }

    /// Who listens at an address.
    struct Listener {
        var name: String
        var identity: PeerIdentity
        var loop: SimulatedLoop
        var server: WireServer
    }

    private let time: SimulatedTime
    var weather = Weather()
    /// Of connections that are made from now on.
    var callListeners: CallListeners?
    private var listeners: [String: Listener] = [:]
    /// What discovery finds, by name: where each coordinator was started last.
    private var coordinators: [String: String] = [:]
    var seeds: [String] { coordinators.values.sorted() }
    private var connections: [UInt64: SimulatedConnection] = [:]
    private var nextConnection: UInt64 = 0
    private var cuts: Set<Link> = []

    init(_ time: SimulatedTime) { self.time = time }

    // MARK: Nodes

    func listen(_ address: String, _ listener: Listener) { listeners[address] = listener }

    func coordinator(_ name: String, isAt address: String) { coordinators[name] = address }

    /// The process at `address` is gone: its connections break at once, as a kernel resets them,
    /// or, where its machine is gone too, by silence.
    func silence(_ address: String, _ name: String, resets: Bool) {
        listeners[address] = nil
        for id in connections.keys.sorted() {
            guard let connection = connections[id], connection.joins(name) else { continue }
            connections[id] = nil
            connection.lose(name, resets: resets)
        }
    }

    // MARK: Links

    func cut(from: String, to: String) { cuts.insert(Link(from: from, to: to)) }

    /// All links are whole again; what they held back arrives.
    func mend() {
        cuts = []
        for id in connections.keys.sorted() { connections[id]?.resume() }
    }

    func mend(from: String, to: String) {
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
        guard let slowness = weather.slow[name] else { return delay() }
        return delay() + .random(in: 0...slowness, using: &time.random)
    }

    private func delay() -> UInt64 {
        if weather.lateOneIn > 0,
            Int.random(in: 0..<weather.lateOneIn, using: &time.random) == 0
        {
            return .random(in: 1...weather.latenessMax, using: &time.random)
        }
        return .random(in: 50_000...max(50_001, weather.delayMax), using: &time.random)
    }

    /// Where a piece of so many bytes is split, the larger the more likely; `nil`: nowhere.
    func split(ofBytes count: Int) -> Int? {
        guard weather.splitsPieces,
            count > Int.random(in: 1...Self.packetBytes, using: &time.random)
        else { return nil }
        return .random(in: 1..<count, using: &time.random)
    }

    func refusesCall() -> Bool {
        weather.refusedOneIn > 0
            && Int.random(in: 0..<weather.refusedOneIn, using: &time.random) == 0
    }

    // MARK: Connecting

    /// - Returns: Both ends joined, or a failure: refused at once, or late where nobody answers.
    func connect(
        from name: String, _ identity: PeerIdentity, _ loop: SimulatedLoop, to place: HostPort,
        timeout: UInt64
    ) -> EventLoopFuture<(any Channel, PeerIdentity)> {
        let promise = loop.makePromise(of: (any Channel, PeerIdentity).self)
        time.after(delay(from: name) * 2) { [self] in
            // Every process listens. One that has ended finishes no handshake: what it had queued
            // would pass for the words of the next one of its name.
            let isAlive = listeners.values.contains { $0.loop === loop }
            guard isAlive, let listener = listeners["\(place)"],
                !isCut(from: name, to: listener.name), !isCut(from: listener.name, to: name),
                !listener.loop.isStill
            else {
                let isRefused = listeners["\(place)"] == nil
                time.after(isRefused ? 0 : timeout) {
                    loop.turn { promise.fail(Unreachable(isRefused: isRefused)) }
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
        let frailty = weather.frailOneIn
        if frailty > 0, Int.random(in: 0..<frailty, using: &time.random) == 0 {
            let age = Self.frailAges.randomElement(using: &time.random) ?? 0
            time.after(.random(in: 0...age, using: &time.random)) { [weak self] in self?.reset(id) }
        }
        let (near, far) = (connection.client.channel, connection.server.channel)
        listener.loop.turn {
            do {
                far.activate()
                try listener.server.accept(far, from: identity)
            } catch {
                far.close(promise: nil)
            }
        }
        loop.turn {
            near.activate()
            promise.succeed((near, listener.identity))
        }
    }

    private func reset(_ id: UInt64) {
        guard weather.frailOneIn > 0, let connection = connections.removeValue(forKey: id) else {
            return
        }
        connection.lose(connection.client.name, resets: true)
    }

    struct Unreachable: Error, CustomStringConvertible {
        var isRefused: Bool
        var description: String { isRefused ? "connection refused" : "no answer in time" }
    }
}
