import Messages
import NIOCore
import SwiftProtobuf

/// The framing of the join protocol, with which a node obtains its certificate from a coordinator.
/// It runs over TLS with ALPN `dst-join/1`. Each side sends one message, prefixed with its length
/// (u32, big-endian).
enum EnrolmentChannel {
    static let alpn = "dst-join/1"

    static func write(_ message: some SwiftProtobuf.Message, to allocator: ByteBufferAllocator)
        -> ByteBuffer
    {
        let bytes = ByteBuffer(message: message)
        var buffer = allocator.buffer(capacity: bytes.readableBytes + 4)
        buffer.writeInteger(UInt32(bytes.readableBytes))
        buffer.writeImmutableBuffer(bytes)
        return buffer
    }
}

/// Splits the byte stream into length-prefixed messages.
struct EnrolmentDecoder: ByteToMessageDecoder {
    typealias InboundOut = ByteBuffer

    mutating func decode(
        context: ChannelHandlerContext, buffer: inout ByteBuffer
    ) throws -> DecodingState {
        guard let length = buffer.getInteger(at: buffer.readerIndex, as: UInt32.self) else {
            return .needMoreData
        }
        guard length <= WireLimits.enrolmentBytesMax else { throw EnrolmentError.malformed }
        guard buffer.readableBytes >= 4 + Int(length) else { return .needMoreData }
        buffer.moveReaderIndex(forwardBy: 4)
        guard let message = buffer.readSlice(length: Int(length)) else { return .needMoreData }
        context.fireChannelRead(wrapInboundOut(message))
        return .continue
    }

    mutating func decodeLast(
        context: ChannelHandlerContext, buffer: inout ByteBuffer, seenEOF: Bool
    ) throws -> DecodingState {
        try decode(context: context, buffer: &buffer)
    }
}

/// The reason that a certificate request got no reply. The caller tries another coordinator, and
/// retries later.
package enum EnrolmentError: Error, Equatable, CustomStringConvertible {
    case unreachable(String)
    /// The peer is not a coordinator of the CA that the join token or previous certificate names.
    case notTrusted(String)
    case malformed
    case noReply

    package var description: String {
        switch self {
        case .unreachable(let text): text
        case .notTrusted(let text): text
        case .malformed: "received a message that is not part of the join protocol"
        case .noReply: "the connection ended without a reply"
        }
    }
}
