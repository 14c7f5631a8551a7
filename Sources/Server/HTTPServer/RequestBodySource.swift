import Core
import NIOCore
import ObjectStore
import S3

/// Decodes a request's body as it arrives: removes the framing, and verifies the length, the hash
/// and the chunk signatures. It is a class because the decoder must not be copied.
package final class RequestBodySource: ByteSource {
    private let exchange: Exchange
    private let protection: BodyProtection
    private var decoder: BodyDecoder
    private var piece = ByteBuffer()
    private var offset = 0
    private var isEnded = false
    package private(set) var trailingChecksum: ObjectChecksum?

    package init(_ exchange: Exchange, _ proof: SigV4Proof, _ protection: BodyProtection) {
        self.exchange = exchange
        self.protection = protection
        decoder = BodyDecoder(
            payload: proof.payload, signing: proof.chunks, bytes: protection.bytes)
    }

    /// - Throws: ``S3Error`` for a body that does not match the request's headers.
    package func next() async throws -> ByteBuffer? {
        while !isEnded {
            if let payload = try payload() { return payload }
            guard let next = try await exchange.nextPiece() else {
                try finish()
                try await exchange.grant?.checkBeforeCommit()
                break
            }
            try await exchange.grant?.check()
            piece = next
            offset = 0
        }
        return nil
    }

    /// The next payload in the current piece, as a slice without a copy.
    ///
    /// Like ``finish()``, it is not inlined and has no typed errors. Otherwise Swift 6.3.1's
    /// optimizer crashes when it splits ``next()``.
    @inline(never)
    private func payload() throws -> ByteBuffer? {
        let range = try piece.withUnsafeReadableBytes { try decoder.next($0, at: &offset) }
        guard let range else { return nil }
        return piece.getSlice(at: piece.readerIndex + range.lowerBound, length: range.count)
    }

    @inline(never)
    private func finish() throws {
        let trailers = try decoder.finish()
        isEnded = true
        if protection.trailerName != nil {
            trailingChecksum = try protection.checksum(in: trailers).map { ObjectChecksum($0) }
        } else {
            _ = try protection.checksum(in: trailers)
        }
    }
}

extension Exchange {
    /// Reads and verifies a whole small body, such as an XML or JSON document.
    ///
    /// - Parameter checksumCoversBody: Whether a checksum header covers this body, and not the
    ///   object that the request completes.
    /// - Parameter reserve: Called with the body's maximum size, before any of it is read.
    package func collect(
        _ proof: SigV4Proof, bytesMax: Int, checksumCoversBody: Bool = true,
        tooLarge: S3ErrorCode = .malformedXML, reserve: (Int) async throws -> Void = { _ in }
    ) async throws -> [UInt8] {
        let headers = checksumCoversBody ? head.headers : head.headers.withoutChecksums
        let protection = try BodyProtection(headers, payload: proof.payload)
        guard protection.bytes ?? 0 <= bytesMax else { throw S3Error(tooLarge) }
        try await reserve(protection.bytes ?? bytesMax)
        let source = RequestBodySource(self, proof, protection)
        var bytes: [UInt8] = []
        bytes.reserveCapacity(protection.bytes ?? 0)
        while let piece = try await source.next() {
            guard bytes.count + piece.readableBytes <= bytesMax else { throw S3Error(tooLarge) }
            bytes.append(contentsOf: piece.readableBytesView)
        }
        if let md5 = protection.md5, Digest.of(bytes, .md5) != md5 { throw S3Error(.badDigest) }
        let declared = protection.checksum.map { ObjectChecksum($0) } ?? source.trailingChecksum
        if let declared {
            let actual = ChecksumHasher.of(bytes, declared.algorithm.s3Algorithm)
            guard actual.bytes == declared.value else { throw S3Error(.badDigest) }
        }
        return bytes
    }
}

extension S3Headers {
    fileprivate var withoutChecksums: S3Headers {
        var rest = S3Headers()
        for field in self
        where ChecksumAlgorithm(headerName: field.name) == nil
            && field.name != "x-amz-sdk-checksum-algorithm"
        { rest.append(field.name, field.value) }
        return rest
    }
}
