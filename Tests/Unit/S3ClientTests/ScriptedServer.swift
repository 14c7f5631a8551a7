import HTTPTransport
import NIOCore
import NIOHTTP1
import NIOPosix
import S3Base
import S3Client
import Synchronization

/// An HTTP server on the loopback interface that sends the given responses in order.
final class ScriptedServer: ChannelInboundHandler, Sendable {
    typealias InboundIn = NIOHTTPServerRequestFull

    struct Response {
        var status = 200
        var body = ""
        /// Declared in `Content-Length` and never sent.
        var missingBytes = 0
        var closes = true
    }

    private let responses: [Response]
    private let received = Mutex<[NIOHTTPServerRequestFull]>([])

    /// Responses that the socket has taken in full, or whose connection has closed.
    let finished = Atomic(0)

    init(_ responses: Response...) { self.responses = responses }

    var requests: [NIOHTTPServerRequestFull] { received.withLock { $0 } }

    /// Listens while `body` runs. Its client retries twice.
    func run(limit: Duration = .seconds(60), _ body: (S3Client) async throws -> Void) async throws {
        try await listen { endpoint in
            try await body(
                S3Client(
                    .key(endpoint, SigV4Signer(accessKey: "a", secret: "s", region: "r")),
                    transport: TimedTransport(limit: limit, tls: nil), retryPauses: [.zero, .zero]))
        }
    }

    func listen(_ body: (HTTPEndpoint) async throws -> Void) async throws {
        let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandlers(
                        ByteToMessageHandler(HTTPRequestDecoder()),
                        NIOHTTPServerRequestAggregator(maxContentLength: 16 << 20), self)
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        defer { listener.close(promise: nil) }
        let endpoint = HTTPEndpoint(
            isSecure: false, host: "127.0.0.1", port: listener.localAddress?.port)
        try await body(endpoint)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let request = unwrapInboundIn(data)
        let number = received.withLock {
            $0.append(request)
            return $0.count
        }
        guard number <= responses.count else { return context.close(promise: nil) }
        let response = responses[number - 1]
        let length = response.body.utf8.count + response.missingBytes
        let text =
            "HTTP/1.1 \(response.status) Status\r\nconnection: close\r\netag: e\(number)\r\n"
            + "content-length: \(length)\r\n\r\n\(response.body)"
        let channel = context.channel
        channel.writeAndFlush(ByteBuffer(string: text)).whenComplete { _ in
            self.finished.add(1, ordering: .relaxed)
            if response.closes { channel.close(promise: nil) }
        }
    }
}
