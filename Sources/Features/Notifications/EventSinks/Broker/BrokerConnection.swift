import Core
import HTTPTransport
import NIOCore
import NIOPosix
import NIOSSL

/// A connection for a line-based protocol, which one task uses at a time. Reads end at the
/// deadline and on cancellation.
struct BrokerConnection: Sendable {
    private typealias Input = AsyncThrowingStream<ByteBuffer, any Error>

    /// For a line, and for a payload.
    static let replyBytesMax = 64 << 10
    /// Reads that wait for the task. Each reply to a batch may come in a read of its own.
    private static let unreadMax = 1024

    let server: HostPort
    private let channel: any Channel
    private let input: Input
    private let arrivals: Input.Continuation
    private var buffer = ByteBuffer()
    private var deadline: Scheduled<Void>?

    init(to server: HostPort, within timeout: Duration) async throws {
        let (input, arrivals) = Input.makeStream(bufferingPolicy: .bufferingOldest(Self.unreadMax))
        let sizes = AdaptiveRecvByteBufferAllocator(minimum: 512, initial: 2048, maximum: 8192)
        // Several addresses may be tried at once. Only the one that connects gets the handler.
        let connecting = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .connectTimeout(TimeAmount(timeout))
            .channelOption(.recvAllocator, value: sizes)
            .channelOption(.autoRead, value: false)
            .connect(host: server.host, port: server.port)
        do {
            channel = try await Self.cancellable(connecting)
            try await channel.pipeline.addHandler(Reader(arrivals)).get()
            try await channel.setOption(.autoRead, value: true).get()
        } catch {
            connecting.whenSuccess { $0.close(promise: nil) }
            throw error
        }
        self.server = server
        self.input = input
        self.arrivals = arrivals
    }

    /// `get()` would ignore a cancellation.
    private static func cancellable(_ future: EventLoopFuture<any Channel>) async throws
        -> any Channel
    {
        let (results, continuation) = AsyncThrowingStream.makeStream(
            of: (any Channel).self, bufferingPolicy: .bufferingOldest(1))
        future.whenComplete { continuation.yield(with: $0) }
        for try await channel in results { return channel }
        throw CancellationError()
    }

    var isOpen: Bool { channel.isActive }

    func startTLS(_ context: NIOSSLContext) async throws {
        guard buffer.readableBytes == 0 else {
            throw SinkFailure("the server sent unexpected data before the TLS handshake")
        }
        let name = CertificateName(host: server.host)
        try await channel.eventLoop.submit { [channel] in
            try name.startTLS(on: channel.pipeline.syncOperations, context: context)
        }.get()
    }

    /// Replaces the previous deadline.
    mutating func close(after duration: Duration, because reason: String) {
        deadline?.cancel()
        deadline = channel.eventLoop.scheduleTask(in: TimeAmount(duration)) { [channel, arrivals] in
            arrivals.finish(throwing: SinkFailure(reason))
            channel.close(promise: nil)
        }
    }

    func close() {
        deadline?.cancel()
        channel.close(promise: nil)
    }

    /// A write that fails closes the connection, which the next read reports.
    func write(_ bytes: ByteBuffer) { channel.writeAndFlush(bytes, promise: nil) }

    /// - Returns: The next line without its CRLF.
    mutating func readLine() async throws -> String {
        while true {
            let unread = buffer.readableBytesView
            if let end = unread.firstIndex(of: UInt8(ascii: "\n")) {
                buffer.moveReaderIndex(to: end + 1)
                return String(decoding: unread[..<end].dropLast(), as: UTF8.self)
            }
            guard unread.count < Self.replyBytesMax else { throw Self.tooLong }
            try await fill()
        }
    }

    /// Reads `count` bytes and the CRLF after them.
    mutating func readPayload(_ count: Int) async throws -> [UInt8] {
        guard (0...Self.replyBytesMax).contains(count) else { throw Self.tooLong }
        while true {
            if let bytes = buffer.readBytes(length: count + 2) { return bytes.dropLast(2) }
            try await fill()
        }
    }

    private static let tooLong = SinkFailure("the response is too large")

    private mutating func fill() async throws {
        var reads = input.makeAsyncIterator()
        guard var next = try await reads.next() else { throw CancellationError() }
        buffer.discardReadBytes()
        buffer.writeBuffer(&next)
    }

    private final class Reader: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer

        private let arrivals: Input.Continuation

        init(_ arrivals: Input.Continuation) { self.arrivals = arrivals }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            if case .dropped = arrivals.yield(Self.unwrapInboundIn(data)) {
                errorCaught(context: context, error: BrokerConnection.tooLong)
            }
        }

        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            arrivals.finish(throwing: error)
            context.close(promise: nil)
        }

        func handlerRemoved(context: ChannelHandlerContext) {
            arrivals.finish(throwing: ChannelError.eof)
        }
    }
}
