import Core

/// The size and digests that a request's headers declare for its body, or the trailer that will
/// carry a checksum.
package struct BodyProtection: Sendable {
    /// Payload bytes, framing not counted; `nil` with chunked transfer encoding and no length.
    package let bytes: Int?
    /// `Content-MD5`: 16 bytes.
    package let md5: [UInt8]?
    /// The algorithm of the checksum to compute and store with the object.
    package let algorithm: ChecksumAlgorithm?
    /// From the header; one in the trailer comes later.
    package let checksum: ChecksumValue?
    /// The name of the checksum header in the trailer.
    package let trailerName: String?

    package init(_ headers: S3Headers, payload: PayloadMode) throws(S3Error) {
        bytes = try Self.bytes(headers, payload: payload)
        md5 = try Self.md5(headers)
        checksum = try ChecksumValue(in: headers)
        if let checksum, checksum.isComposite {
            throw S3Error(
                .invalidRequest, "Value for \(checksum.algorithm.headerName) header is invalid.")
        }
        trailerName = try Self.trailer(headers, payload: payload)
        let trailing = trailerName.flatMap { ChecksumAlgorithm(headerName: $0) }
        if checksum != nil && trailing != nil {
            throw S3Error(
                .invalidRequest,
                "Expecting a single x-amz-checksum- header or trailer, not both.")
        }
        algorithm = checksum?.algorithm ?? trailing
        // A checksum that was sent outranks the algorithm that the SDK names.
        if algorithm == nil, let declared = headers["x-amz-sdk-checksum-algorithm"] {
            _ = try ChecksumAlgorithm(requested: declared)
            throw S3Error(
                .invalidRequest,
                "x-amz-sdk-checksum-algorithm specified, but no corresponding x-amz-checksum-* or "
                    + "x-amz-trailer headers were found.")
        }
    }

    private static func bytes(
        _ headers: S3Headers, payload: PayloadMode
    ) throws(S3Error) -> Int? {
        let transfer = headers["transfer-encoding"]
        if let transfer, transfer.lowercased().trimmingSpaces != "chunked" {
            throw .notImplemented("Transfer-Encoding: \(transfer)")
        }
        if !payload.isChunked { try checkUnframed(headers, isStreamed: transfer != nil) }
        let name = payload.isChunked ? "x-amz-decoded-content-length" : "content-length"
        guard let text = headers[name] else {
            guard !payload.isChunked else { throw S3Error(.missingContentLength) }
            return transfer == nil ? 0 : nil
        }
        guard let bytes = Int(text), bytes >= 0 else {
            throw .invalidArgument(name, text, "\(name) is not a number of bytes.")
        }
        return bytes
    }

    /// Refuses a body that is announced as aws-chunked under a payload mode that would store its
    /// framing as data. Framing adds bytes, so a body of its decoded length has none.
    private static func checkUnframed(_ headers: S3Headers, isStreamed: Bool) throws(S3Error) {
        let decoded = headers["x-amz-decoded-content-length"]
        let isAnnounced = headers.contains {
            $0.name == "content-encoding" && $0.value.lowercased().contains("aws-chunked")
        }
        guard isAnnounced || decoded != nil else { return }
        guard isStreamed || Int(headers["content-length"] ?? "0") != Int(decoded ?? "0") else {
            return
        }
        throw .invalidArgument(
            "x-amz-content-sha256", headers["x-amz-content-sha256"] ?? "",
            "An aws-chunked body needs one of the STREAMING values of x-amz-content-sha256.")
    }

    private static func md5(_ headers: S3Headers) throws(S3Error) -> [UInt8]? {
        guard let text = headers["content-md5"] else { return nil }
        guard let bytes = Base64.decode(text), bytes.count == 16 else {
            throw S3Error(.invalidDigest, "The Content-MD5 you specified was invalid.")
        }
        return bytes
    }

    private static func trailer(
        _ headers: S3Headers, payload: PayloadMode
    ) throws(S3Error) -> String? {
        guard let text = headers["x-amz-trailer"] else { return nil }
        let name = text.lowercased().trimmingSpaces
        guard ChecksumAlgorithm(headerName: name) != nil,
            payload == .signedChunksWithTrailer || payload == .unsignedChunksWithTrailer
        else {
            throw S3Error(
                .invalidRequest, "The value specified in the x-amz-trailer header is not supported")
        }
        return name
    }

    /// The checksum from the trailer, once the body has been read.
    ///
    /// - Throws: `MalformedTrailerError` unless the trailer has exactly the announced header.
    package func checksum(in trailers: S3Headers) throws(S3Error) -> ChecksumValue? {
        guard let trailerName else {
            guard trailers.fields.isEmpty else { throw S3Error(.malformedTrailer) }
            return checksum
        }
        guard trailers.fields.count == 1, let text = trailers[trailerName],
            let algorithm = ChecksumAlgorithm(headerName: trailerName)
        else { throw S3Error(.malformedTrailer) }
        guard let value = ChecksumValue(algorithm: algorithm, text: text) else {
            throw S3Error(.invalidRequest, "Value for \(trailerName) trailing header is invalid.")
        }
        return value
    }
}

/// Decodes a request's body: removes the framing, and checks the length, hash and signatures. The
/// payload that it returns is verified only once ``finish()`` has returned.
package struct BodyDecoder: ~Copyable {
    private var chunked: ChunkedBodyDecoder?
    private var digest: Digest?
    private let expectedHash: [UInt8]
    private let bytes: Int?
    private var receivedBytes = 0

    /// - Parameter bytes: ``BodyProtection/bytes``.
    package init(payload: PayloadMode, signing: ChunkSigning, bytes: Int?) {
        self.bytes = bytes
        expectedHash = if case .sha256(let hash) = payload { hash } else { [] }
        if payload.isChunked {
            chunked = ChunkedBodyDecoder(mode: payload, signing: signing, decodedBytes: bytes ?? 0)
        } else if !expectedHash.isEmpty {
            digest = Digest(.sha256)
        }
    }

    /// - Returns: The next non-empty range of payload in `piece` from `offset` on; `nil` when the
    ///   piece is used up. `offset` advances past the consumed bytes.
    package mutating func next(
        _ piece: UnsafeRawBufferPointer, at offset: inout Int
    ) throws(S3Error) -> Range<Int>? {
        if let range = try chunked?.next(piece, at: &offset) { return range }
        guard offset < piece.count else { return nil }
        let range = offset..<piece.count
        receivedBytes += range.count
        guard receivedBytes <= bytes ?? .max else { throw S3Error(.incompleteBody) }
        digest?.update(UnsafeRawBufferPointer(rebasing: piece[range]))
        offset = piece.count
        return range
    }

    /// - Returns: The trailers.
    package mutating func finish() throws(S3Error) -> S3Headers {
        if let trailers = try chunked?.finish() { return trailers }
        guard bytes == nil || receivedBytes == bytes else { throw S3Error(.incompleteBody) }
        if let digest = digest.take() {
            let hash = digest.finish()
            guard isEqualInConstantTime(hash, expectedHash) else {
                throw S3Error(
                    .contentSHA256Mismatch,
                    details: [
                        ("ClientComputedContentSHA256", Hex.encode(expectedHash)),
                        ("S3ComputedContentSHA256", Hex.encode(hash)),
                    ])
            }
        }
        return S3Headers()
    }
}
