import Core
import NIOCore

/// The first bytes of a direct connection, and the only ones that its client sends. On such a
/// connection a storage node sends encrypted chunks to a gateway without TLS.
///
/// | bytes | field |                                             |
/// |------:|-------|---------------------------------------------|
/// |     4 | magic | `dstd`                                      |
/// |    16 | node  | which of the nodes behind the port is meant |
/// |    32 | token | one-time, from the TLS call `chunk.direct`  |
///
/// The server then sends frames: a transfer's number (8 bytes) and length (4), little-endian, and
/// that many bytes. The first frame is empty, and confirms the token.
struct DirectPreface: Equatable, Sendable {
    static let magic: [UInt8] = Array("dstd".utf8)
    static let tokenBytes: Int = 32
    static let frameHeaderBytes: Int = 12

    let node: NodeID
    let token: [UInt8]

    var bytes: ByteBuffer { ByteBuffer(bytes: Self.magic + node.bytes + token) }

    static func frameHeader(transfer: UInt64, length: Int) -> ByteBuffer {
        var header = ByteBufferAllocator().buffer(capacity: frameHeaderBytes)
        header.writeMultipleIntegers(transfer, UInt32(length), endianness: .little)
        return header
    }

    static func detect(in buffer: ByteBuffer) -> ProtocolDetector.Verdict {
        var buffer = buffer
        guard magic.starts(with: buffer.readableBytesView.prefix(magic.count)) else {
            return .garbage
        }
        guard buffer.readBytes(length: magic.count) != nil,
            let node = buffer.readBytes(length: NodeID.byteCount).flatMap({ NodeID(bytes: $0) }),
            let token = buffer.readBytes(length: tokenBytes)
        else { return .needMore }
        return .direct(DirectPreface(node: node, token: token))
    }
}
