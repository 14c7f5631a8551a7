import Core
import NIOCore
import SwiftProtobuf

extension WirePool {
    // MARK: Unary calls

    package func call(
        _ method: Method, to node: NodeID, _ message: ByteBuffer, deadline: NIODeadline
    ) async throws(WireError) -> ByteBuffer {
        try await call(method, .node(node), message, deadline: deadline).reply
    }

    package func call<Reply: SwiftProtobuf.Message>(
        _ method: Method, to node: NodeID, _ message: some SwiftProtobuf.Message,
        deadline: NIODeadline, tag: UInt32? = nil, as reply: Reply.Type = Reply.self
    ) async throws(WireError) -> Reply {
        let answer = try await call(
            method, .node(node), ByteBuffer(message: message), deadline: deadline, tag: tag)
        return try Self.decode(answer.reply)
    }

    /// The callback form; `done` is called exactly once, on a loop.
    package func call(
        _ method: Method, to node: NodeID, _ message: ByteBuffer, deadline: NIODeadline,
        done: @escaping @Sendable (Result<ByteBuffer, WireError>) -> Void
    ) {
        let (stream, link) = prepare(
            method, .node(node), message, deadline: deadline, isUnary: true)
        link.open(stream, .unary(done))
    }

    /// Calls whoever is at `address` (`host:port`): before ids are known.
    package func call<Reply: SwiftProtobuf.Message>(
        _ method: Method, address: String, _ message: some SwiftProtobuf.Message,
        deadline: NIODeadline, as reply: Reply.Type = Reply.self
    ) async throws(WireError) -> (peer: PeerIdentity, reply: Reply) {
        let answer = try await call(
            method, .address(address), ByteBuffer(message: message), deadline: deadline)
        guard let peer = answer.peer else { throw .malformedReply("the sender is unknown") }
        return (peer, try Self.decode(answer.reply))
    }

    /// The node that answers at `address`, whatever its role; `nil` if none does.
    package func identify(address: String, deadline: NIODeadline) async -> PeerIdentity? {
        let (stream, link) = prepare(
            .formationProbe, .address(address), ByteBuffer(), deadline: deadline, isUnary: true)
        return await withCheckedContinuation { continuation in
            link.open(
                stream,
                .unary { result in
                    switch result {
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
        typealias Answer = Result<(PeerIdentity?, ByteBuffer), WireError>
        let (stream, link) = prepare(method, target, message, deadline: deadline, isUnary: true)
        stream.tag = tag
        let answer: Answer = await withTaskCancellationHandler {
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
        return try answer.get()
    }

    // MARK: Streams

    /// Opens a stream: `message`, then raw bytes both ways. Errors come by the stream.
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

    /// The same for a request without a body: one frame.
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

    /// The callback form: no task, no continuation. Events come on the connection's loop.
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
    ///   - bodyBytesMax: Of the reply. If they fit the stream's first window, it is not reopened.
    ///   - lendsBytes: The reply's body comes as slices of the connection's receive buffer.
    ///     A slice that outlives `onEvent` costs a copy of that whole buffer.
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
