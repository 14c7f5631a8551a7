import Core
import Logging
import Messages
import NIOCore
import NIOSSL
import Synchronization

/// A coordinator's endpoint for nodes that request or renew a certificate. ``PortListener`` hands
/// it the connections with ALPN `dst-join/1`. They need no client certificate, so their number and
/// duration are limited.
package final class EnrolmentServer: Sendable {
    package typealias Handler = @Sendable (ProtoCertificateRequest) async -> ProtoCertificateReply

    private struct State {
        var handler: Handler?
        /// The number of open connections.
        var count = 0
    }

    private let certificates: NodeCertificates
    private let logger: Logger
    private let logLimiter = LogRateLimiter()
    private let state = Mutex(State())

    package init(certificates: NodeCertificates, logger: Logger) {
        self.certificates = certificates
        self.logger = logger
    }

    /// Sets the handler. Until then every request is refused, and the joining node retries.
    package func serve(_ handler: @escaping Handler) { state.withLock { $0.handler = handler } }

    /// Installs TLS and the join protocol in the channel's pipeline.
    ///
    /// - Throws: If there are too many connections, or this node cannot issue certificates. The
    ///   caller then closes the connection.
    func initialize(_ channel: any Channel) throws {
        guard let context = try certificates.contexts().enrolment else {
            throw ChannelError.operationUnsupported
        }
        let isAdmitted = state.withLock { state in
            guard state.count < WireLimits.enrolmentsMax else { return false }
            state.count += 1
            return true
        }
        guard isAdmitted else { throw ChannelError.operationUnsupported }
        channel.closeFuture.whenComplete { _ in self.state.withLock { $0.count -= 1 } }
        try channel.pipeline.syncOperations.addHandlers([
            NIOSSLServerHandler(context: context),
            ByteToMessageHandler(EnrolmentDecoder()),
            EnrolmentServerHandler(self),
        ])
    }

    fileprivate func handle(_ request: ProtoCertificateRequest) async -> ProtoCertificateReply {
        guard let handler = state.withLock({ $0.handler }) else {
            return .with { $0.refusal = "the coordinator is not part of a cluster yet" }
        }
        return await handler(request)
    }

    fileprivate func failed(_ peer: SocketAddress?, _ error: any Error) {
        guard logLimiter.admit() != nil else { return }
        logger.notice(
            "a joining node disconnected: check that its join token is for this cluster",
            metadata: ["peer": "\(peer?.description ?? "unknown")", "error": "\(error)"])
    }
}

/// Serves one connection: reads one request, sends the reply and closes.
private final class EnrolmentServerHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let server: EnrolmentServer
    private var hasRequest = false
    private var timer: Scheduled<Void>?

    init(_ server: EnrolmentServer) { self.server = server }

    func handlerAdded(context: ChannelHandlerContext) {
        let channel = context.channel
        timer = context.eventLoop.scheduleTask(in: WireLimits.enrolmentTimeout) {
            channel.close(promise: nil)
        }
    }

    func handlerRemoved(context: ChannelHandlerContext) { timer?.cancel() }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !hasRequest else { return }
        hasRequest = true
        guard let request = unwrapInboundIn(data).decoded(as: ProtoCertificateRequest.self) else {
            return errorCaught(context: context, error: EnrolmentError.malformed)
        }
        let server = server
        let channel = context.channel
        Task {
            let reply = EnrolmentChannel.write(
                await server.handle(request), to: channel.allocator)
            try? await channel.writeAndFlush(reply)
            try? await channel.close()
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if !hasRequest { server.failed(context.remoteAddress, error) }
        context.close(promise: nil)
    }
}
