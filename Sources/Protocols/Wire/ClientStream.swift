import NIOCore
import SwiftProtobuf

/// An event on a client's stream. The last one is always `end` or `failed`.
package enum StreamEvent: Sendable, Equatable {
    /// The reply's message.
    case reply(ByteBuffer)
    /// Part of the reply's body. Call ``ClientStream/consumed(_:)`` after processing it.
    case bytes(ByteBuffer)
    /// The response is complete.
    case end
    case failed(WireError)
}

/// The caller's handle on a streaming call, which ``WirePool`` opens. It writes the request's body
/// and reads the reply. Thread-safe for one writer and one reader.
package final class ClientStream: Sendable {
    private let stream: WireStream
    /// `nil` for streams opened with `onEvent`.
    private let mailbox: BodyMailbox?

    init(_ stream: WireStream, mailbox: BodyMailbox?) {
        self.stream = stream
        self.mailbox = mailbox
    }

    /// Cancels an unfinished call whose response can no longer be read.
    deinit { if mailbox != nil, !stream.isOver.load(ordering: .acquiring) { cancel() } }

    package var eventLoop: any EventLoop { stream.inbox.eventLoop }

    // MARK: Request body

    /// Sends raw bytes, waiting while ``WireLimits/queuedBytesHigh`` are queued.
    package func write(_ bytes: ByteBuffer) async throws(WireError) {
        try await stream.write(bytes)
    }

    /// Queues raw bytes without waiting. `end` marks them as the last.
    /// - Returns: `false` if the queue has reached its high-water mark. The caller should then wait
    ///   for ``onWritable(_:)``.
    @discardableResult package func enqueue(_ bytes: ByteBuffer, end: Bool = false) -> Bool {
        stream.enqueue(bytes, end: end)
    }

    /// Calls `body` once, on the event loop, when the queue is below its high-water mark or the
    /// call has ended.
    package func onWritable(_ body: @escaping @Sendable () -> Void) { stream.whenWritable(body) }

    /// Marks the end of the request's body.
    package func finish() { _ = stream.enqueue(ByteBuffer(), end: true) }

    /// Cancels the call and notifies the server. Has no effect once the call has ended.
    package func cancel() {
        stream.inbox.perform { [stream] in stream.cancel() }
    }

    // MARK: Reply (not for streams opened with `onEvent`)

    /// Waits for the reply's message. If the reply has no body, this is the whole response.
    package func reply() async throws(WireError) -> ByteBuffer { try await reader.reply() }

    package func reply<Reply: SwiftProtobuf.Message>(
        as type: Reply.Type
    ) async throws(WireError) -> Reply {
        let bytes = try await reply()
        guard let reply = bytes.decoded(as: type) else {
            throw .malformedReply("the message cannot be decoded")
        }
        return reply
    }

    /// Returns the next bytes of the reply's body, or `nil` at the end. Bytes returned earlier
    /// count as consumed, which lets the peer send more.
    package func next() async throws(WireError) -> ByteBuffer? { try await reader.next() }

    /// For streams opened with `onEvent`: reports processed bytes, which lets the peer send more.
    package func consumed(_ bytes: Int) { stream.consumed(bytes) }

    private var reader: BodyMailbox {
        guard let mailbox else {
            preconditionFailure("a stream with onEvent delivers its events there")
        }
        return mailbox
    }
}
