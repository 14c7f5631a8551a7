import Core
import NIOCore
import SwiftProtobuf
import Synchronization

/// One incoming call, as its handler sees it. The handler responds with exactly one of `reply`,
/// `fail`, or `startReply` … `finish`; later responses are ignored.
///
/// All methods are thread-safe. They take effect on the connection's event loop, and those called
/// from one thread take effect in order.
package final class ServerCall: Sendable {
    package let peer: PeerIdentity
    package let method: Method
    /// The encoded request message.
    package let message: ByteBuffer
    package let deadline: NIODeadline
    package var eventLoop: any EventLoop { stream.inbox.eventLoop }
    /// The counters of the server that received the call.
    let counters: WireCounters
    private let stream: WireStream
    private let mailbox: Mutex<BodyMailbox?> = Mutex(nil)

    init(stream: WireStream, peer: PeerIdentity, counters: WireCounters) {
        self.counters = counters
        self.stream = stream
        self.peer = peer
        self.method = stream.method
        self.message = stream.message
        self.deadline = stream.deadline
    }

    /// Decodes the request message. Throws a `badRequest` failure to respond with.
    package func decode<M: SwiftProtobuf.Message>(
        _ type: M.Type = M.self
    ) throws(WireFailure) -> M {
        guard let message = message.decoded(as: type) else {
            throw WireFailure(.badRequest, "the message of \(method) is malformed")
        }
        return message
    }

    // MARK: Response

    /// Sends a complete response, without a body.
    package func reply(_ message: ByteBuffer) {
        stream.inbox.perform { [stream] in
            stream.connection?.reply(stream, message, isEnd: true)
        }
    }

    package func reply(_ message: some SwiftProtobuf.Message) {
        reply(ByteBuffer(message: message))
    }

    package func fail(_ failure: WireFailure) {
        stream.inbox.perform { [stream] in
            stream.connection?.fail(stream, failure)
        }
    }

    /// Calls `body` once, on the event loop, if the caller cancels, the deadline passes or the
    /// connection breaks before the response is complete. If that has already happened, `body` runs
    /// immediately.
    package func onCancel(_ body: @escaping @Sendable () -> Void) {
        stream.inbox.perform { [stream] in
            if stream.failure != nil {
                body()
            } else if !stream.isOver.load(ordering: .relaxed) {
                stream.cancelHandlers.append(body)
            }
        }
    }

    /// Whether the call has ended, so that the caller no longer waits for a response.
    package var isOver: Bool { stream.isOver.load(ordering: .acquiring) }

    // MARK: Request body

    /// Delivers the request's body, in order, on the event loop. Call this at most once; until
    /// then, up to one flow-control window is buffered. Report processed bytes with
    /// ``consumed(_:)``, which lets the peer send more.
    ///
    /// - Parameter lendsBytes: Delivers slices of the connection's receive buffer. A slice that
    ///   outlives the socket read causes a copy of that whole buffer.
    package func readBody(
        lendsBytes: Bool = false, _ receive: @escaping @Sendable (BodyEvent) -> Void
    ) {
        stream.inbox.perform { [stream] in
            stream.lendsBytes = lendsBytes
            stream.attach(
                .events { event in
                    switch event {
                    case .bytes(let bytes): receive(.bytes(bytes))
                    case .end: receive(.end)
                    case .failed(let error): receive(.failed(error))
                    case .reply: break
                    }
                })
        }
    }

    package func consumed(_ bytes: Int) { stream.consumed(bytes) }

    /// The async form of ``readBody(lendsBytes:_:)``, for a single reader. Returns the next bytes,
    /// or `nil` at the end.
    package func nextBody() async throws(WireError) -> ByteBuffer? {
        let mailbox = mailbox.withLock { mailbox -> BodyMailbox in
            if let mailbox { return mailbox }
            let made = BodyMailbox(stream)
            mailbox = made
            return made
        }
        mailbox.start()
        return try await mailbox.next()
    }

    // MARK: Streaming reply

    /// Sends the reply's message. Send the body with ``send(_:)``, then call ``finish()``.
    package func startReply(_ message: ByteBuffer) {
        stream.inbox.perform { [stream] in
            stream.connection?.reply(stream, message, isEnd: false)
        }
    }

    package func startReply(_ message: some SwiftProtobuf.Message) {
        startReply(ByteBuffer(message: message))
    }

    /// Sends raw bytes, waiting while ``WireLimits/queuedBytesHigh`` are queued.
    package func send(_ bytes: ByteBuffer) async throws(WireError) {
        try await stream.write(bytes)
    }

    /// Queues raw bytes without waiting. `end` marks them as the last, like ``finish()``.
    /// - Returns: `false` if the queue has reached its high-water mark. The caller should then wait
    ///   for ``onWritable(_:)``.
    @discardableResult package func enqueue(_ bytes: ByteBuffer, end: Bool = false) -> Bool {
        stream.enqueue(bytes, end: end)
    }

    /// Calls `body` once, on the event loop, when the queue is below its high-water mark or the
    /// call has ended.
    package func onWritable(_ body: @escaping @Sendable () -> Void) { stream.whenWritable(body) }

    package func finish() { _ = stream.enqueue(ByteBuffer(), end: true) }
}

/// An event in the delivery of a request's body.
package enum BodyEvent: Sendable {
    case bytes(ByteBuffer)
    case end
    /// The call has ended, and no more events follow.
    case failed(WireError)
}
