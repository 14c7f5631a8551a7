import NIOCore
import SwiftProtobuf

/// Adapts `ByteBuffer` to SwiftProtobuf, so that messages are encoded into and decoded from network
/// buffers without an intermediate array.
private struct MessageBytes: SwiftProtobufContiguousBytes {
    var buffer: ByteBuffer

    init(buffer: ByteBuffer) { self.buffer = buffer }
    init(repeating byte: UInt8, count: Int) {
        buffer = ByteBuffer(repeating: byte, count: count)
    }
    init<S: Sequence>(_ sequence: S) where S.Element == UInt8 {
        buffer = ByteBuffer(bytes: sequence)
    }

    var count: Int { buffer.readableBytes }

    func withUnsafeBytes<R>(_ body: (UnsafeRawBufferPointer) throws -> R) rethrows -> R {
        try buffer.withUnsafeReadableBytes(body)
    }

    mutating func withUnsafeMutableBytes<R>(
        _ body: (UnsafeMutableRawBufferPointer) throws -> R
    ) rethrows -> R {
        try buffer.withUnsafeMutableReadableBytes(body)
    }
}

extension ByteBuffer {
    /// Creates a buffer that holds the encoded message.
    package init(message: some SwiftProtobuf.Message) {
        do {
            let bytes: MessageBytes = try message.serializedBytes()
            self = bytes.buffer
        } catch {
            // proto3 has no required fields, and generated strings are valid UTF-8.
            preconditionFailure("a proto3 message can be written: \(error)")
        }
    }

    /// - Returns: `nil` if the readable bytes are not a valid message of this type.
    package func decoded<M: SwiftProtobuf.Message>(as type: M.Type = M.self) -> M? {
        try? M(serializedBytes: MessageBytes(buffer: self))
    }
}
