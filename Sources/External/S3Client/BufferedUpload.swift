import NIOCore

/// One object store's protocol for writing an object in parts. One call at a time.
package protocol PartWriter: Sendable {
    func send(_ part: [UInt8]) async throws
    /// Sends the last part, which may be the only one, and makes the object visible.
    func finish(with part: [UInt8]) async throws
    func abort() async throws
}

/// Cuts a file into parts, holding one in memory.
package actor BufferedUpload {
    /// The smallest part of a multipart upload. Larger files use larger parts.
    private static let partBytesMin = 8 << 20
    private static let partsMax = 10_000

    private let writer: any PartWriter
    private let partBytes: Int
    private var part: [UInt8] = []

    package init(_ writer: any PartWriter, fileBytes: Int) {
        self.writer = writer
        partBytes = max(Self.partBytesMin, fileBytes / Self.partsMax + 1)
    }

    /// All parts but the last have the same size, as some services require.
    package func append(_ bytes: ByteBuffer) async throws {
        var bytes = bytes
        while bytes.readableBytes > 0 {
            if part.count == partBytes {
                try await writer.send(part)
                part.removeAll(keepingCapacity: true)
            }
            let count = min(bytes.readableBytes, partBytes - part.count)
            part.reserveCapacity(partBytes)
            bytes.withUnsafeReadableBytes {
                part.append(contentsOf: UnsafeRawBufferPointer(rebasing: $0[..<count]))
            }
            bytes.moveReaderIndex(forwardBy: count)
        }
    }

    package func finish() async throws { try await writer.finish(with: part) }

    package func abort() async throws {
        part = []
        try await writer.abort()
    }
}
