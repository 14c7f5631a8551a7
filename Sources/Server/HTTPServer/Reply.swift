import HTTPTypes
import NIOCore
import ObjectStore

/// The answer to a request, not yet sent.
package struct Reply {
    package typealias Write = @Sendable ([ByteBuffer]) async throws -> Void

    package enum Body {
        case none
        case bytes(ByteBuffer)
        case object(ObjectBody)
        /// Of unknown length. The closure passes its pieces to a function that returns once the
        /// socket has taken them.
        case stream(@Sendable (@escaping Write) async throws -> Void)
        /// To a HEAD: what the body would be long.
        case omitted(length: Int)
    }

    package var status: Int
    package var fields: HTTPFields
    package var body: Body
    /// S3's code, for logs and metrics; empty where all went well.
    package var code = ""
    /// The body goes on until the connection ends, so its duration is no latency.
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
        case .object(let body): body.whole == nil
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
