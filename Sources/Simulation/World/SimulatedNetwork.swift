import Core
import DequeModule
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
    private var connections: [UInt64: Connection] = [:]
    private var nextConnection: UInt64 = 0
    /// Directed: "from>to", by names of nodes.
    private var cuts: Set<String> = []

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

    func cut(from: String, to: String) { cuts.insert("\(from)>\(to)") }

    /// All links are whole again; what they held back arrives.
    func mend() {
        cuts = []
        for id in connections.keys.sorted() { connections[id]?.resume() }
    }

    func mend(from: String, to: String) {
        cuts.remove("\(from)>\(to)")
        for id in connections.keys.sorted() { connections[id]?.resume() }
    }

    func reset(from caller: String, to callee: String) {
        for (id, connection) in connections.sorted(by: { $0.key < $1.key })
        where connection.client.name == caller && connection.server.name == callee {
            connections[id] = nil
            connection.lose(caller, resets: true)
        }
    }

    func isCut(from: String, to: String) -> Bool {
        !cuts.isEmpty && cuts.contains("\(from)>\(to)")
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
            guard let listener = listeners["\(place)"],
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
        let connection = Connection(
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

/// Two ends, and what is under way between them.
private final class Connection: @unchecked Sendable {
    typealias End = (name: String, channel: SimulatedChannel)

    private enum Piece {
        case bytes(ByteBuffer)
        case end
    }

    /// One direction. None of its pieces overtakes another: each arrival is that of the first.
    private final class Way: @unchecked Sendable {
        let sender: End
        let receiver: End
        var pieces = Deque<Piece>()
        var lastArrival: UInt64 = 0
        /// Arrivals that wait until the link is whole again.
        var heldCount = 0

        init(from sender: End, to receiver: End) {
            (self.sender, self.receiver) = (sender, receiver)
        }
    }

    private unowned let network: SimulatedNetwork
    private let time: SimulatedTime
    let client: End
    let server: End
    var onEnd: (() -> Void)?
    private let ways: [Way]
    private let tap: CallTap?
    private var closedEnds = 0

    init(network: SimulatedNetwork, time: SimulatedTime, client: End, server: End) {
        self.network = network
        self.time = time
        self.client = client
        self.server = server
        ways = [Way(from: client, to: server), Way(from: server, to: client)]
        tap = network.callListeners.map { CallTap(from: client.name, to: server.name, $0) }
        for way in ways {
            way.sender.channel.carry = { [weak self] in self?.carry($0, way) }
            way.sender.channel.onClose = { [weak self] in self?.closed(way) }
        }
    }

    func joins(_ name: String) -> Bool { client.name == name || server.name == name }

    private func carry(_ bytes: ByteBuffer, _ way: Way) {
        if way.sender.channel === server.channel { tap?.leave(bytes) } else { tap?.setOut(bytes) }
        var rest = bytes
        if let place = network.split(ofBytes: rest.readableBytes),
            let first = rest.readSlice(length: place)
        {
            send(.bytes(first), way)
        }
        send(.bytes(rest), way)
    }

    private func send(_ piece: Piece, _ way: Way) {
        way.pieces.append(piece)
        planArrival(way)
    }

    private func isCut(_ way: Way) -> Bool {
        network.isCut(from: way.sender.name, to: way.receiver.name)
    }

    private func planArrival(_ way: Way) {
        if isCut(way) {
            way.heldCount += 1
            return
        }
        way.lastArrival = max(time.now + network.delay(from: way.sender.name), way.lastArrival)
        // Both keep the connection alive until the last piece is there.
        time.after(way.lastArrival - time.now) { self.arrive(way) }
    }

    private func arrive(_ way: Way) {
        if isCut(way) {
            way.heldCount += 1
            return
        }
        let (sender, receiver) = (way.sender.channel, way.receiver.channel)
        switch way.pieces.popFirst() {
        case .bytes(let bytes):
            receiver.loop.turn {
                if receiver === self.server.channel, receiver.isActive { self.tap?.arrive(bytes) }
                receiver.arrive(bytes)
                sender.loop.turn { sender.landed(bytes.readableBytes) }
            }
        case .end: receiver.loop.turn { receiver.end() }
        case nil: break
        }
    }

    func resume() {
        for way in ways {
            let count = way.heldCount
            way.heldCount = 0
            for _ in 0..<count { planArrival(way) }
        }
    }

    private func closed(_ way: Way) {
        closedEnds += 1
        send(.end, way)
        if closedEnds == 2 { onEnd?() }
    }

    /// The process at one end is gone.
    func lose(_ name: String, resets: Bool) {
        for end in [client, server] {
            end.channel.carry = nil
            end.channel.onClose = nil
            if end.name == name || resets {
                end.channel.loop.turn { end.channel.close(promise: nil) }
            }
        }
    }
}
