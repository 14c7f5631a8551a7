import NIOCore
import NIOHTTP1

/// What comes behind bytes that are not HTTP, or a head beyond the decoder's limits, is read and
/// dropped for a while: a client that is still sending gets to read its 400, and the end. Without
/// this it would wait, and so would we, until the connection counts as idle: behind an error nobody
/// else reads.
///
/// Requests before it may still be at work, and end with their connection. So that is closed only
/// when all answers are out, the 400 being the last; a client that sends much more has to wait.
final class UnreadableRequest: ChannelDuplexHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundIn = ByteBuffer

    /// Bytes dropped so far, counted anew from the last answer on; `nil` while all can be read.
    private var dropped: Int?
    private var isAnswered = false
    private var isFull: Bool { (dropped ?? 0) > HTTPLimits.drainedBytesMax }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if case ByteToMessageDecoderError.dataReceivedInErrorState(_, let bytes) = error {
            dropped = (dropped ?? 0) + bytes.readableBytes
            if isFull, isAnswered { context.close(promise: nil) }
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

    /// The server closes its side behind the last answer.
    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case ChannelEvent.outputClosed = event {
            isAnswered = true
            if dropped != nil {
                dropped = 0
                context.read()
            }
        }
        context.fireUserInboundEventTriggered(event)
    }
}
