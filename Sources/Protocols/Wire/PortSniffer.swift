import Logging
import NIOCore

/// The first handler of every connection that ``PortListener`` accepts. It buffers input until it
/// has detected the protocol, installs that protocol's handlers, replays the buffered bytes to
/// them, and removes itself.
final class PortSniffer: ChannelDuplexHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = ByteBuffer

    private let configuration: PortListener.Configuration
    private let counters: PortCounters
    private var bytes = ByteBuffer()
    private var isDecided = false
    private var isReadDeferred = false
    private var timer: Scheduled<Void>?

    init(_ configuration: PortListener.Configuration, _ counters: PortCounters) {
        self.configuration = configuration
        self.counters = counters
    }

    func handlerAdded(context: ChannelHandlerContext) {
        let channel = context.channel
        timer = context.eventLoop.assumeIsolated().scheduleTask(in: configuration.sniffTimeout) {
            channel.close(promise: nil)
        }
    }

    func handlerRemoved(context: ChannelHandlerContext) { timer?.cancel() }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var more = unwrapInboundIn(data)
        bytes.writeBuffer(&more)
        guard !isDecided else { return }
        switch ProtocolDetector.detect(in: bytes) {
        case .needMore: break
        case .garbage: refuse(context, "neither TLS nor HTTP")
        case .http:
            guard let http = configuration.http else {
                refuse(context, "HTTP is not served here")
                return
            }
            guard countClient(context) else { return }
            handOver(context) { http(context.channel) }
        case .direct(let preface):
            guard let wire = configuration.sharedWire?(preface.node) ?? configuration.wire else {
                refuse(context, "the node protocol is not served here")
                return
            }
            handOver(context) {
                context.eventLoop.makeCompletedFuture {
                    try wire.directSessions.accept(context.channel, token: preface.token)
                }
            }
        case .tls(let alpn, let serverName) where alpn.contains(Handshake.alpn):
            let node = serverName.flatMap(Handshake.node(named:))
            guard let wire = configuration.sharedWire?(node) ?? configuration.wire else {
                refuse(context, "the node protocol is not served here")
                return
            }
            handOver(context) {
                context.eventLoop.makeCompletedFuture { try wire.initialize(context.channel) }
            }
        case .tls(let alpn, _) where alpn.contains(EnrolmentChannel.alpn):
            guard let enrolment = configuration.enrolment ?? configuration.sharedEnrolment?() else {
                refuse(context, "nodes join at coordinators only")
                return
            }
            handOver(context) {
                context.eventLoop.makeCompletedFuture { try enrolment.initialize(context.channel) }
            }
        case .tls:
            guard let tls = configuration.https, let http = configuration.http else {
                refuse(context, "TLS is for nodes only; HTTPS is not configured")
                return
            }
            guard countClient(context) else { return }
            handOver(context) {
                do {
                    try HTTPSPipeline.install(
                        on: context.channel, context: tls(),
                        handshakeTimeout: configuration.sniffTimeout, logger: configuration.logger)
                } catch {
                    return context.eventLoop.makeFailedFuture(error)
                }
                return http(context.channel)
            }
        }
    }

    /// Defers reads while the pipeline is being set up.
    func read(context: ChannelHandlerContext) {
        if isDecided { isReadDeferred = true } else { context.read() }
    }

    /// Counts an HTTP or HTTPS connection against the client limit.
    ///
    /// - Returns: `false`, after closing the connection, if the limit is exceeded and no idle
    ///   connection can be closed instead.
    private func countClient(_ context: ChannelHandlerContext) -> Bool {
        let counters = counters
        let count = counters.clients.add(1, ordering: .relaxed).newValue
        context.channel.closeFuture.whenComplete { _ in
            counters.clients.subtract(1, ordering: .relaxed)
        }
        guard
            count <= configuration.connectionsMax
                || configuration.http?.closeUnused(context.channel.localAddress?.port) == true
        else {
            counters.overLimit.add(1, ordering: .relaxed)
            refuse(context, "too many clients")
            return false
        }
        return true
    }

    /// Runs `initialize` to install the protocol's handlers, then replays the buffered bytes.
    private func handOver(
        _ context: ChannelHandlerContext, _ initialize: () -> EventLoopFuture<Void>
    ) {
        isDecided = true
        timer?.cancel()
        initialize().assumeIsolated().whenComplete { result in
            switch result {
            case .success: self.replayAndRemove(context)
            case .failure(let error): self.refuse(context, "\(error)")
            }
        }
    }

    private func replayAndRemove(_ context: ChannelHandlerContext) {
        guard context.channel.isActive else { return }
        context.fireChannelRead(wrapInboundOut(bytes))
        bytes = ByteBuffer()
        context.fireChannelReadComplete()
        if isReadDeferred { context.read() }
        context.pipeline.syncOperations.removeHandler(self, promise: nil)
    }

    private func refuse(_ context: ChannelHandlerContext, _ reason: String) {
        isDecided = true
        counters.refused.add(1, ordering: .relaxed)
        configuration.logger.debug(
            "connection closed",
            metadata: [
                "reason": "\(reason)",
                "peer": "\(context.channel.remoteAddress?.description ?? "unknown")",
            ])
        context.close(promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if isDecided { context.fireErrorCaught(error) } else { context.close(promise: nil) }
    }
}
