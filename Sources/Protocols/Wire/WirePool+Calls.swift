import Core
import NIOCore
import SwiftProtobuf

/// The ways to call a peer. A unary call exchanges one message each way. A streaming call also has
/// a body of raw bytes after the request's message, the reply's, or both.
extension WirePool {
    // MARK: Unary calls

    package func call(
        _ method: Method, to node: NodeID, _ message: ByteBuffer, deadline: NIODeadline
    ) async throws(WireError) -> ByteBuffer {
        try await call(method, .node(node), message, deadline: deadline).reply
    }

    /// - Parameter tag: Lets ``cancelCalls(to:tagged:)`` cancel this call.
    package func call<Reply: SwiftProtobuf.Message>(
        _ method: Method, to node: NodeID, _ message: some SwiftProtobuf.Message,
        deadline: NIODeadline, tag: UInt32? = nil, as reply: Reply.Type = Reply.self
    ) async throws(WireError) -> Reply {
        let response = try await call(
            method, .node(node), ByteBuffer(message: message), deadline: deadline, tag: tag)
        return try Self.decode(response.reply)
    }

    /// The callback form. `done` is called exactly once, on an event loop.
    package func call(
        _ method: Method, to node: NodeID, _ message: ByteBuffer, deadline: NIODeadline,
        done: @escaping @Sendable (Result<ByteBuffer, WireError>) -> Void
    ) {
        let (stream, link) = prepare(
            method, .node(node), message, deadline: deadline, isUnary: true)
        link.open(stream, .unary(done))
    }

    /// Calls the node at `address` (`host:port`), for callers that do not know its id yet.
    package func call<Reply: SwiftProtobuf.Message>(
        _ method: Method, address: String, _ message: some SwiftProtobuf.Message,
        deadline: NIODeadline, as reply: Reply.Type = Reply.self
    ) async throws(WireError) -> (peer: PeerIdentity, reply: Reply) {
        let response = try await call(
            method, .address(address), ByteBuffer(message: message), deadline: deadline)
        guard let peer = response.peer else { throw .malformedReply("the sender is unknown") }
        return (peer, try Self.decode(response.reply))
    }

    /// Returns the identity of the node at `address`, of any role; `nil` if no node responds.
    package func identify(address: String, deadline: NIODeadline) async -> PeerIdentity? {
        let (stream, link) = prepare(
            .formationProbe, .address(address), ByteBuffer(), deadline: deadline, isUnary: true)
        return await withCheckedContinuation { continuation in
            link.open(
                stream,
                .unary { result in
                    switch result {
                    // An error response identifies the peer too, because the handshake has
                    // succeeded.
                    case .success, .failure(.remote):
                        continuation.resume(returning: stream.connection?.peer)
                    case .failure: continuation.resume(returning: nil)
                    }
                })
        }
    }

    private static func decode<Reply: SwiftProtobuf.Message>(
        _ bytes: ByteBuffer
    ) throws(WireError) -> Reply {
        guard let reply = bytes.decoded(as: Reply.self) else {
            throw .malformedReply("the message cannot be decoded")
        }
        return reply
    }

    private func call(
        _ method: Method, _ target: PeerLink.Target, _ message: ByteBuffer, deadline: NIODeadline,
        tag: UInt32? = nil
    ) async throws(WireError) -> (peer: PeerIdentity?, reply: ByteBuffer) {
        typealias Response = Result<(PeerIdentity?, ByteBuffer), WireError>
        let (stream, link) = prepare(method, target, message, deadline: deadline, isUnary: true)
        stream.tag = tag
        let response: Response = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                link.open(
                    stream,
                    .unary { result in
                        let peer = stream.connection?.peer
                        continuation.resume(returning: result.map { (peer, $0) })
                    })
            }
        } onCancel: {
            stream.inbox.perform { stream.cancel() }
        }
        return try response.get()
    }

    // MARK: Streams

    /// Opens a stream: sends `message`, after which raw bytes can flow both ways. Errors are
    /// reported through the stream.
    package func open(
        _ method: Method, to node: NodeID, _ message: ByteBuffer, deadline: NIODeadline
    ) -> ClientStream {
        let (stream, link) = prepare(
            method, .node(node), message, deadline: deadline, isUnary: false)
        let mailbox = BodyMailbox(stream)
        link.open(stream, .mailbox(mailbox))
        return ClientStream(stream, mailbox: mailbox)
    }

    package func open(
        _ method: Method, to node: NodeID, _ message: some SwiftProtobuf.Message,
        deadline: NIODeadline
    ) -> ClientStream {
        open(method, to: node, ByteBuffer(message: message), deadline: deadline)
    }

    /// Opens a stream for a request without a body, which is sent as one frame.
    package func read(
        _ method: Method, to node: NodeID, _ message: some SwiftProtobuf.Message,
        deadline: NIODeadline
    ) -> ClientStream {
        let (stream, link) = prepare(
            method, .node(node), ByteBuffer(message: message), deadline: deadline, isUnary: true)
        let mailbox = BodyMailbox(stream)
        link.open(stream, .mailbox(mailbox))
        return ClientStream(stream, mailbox: mailbox)
    }

    /// The callback form, which needs no task. Events arrive on the connection's event loop.
    package func open(
        _ method: Method, to node: NodeID, _ message: ByteBuffer, deadline: NIODeadline,
        onEvent: @escaping @Sendable (StreamEvent) -> Void
    ) -> ClientStream {
        let (stream, link) = prepare(
            method, .node(node), message, deadline: deadline, isUnary: false)
        link.open(stream, .events(onEvent))
        return ClientStream(stream, mailbox: nil)
    }

    /// The callback form for a request without a body: one frame.
    ///
    /// - Parameters:
    ///   - bodyBytesMax: The largest expected reply body. If it fits in the stream's initial
    ///     window, no WINDOW frames are sent for the stream.
    ///   - lendsBytes: Delivers the reply's body as slices of the connection's receive buffer. A
    ///     slice that outlives `onEvent` causes a copy of that whole buffer.
    package func read(
        _ method: Method, to node: NodeID, _ message: ByteBuffer, deadline: NIODeadline,
        bodyBytesMax: Int = .max, lendsBytes: Bool = false,
        onEvent: @escaping @Sendable (StreamEvent) -> Void
    ) -> ClientStream {
        let (stream, link) = prepare(
            method, .node(node), message, deadline: deadline, isUnary: true)
        stream.bodyBytesMax = bodyBytesMax
        stream.lendsBytes = lendsBytes
        link.open(stream, .events(onEvent))
        return ClientStream(stream, mailbox: nil)
    }
}
