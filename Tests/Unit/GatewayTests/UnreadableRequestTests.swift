import NIOCore
import NIOEmbedded
import NIOHTTP1
import Testing

@testable import HTTPServer
@testable import Gateway

/// What follows bytes that are not HTTP.
@Suite struct UnreadableRequestTests {
    /// Counts what is asked of the socket.
    private final class Reads: ChannelOutboundHandler {
        typealias OutboundIn = ByteBuffer
        var count = 0

        func read(context: ChannelHandlerContext) {
            count += 1
            context.read()
        }
    }

    /// An earlier request was cut off, complete as it was.
    @Test func `after a parse error, a connection stops reading and closes after its responses`()
        throws
    {
        let reads = Reads()
        let channel = EmbeddedChannel()
        let pipeline = channel.pipeline.syncOperations
        try pipeline.addHandlers([reads, UnreadableRequest()])
        channel.connect(to: try SocketAddress(ipAddress: "127.0.0.1", port: 1), promise: nil)
        let drop = { (count: Int) in
            let bytes = ByteBuffer(repeating: 0, count: count)
            pipeline.fireErrorCaught(
                ByteToMessageDecoderError.dataReceivedInErrorState(
                    HTTPParserError.invalidMethod, bytes))
            pipeline.fireChannelReadComplete()
        }
        pipeline.fireErrorCaught(HTTPParserError.invalidMethod)
        drop(HTTPLimits.drainedBytesMax)
        #expect(reads.count == 1)
        drop(1)
        channel.read()
        #expect(reads.count == 1 && channel.isActive)

        pipeline.fireUserInboundEventTriggered(ChannelEvent.outputClosed)
        #expect(reads.count == 2)
        drop(HTTPLimits.drainedBytesMax)
        #expect(reads.count == 3 && channel.isActive)
        drop(1)
        #expect(!channel.isActive)
        #expect(throws: HTTPParserError.invalidMethod) { try channel.throwIfErrorCaught() }
    }

    @Test func `an upload is stored even if its client sends more than the declared length`()
        async throws
    {
        try await GatewayFixture.with { fixture in
            _ = try await fixture.send("PUT", "/bucket")
            fixture.chunks.hold()
            let connection = try await RawConnection.open(fixture.port)
            let body = [UInt8](repeating: 1, count: 100_000)
            let surplus = [UInt8](repeating: 0, count: HTTPLimits.drainedBytesMax + 100_000)
            try await connection.send(fixture.request("PUT", "/bucket/k", body: body) + surplus)
            try await eventually { fixture.chunks.heldCount == 3 }
            fixture.chunks.release()
            #expect(try await connection.response().status == 200)
            #expect(try await connection.response().status == 400)
            #expect(await connection.isClosedByServer())
            #expect(try await fixture.send("GET", "/bucket/k").body == body)
        }
    }
}
