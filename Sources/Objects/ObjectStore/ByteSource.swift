import NIOCore

/// The body of a write, as a stream that one reader pulls. Nothing is read ahead, so back-pressure
/// reaches the client's socket.
package protocol ByteSource {
    /// - Returns: The next piece, of any size above 0; `nil` at the end.
    /// - Throws: If the body is invalid or incomplete: a wrong chunk signature or payload SHA-256,
    ///   a truncated body, or a disconnected client. Nothing is committed then. An implementation
    ///   must finish all verification before it returns `nil`.
    mutating func next() async throws -> ByteBuffer?

    /// The checksum declared in an HTTP trailer. Read once, after ``next()`` has returned `nil`.
    var trailingChecksum: ObjectChecksum? { get }
}

extension ByteSource {
    package var trailingChecksum: ObjectChecksum? { nil }
}

/// A body that is entirely in memory.
package struct BufferSource: ByteSource {
    private var buffer: ByteBuffer?
    package init(_ buffer: ByteBuffer) { self.buffer = buffer.readableBytes > 0 ? buffer : nil }
    package mutating func next() async throws -> ByteBuffer? {
        defer { buffer = nil }
        return buffer
    }
}
