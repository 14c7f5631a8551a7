import Foundation
import Logging
import NIOCore

/// Pauses a listener that lacks the resources to accept. The waiting connection keeps the socket
/// readable, so the event loop would spin.
///
/// NIO's `AcceptBackoffHandler` does not prevent that: it delays the next read, but after a failed
/// `accept` the current one stays pending.
final class AcceptBackoff: ChannelInboundHandler {
    typealias InboundIn = any Channel

    private static let pause = TimeAmount.milliseconds(100)
    private static let warningInterval = TimeAmount.seconds(10)

    private let logger: Logger
    private var nextWarning = NIODeadline.distantPast

    init(logger: Logger) { self.logger = logger }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard let code = (error as? IOError)?.errnoCode,
            [EMFILE, ENFILE, ENOBUFS, ENOMEM].contains(code)
        else { return context.fireErrorCaught(error) }
        // Setting the option fails only once the listener is closed.
        let channel = context.channel
        _ = channel.setOption(.autoRead, value: false)
        context.eventLoop.scheduleTask(in: Self.pause) {
            _ = channel.setOption(.autoRead, value: true)
        }
        guard nextWarning <= context.eventLoop.now else { return }
        nextWarning = context.eventLoop.now + Self.warningInterval
        logger.warning(
            "cannot accept connections: out of file descriptors or memory",
            metadata: ["error": "\(String(cString: strerror(code)))"])
    }
}
