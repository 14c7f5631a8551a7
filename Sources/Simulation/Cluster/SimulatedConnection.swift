import DequeModule
import NIOCore

/// A connection in a ``SimulatedNetwork``: its two channels, and the bytes in flight between them.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class SimulatedConnection: @unchecked Sendable {
    typealias End = (name: String, channel: SimulatedChannel)

    let client: End
    let server: End
    var onEnd: (() -> Void)?
    private let directions: [Direction]
    private var closedEnds = 0

    init(network: SimulatedNetwork, time: SimulatedTime, client: End, server: End) {
        self.client = client
        self.server = server
        let tap = network.callListeners.map { CallTap(from: client.name, to: server.name, $0) }
        directions = [
            Direction(from: client, to: server, isToServer: true, tap, network, time),
            Direction(from: server, to: client, isToServer: false, tap, network, time),
        ]
        for direction in directions {
            direction.sender.onFlush = { direction.carry($0) }
            direction.sender.onClose = { [weak self] in self?.closed(direction) }
        }
    }

    func joins(_ name: String) -> Bool { client.name == name || server.name == name }

    /// Sends the bytes that a cut link has held back.
    func resume() { for direction in directions { direction.resume() } }

    private func closed(_ direction: Direction) {
        closedEnds += 1
        direction.send(.end)
        if closedEnds == 2 { onEnd?() }
    }

    /// Closes the end at node `name`, and with `resets` the other end too.
    func lose(_ name: String, resets: Bool) {
        for end in [client, server] {
            end.channel.onFlush = nil
            end.channel.onClose = nil
            if end.name == name || resets {
                end.channel.loop.runInLoop { end.channel.close(promise: nil) }
            }
        }
    }
}

/// One direction of a connection. Pieces stay in order: each arrival event delivers the oldest.
private final class Direction: SimulatedEvent, @unchecked Sendable {
    enum Piece {
        case bytes(ByteBuffer)
        case end
    }

    let sender: SimulatedChannel
    private let receiver: SimulatedChannel
    private let link: SimulatedNetwork.Link
    /// Whether it leads from the client to the server. Responses go the other way.
    private let isToServer: Bool
    private let tap: CallTap?
    private unowned let network: SimulatedNetwork
    private let time: SimulatedTime
    private var pieces = Deque<Piece>()
    private var lastArrival: UInt64 = 0
    /// Arrivals that wait for the link to be healed.
    private var heldCount = 0

    init(
        from sender: SimulatedConnection.End, to receiver: SimulatedConnection.End,
        isToServer: Bool, _ tap: CallTap?, _ network: SimulatedNetwork, _ time: SimulatedTime
    ) {
        self.sender = sender.channel
        self.receiver = receiver.channel
        link = SimulatedNetwork.Link(from: sender.name, to: receiver.name)
        self.isToServer = isToServer
        self.tap = tap
        self.network = network
        self.time = time
    }

    private var isCut: Bool { network.isCut(from: link.from, to: link.to) }

    func carry(_ bytes: ByteBuffer) {
        if isToServer { tap?.callerSent(bytes) } else { tap?.calleeSent(bytes) }
        var rest = bytes
        if let place = network.split(ofBytes: rest.readableBytes),
            let first = rest.readSlice(length: place)
        {
            send(.bytes(first))
        }
        send(.bytes(rest))
    }

    func send(_ piece: Piece) {
        pieces.append(piece)
        scheduleArrival()
    }

    func resume() {
        let count = heldCount
        heldCount = 0
        for _ in 0..<count { scheduleArrival() }
    }

    private func scheduleArrival() {
        if isCut { return heldCount += 1 }
        lastArrival = max(time.now + network.delay(from: link.from), lastArrival)
        time.after(lastArrival - time.now, self)
    }

    /// Delivers the oldest piece.
    func fire() {
        if isCut { return heldCount += 1 }
        switch pieces.popFirst() {
        case .bytes(let bytes): receiver.loop.runInLoop { self.land(bytes) }
        case .end: receiver.loop.runInLoop { self.receiver.end() }
        case nil: break
        }
    }

    private func land(_ bytes: ByteBuffer) {
        if isToServer, receiver.isActive { tap?.calleeReceived(bytes) }
        receiver.arrive(bytes)
        let count = bytes.readableBytes
        sender.loop.runInLoop { self.sender.bytesDelivered(count) }
    }
}
