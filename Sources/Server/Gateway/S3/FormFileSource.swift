import HTTPServer
import NIOCore
import ObjectStore
import S3

/// Decodes the file of a form upload as it arrives. It ends only after the whole body has been read
/// and the file's size checked, so that an invalid upload is never committed.
final class FormFileSource: ByteSource {
    private let exchange: Exchange
    private var decoder: FormDecoder
    private let size: FileSizeRange
    private var isEnded = false

    /// - Parameter decoder: A decoder that has already returned the form's fields.
    init(_ exchange: Exchange, _ decoder: FormDecoder, size: FileSizeRange) {
        self.exchange = exchange
        self.decoder = decoder
        self.size = size
    }

    func next() async throws -> ByteBuffer? {
        while !isEnded {
            if let bytes = try fileBytes() { return bytes }
            guard let piece = try await exchange.nextPiece() else {
                try finish()
                try await exchange.grant?.checkBeforeCommit()
                break
            }
            try await exchange.grant?.check()
            piece.withUnsafeReadableBytes { decoder.append($0) }
        }
        return nil
    }

    /// Not inlined, for the reason given in ``RequestBodySource``.
    @inline(never)
    private func fileBytes() throws -> ByteBuffer? {
        guard let bytes = try decoder.fileBytes() else { return nil }
        try size.check(atLeast: decoder.fileSize)
        return ByteBuffer(bytes: bytes)
    }

    @inline(never)
    private func finish() throws {
        try decoder.finish()
        try size.check(atMost: decoder.fileSize)
        isEnded = true
    }
}
