import NIOCore
import NIOHTTP1

/// A channel handler that reads and discards a limited amount of input after a parse error: bytes
/// that are not HTTP, or a head beyond the decoder's limits. A client that is still sending can
/// then read its 400 and the end of the stream. No other handler reads after an error, so without
/// this one both sides would wait until the idle timeout.
///
/// Earlier requests may still be running, and closing the connection would cancel them. So it is
/// closed only after all responses are sent, of which the 400 is the last. Until then, a client
/// that exceeds the limit is not read from.
final class UnreadableRequest: ChannelDuplexHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundIn = ByteBuffer

    /// Bytes discarded, counted from zero again after the last response; `nil` before a parse
    /// error.
    private var dropped: Int?
    private var hasResponded = false
    private var isFull: Bool { (dropped ?? 0) > HTTPLimits.drainedBytesMax }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if case ByteToMessageDecoderError.dataReceivedInErrorState(_, let bytes) = error {
            dropped = (dropped ?? 0) + bytes.readableBytes
            if isFull, hasResponded { context.close(promise: nil) }
        } else {
            if error is HTTPParserError { dropped = 0 }
            context.fireErrorCaught(error)
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        context.fireChannelReadComplete()
        if dropped != nil { read(context: context) }
    }

    func read(context: ChannelHandlerContext) {
        if !isFull { context.read() }
    }

    /// The server closes its output after the last response.
    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case ChannelEvent.outputClosed = event {
            hasResponded = true
            if dropped != nil {
                dropped = 0
                context.read()
            }
        }
        context.fireUserInboundEventTriggered(event)
    }
}
