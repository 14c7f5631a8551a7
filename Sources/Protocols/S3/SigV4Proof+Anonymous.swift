import Core

extension SigV4Proof {
    /// For a request without a signature. Its body may still have a hash, or a trailer.
    ///
    /// - Throws: `AccessDenied` for parts of a signature. A URL that was cut short must not pass as
    ///   anonymous.
    package init(anonymous head: S3RequestHead, query: S3Query) throws(S3Error) {
        let isPartlySigned =
            head.headers["x-amz-security-token"]?.isEmpty == false
            || query.parameters.contains { Self.credentialParameters.contains($0.name) }
        let payload = try PayloadMode(
            head.headers["x-amz-content-sha256"] ?? PayloadMode.unsignedText)
        guard !isPartlySigned, payload != .signedChunks, payload != .signedChunksWithTrailer else {
            throw S3Error(.accessDenied, "The request has only a part of a signature.")
        }
        self.init(accessKey: "", payload: payload, chunks: Self(unsignedPayloadOf: "").chunks)
    }

    private static let credentialParameters: Set<String> = [
        "AWSAccessKeyId", "Signature", "X-Amz-Credential", "X-Amz-Signature",
        "X-Amz-Security-Token",
    ]
}

extension PolicyContext.Signature {
    package init(_ claim: SigV4Claim) {
        self.init(
            place: claim.isPresigned ? .query : .header, isVersion4: true, signedAt: claim.time)
    }
}
