import HTTPTypes
import NIOCore
import ObjectStore

/// A response that has not been sent yet. A handler returns it, and ``Exchange`` sends it.
package struct Reply {
    package typealias Write = @Sendable ([ByteBuffer]) async throws -> Void

    package enum Body {
        case none
        case bytes(ByteBuffer)
        case object(ObjectBody)
        /// A body of unknown length. The closure passes its pieces to a function that returns once
        /// they have been written to the socket.
        case stream(@Sendable (@escaping Write) async throws -> Void)
        /// No body, in response to a HEAD. `length` is that of the body that a GET would return.
        case omitted(length: Int)
    }

    package var status: Int
    package var fields: HTTPFields
    package var body: Body
    /// S3's error code, for logs and metrics; empty on success.
    package var code = ""
    /// Whether the body continues until the connection ends, so that its duration is not a latency.
    package var isEndless = false
    /// The memory that a ``Body/stream(_:)`` holds while it is sent.
    package var streamBytes: Int = 0

    package init(_ status: Int, fields: HTTPFields = HTTPFields(), body: Body = .none) {
        self.status = status
        self.fields = fields
        self.body = body
    }

    package static func xml(_ status: Int, _ document: [UInt8]) -> Reply {
        var reply = Reply(status, body: .bytes(ByteBuffer(bytes: document)))
        reply.fields.append(HTTPField(name: .contentType, value: "application/xml"))
        return reply
    }

    package static func text(_ status: Int, _ text: String) -> Reply {
        var reply = Reply(status, body: .bytes(ByteBuffer(string: text)))
        reply.fields.append(HTTPField(name: .contentType, value: "text/plain; charset=utf-8"))
        return reply
    }

    /// Whether the body is produced while it is sent.
    package var isStreamed: Bool {
        switch body {
        case .none, .bytes, .omitted: false
        case .object(let body): body.buffered == nil
        case .stream: true
        }
    }

    /// The memory that it holds while it is sent. An object's body has a reservation of its own.
    package var bufferedBytes: Int {
        if case .bytes(let bytes) = body { bytes.readableBytes } else { streamBytes }
    }

    package var contentLength: Int? {
        switch body {
        case .none: status == 204 || status == 304 ? nil : 0
        case .bytes(let bytes): bytes.readableBytes
        case .object(let body): body.length
        case .stream: nil
        case .omitted(let length): length
        }
    }
}
