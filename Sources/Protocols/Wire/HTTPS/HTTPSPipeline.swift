import Logging
import NIOCore
import NIOSSL
import NIOTLS

/// Installs the TLS handlers between an HTTPS client's socket and the handlers that serve plain
/// HTTP.
package enum HTTPSPipeline {
    /// Whether the connection is HTTPS. Call it on the channel's event loop.
    package static func isInstalled(on channel: any Channel) -> Bool {
        (try? channel.pipeline.syncOperations.context(handlerType: TLSWritePacer.self)) != nil
    }

    /// `1.2` or `1.3`; `nil` for a connection that has closed or does not use TLS.
    package static func version(on channel: any Channel) async -> String? {
        switch try? await channel.nioSSL_tlsVersion().get() {
        case .tlsv12: "1.2"
        case .tlsv13: "1.3"
        default: nil
        }
    }

    static func install(
        on channel: any Channel, context: NIOSSLContext, handshakeTimeout: TimeAmount,
        logger: Logger
    ) throws {
        // NIOSSL merges all reads of one event-loop iteration into one buffer, and backpressure
        // counts buffers, not bytes.
        try channel.syncOptions?.setOption(.maxMessagesPerRead, value: 1)
        try channel.syncOptions?.setOption(.writeBufferWaterMark, value: TLSWritePacer.waterMark)
        let reader = PartialRecordReader()
        try channel.pipeline.syncOperations.addHandlers([
            reader, NIOSSLServerHandler(context: context),
            TLSObserver(reader: reader, timeout: handshakeTimeout, logger: logger), TLSWritePacer(),
        ])
    }
}

/// Requests another read after one that held only part of a TLS record. NIOSSL hides the end of
/// such a read from later handlers, so a handler that requests each read itself would stall.
private final class PartialRecordReader: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    var hasPlaintext = false

    func channelReadComplete(context: ChannelHandlerContext) {
        context.fireChannelReadComplete()
        if !hasPlaintext { context.read() }
        hasPlaintext = false
    }
}

/// Sits after the TLS handler. It limits the handshake's duration, logs handshake failures, and
/// reports to `PartialRecordReader` that a read produced plaintext.
private final class TLSObserver: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let reader: PartialRecordReader
    private let timeout: TimeAmount
    private let logger: Logger
    /// `nil` once the handshake is complete.
    private var timer: Scheduled<Void>?

    init(reader: PartialRecordReader, timeout: TimeAmount, logger: Logger) {
        self.reader = reader
        self.timeout = timeout
        self.logger = logger
    }

    func handlerAdded(context: ChannelHandlerContext) {
        let channel = context.channel
        timer = context.eventLoop.scheduleTask(in: timeout) { channel.close(promise: nil) }
    }

    func handlerRemoved(context: ChannelHandlerContext) { timer?.cancel() }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        reader.hasPlaintext = true
        context.fireChannelRead(data)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case TLSUserEvent.handshakeCompleted = event { timer.take()?.cancel() }
        context.fireUserInboundEventTriggered(event)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if case NIOSSLError.handshakeFailed(let reason) = error {
            logger.debug(
                "HTTPS handshake failed",
                metadata: [
                    "reason": "\(reason)",
                    "peer": "\(context.channel.remoteAddress?.ipAddress ?? "unknown")",
                ])
        }
        context.fireErrorCaught(error)
    }
}
