import Core
import Foundation
import Messages
import NIOCore
import NIOEmbedded
import Synchronization
import Testing

@testable import Wire

@Suite(.timeLimit(.minutes(1))) struct DirectTests {
    private final class Events: Sendable {
        let state = Mutex<(bytes: [UInt8], end: String?)>(([], nil))

        func take(_ event: DirectEvent) {
            state.withLock { state in
                switch event {
                case .bytes(let bytes): state.bytes += bytes.readableBytesView
                case .end: state.end = "end"
                case .failed: state.end = "failed"
                }
            }
        }
    }

    private func confirmed() throws -> (EmbeddedChannel, DirectReceiver) {
        let channel = EmbeddedChannel()
        try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
        let receiver = DirectReceiver(channel: channel, session: 1)
        try channel.pipeline.syncOperations.addHandler(receiver)
        #expect(receiver.expect { _ in } == nil)
        try channel.writeInbound(DirectPreface.frameHeader(transfer: 0, length: 0))
        return (channel, receiver)
    }

    @Test(arguments: [1, 5, 12, 100])
    func `frames may be split anywhere, and those of unknown transfers are dropped`(step: Int)
        throws
    {
        let (channel, receiver) = try confirmed()
        let events = Events()
        let number = try #require(receiver.expect(events.take))
        var input = DirectPreface.frameHeader(transfer: 77, length: 2)
        input.writeBytes([9, 9])
        input.writeImmutableBuffer(DirectPreface.frameHeader(transfer: number, length: 3))
        input.writeBytes([1, 2, 3])
        while input.readableBytes > 0 {
            let piece = input.readSlice(length: min(step, input.readableBytes))
            try channel.writeInbound(try #require(piece))
        }
        #expect(events.state.withLock { $0 == ([1, 2, 3], "end") })
    }

    @Test(arguments: [true, false])
    func `a connection that stalls or trickles fails its transfers`(trickles: Bool) throws {
        let (channel, receiver) = try confirmed()
        let events = Events()
        let number = try #require(receiver.expect(events.take))
        receiver.markDue(number)
        try channel.writeInbound(DirectPreface.frameHeader(transfer: number, length: 100))
        for _ in 0..<(trickles ? 4 : 2) {
            #expect(channel.isActive)
            if trickles { try channel.writeInbound(ByteBuffer(bytes: [0])) }
            channel.embeddedEventLoop.advanceTime(by: WireLimits.directStallInterval)
        }
        #expect(events.state.withLock { $0.end } == "failed")
        #expect(receiver.expect { _ in } == nil)
    }

    @Test func `a token admits one connection`() async throws {
        let addresses = AddressTable()
        let storage = try await LoopbackNode(1, role: .storage, addresses: addresses)
        let gateway = try await LoopbackNode(2, role: .gateway, addresses: addresses)
        var routes = WireRoutes()
        routes.on(.directOffer) { [sessions = storage.server.directSessions] in sessions.offer($0) }
        storage.server.setRoutes(routes)
        let reply = try await gateway.pool.call(
            .directOffer, to: storage.id, ByteBuffer(), deadline: .now() + .seconds(30))
        let token = Array(try #require(reply.decoded(as: ProtoDirectOffer.self)).token)
        func isAdmitted(_ token: [UInt8]) -> Bool {
            (try? storage.server.directSessions.accept(EmbeddedChannel(), token: token)) != nil
        }
        #expect([token.reversed(), token, token].map(isAdmitted) == [false, true, false])
        await gateway.stop()
        await storage.stop()
    }

    @Test func `the preface is distinguished from other protocols`() {
        let preface = DirectPreface(node: NodeID(high: 1, low: 2), token: Array(0..<32))
        #expect(ProtocolDetector.detect(in: preface.bytes) == .direct(preface))
        for length in 1..<preface.bytes.readableBytes {
            #expect(
                preface.bytes.getSlice(at: 0, length: length).map(ProtocolDetector.detect)
                    == .needMore)
        }
        #expect(ProtocolDetector.detect(in: ByteBuffer(string: "delete")) == .garbage)
    }
}
