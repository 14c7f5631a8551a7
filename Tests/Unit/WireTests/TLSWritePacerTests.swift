import NIOCore
import NIOEmbedded
import Testing

@testable import Wire

/// A socket that takes a number of flushes, and is not writable afterwards.
private final class Socket: ChannelOutboundHandler {
    typealias OutboundIn = ByteBuffer

    var flushesLeft = 0
    var flushed: [Int] = [0]
    var bytes = ByteBuffer()
    var isOutputClosed = false

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        flushed[flushed.count - 1] += bytes.writeImmutableBuffer(unwrapOutboundIn(data))
        promise?.succeed()
    }

    func flush(context: ChannelHandlerContext) {
        flushed.append(0)
        flushesLeft -= 1
        (context.channel as? EmbeddedChannel)?.isWritable = flushesLeft > 0
    }

    func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        guard mode == .output else { return context.close(promise: promise) }
        isOutputClosed = true
        promise?.succeed()
    }
}

struct TLSWritePacerTests {
    private let socket = Socket()
    private let channel = EmbeddedChannel()
    private let slice = TLSWritePacer.sliceBytes
    private let body = ByteBuffer(bytes: (0..<200_000).map { UInt8($0 % 251) })

    init() throws {
        try channel.pipeline.syncOperations.addHandlers([socket, TLSWritePacer()])
        try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
    }

    private func allow(flushes: Int) {
        socket.flushesLeft = flushes
        channel.isWritable = true
        channel.pipeline.fireChannelWritabilityChanged()
    }

    @Test func `a slow socket gets slices, and a half-close follows the last`() throws {
        allow(flushes: 1)
        channel.write(ByteBuffer(string: "head"), promise: nil)
        let written = channel.writeAndFlush(body)
        let closed = channel.close(mode: .output)
        #expect(socket.flushed == [slice, 0] && !socket.isOutputClosed)
        #expect(channel.pipeline.syncOperations.outboundBufferedBytes() == 200_004 - slice)
        allow(flushes: 10)
        #expect(socket.flushed == [slice, slice, slice, 200_004 - 3 * slice, 0])
        #expect(socket.bytes.readString(length: 4) == "head" && socket.bytes == body)
        try #require(socket.isOutputClosed)
        try written.and(closed).map { _ in }.wait()
    }

    @Test func `closing fails the writes that wait`() throws {
        allow(flushes: 1)
        let written = channel.writeAndFlush(body)
        let closed = channel.close(mode: .output)
        try channel.close().wait()
        #expect(throws: ChannelError.ioOnClosedChannel) { try written.wait() }
        #expect(throws: ChannelError.ioOnClosedChannel) { try closed.wait() }
        #expect(socket.bytes.readableBytes == slice)
    }
}
