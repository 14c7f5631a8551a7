import HTTPTypes
import NIOCore
import NIOHTTP1
import S3

/// The bytes of a response's head (RFC 9112). `HTTPField` admits no line break, so users' text
/// cannot add a field.
struct ResponseHead {
    static let continuation = ByteBuffer(staticString: "HTTP/1.1 100 Continue\r\n\r\n")
    static let badRequest = ByteBuffer(
        staticString: "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
    static let lastChunk = ByteBuffer(staticString: "0\r\n\r\n")

    private var buffer: ByteBuffer

    /// - Parameter extraBytes: Space for a body that is appended.
    init(status: Int, _ fields: HTTPFields, extraBytes: Int = 0) {
        buffer = ByteBufferAllocator().buffer(capacity: HTTPLimits.usualHeadBytes + extraBytes)
        buffer.writeString(
            status == 200
                ? "HTTP/1.1 200 OK\r\n"
                : "HTTP/1.1 \(status) \(HTTPResponseStatus(statusCode: status).reasonPhrase)\r\n")
        for field in fields { append(field) }
    }

    mutating func append(_ field: HTTPField) {
        field.withUnsafeBytesOfValue { append(field.name.rawName, $0) }
    }

    /// - Parameter value: Of this server's own making.
    mutating func append(_ name: String, trusted value: String) {
        value.withBytes { append(name, $0) }
    }

    private mutating func append(_ name: String, _ value: TextBytes) {
        name.withBytes { name in
            let count = name.count + value.count + 4
            _ = buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: count) { line in
                line.copyMemory(from: UnsafeRawBufferPointer(name))
                (line[name.count], line[name.count + 1]) = (UInt8(ascii: ":"), UInt8(ascii: " "))
                UnsafeMutableRawBufferPointer(rebasing: line[(name.count + 2)...])
                    .copyMemory(from: UnsafeRawBufferPointer(value))
                (line[count - 2], line[count - 1]) = (UInt8(ascii: "\r"), UInt8(ascii: "\n"))
                return count
            }
        }
    }

    consuming func finish() -> ByteBuffer {
        buffer.writeStaticString("\r\n")
        return buffer
    }

    /// A piece of a body of unknown length. An empty piece would end the body, and gives nothing.
    static func chunk(_ piece: ByteBuffer) -> [ByteBuffer] {
        guard piece.readableBytes > 0 else { return [] }
        let size = ByteBuffer(string: String(piece.readableBytes, radix: 16) + "\r\n")
        return [size, piece, ByteBuffer(staticString: "\r\n")]
    }
}
