import Core

/// The result of verifying a request's signature.
package struct SigV4Proof: Sendable {
    package let accessKey: String
    package let payload: PayloadMode
    /// What the chunks of an aws-chunked body are signed with.
    package let chunks: ChunkSigning
}

extension SigV4Proof {
    /// For a request whose body is neither signed nor framed.
    package init(unsignedPayloadOf accessKey: String) {
        let scope = CredentialScope(date: "", region: "")
        self.init(
            accessKey: accessKey, payload: .unsigned,
            chunks: ChunkSigning(
                key: SigningKey(bytes: []), timestamp: "", scope: scope, seed: ""))
    }
}

extension SigV4Claim {
    /// - Parameters:
    ///   - secret: Of ``accessKey``.
    ///   - region: A signature for another is refused; `nil`: it may be for any. It is part of what
    ///     is signed either way.
    package func verify(
        _ head: S3RequestHead, secret: String, region: String?, now: WallTime,
        keys: SigningKeyCache
    ) throws(S3Error) -> SigV4Proof {
        try checkRegion(region)
        try checkTime(now)
        try checkSignedHeaders(head)
        let key = keys.key(accessKey: accessKey, secret: secret, scope: scope)
        func isSigned(_ head: S3RequestHead) -> Bool {
            matches(head, key: key, pathForm: .normalized) || matchesAsSent(head, key: key)
        }
        guard isSigned(head) || beforeProxy(head).map(isSigned) == true else {
            throw S3Error(
                .signatureDoesNotMatch, details: [("AWSAccessKeyId", accessKey)])
        }
        return SigV4Proof(
            accessKey: accessKey, payload: payload,
            chunks: ChunkSigning(
                key: key, timestamp: timestamp, scope: scope, seed: signature))
    }

    /// The head with the signed hop-by-hop headers that a proxy has consumed, which have one usual
    /// value each and say nothing about the operation.
    ///
    /// - Returns: `nil` if the signature covers none.
    private func beforeProxy(_ head: S3RequestHead) -> S3RequestHead? {
        var usual = [
            ("expect", "100-continue"), ("transfer-encoding", "chunked"),
            ("connection", "keep-alive"),
        ]
        if !head.headers.has("content-length"), !head.headers.has("transfer-encoding") {
            usual.append(("content-length", "0"))
        }
        usual.removeAll { name, _ in
            !signedHeaders.contains(name) || name != "connection" && head.headers.has(name)
        }
        guard !usual.isEmpty else { return nil }
        var sent = head
        sent.headers = S3Headers(
            head.headers.filter { $0.name != "connection" }.map { ($0.name, $0.value) } + usual)
        return sent
    }

    private func matchesAsSent(_ head: S3RequestHead, key: SigningKey) -> Bool {
        // minio-go does not sort the repeated parameter of ListenBucketNotification.
        if (try? S3Query(head.query))?.has("events") == true,
            matches(head, key: key, pathForm: .normalized, sortsValues: false)
        {
            return true
        }
        guard head.path.utf8.contains(UInt8(ascii: "%")) else { return false }
        return matches(head, key: key, pathForm: .asSent)
    }

    private func matches(
        _ head: S3RequestHead, key: SigningKey, pathForm: CanonicalRequest.PathForm,
        sortsValues: Bool = true
    ) -> Bool {
        let canonical = CanonicalRequest.bytes(
            of: head, signedHeaders: signedHeaders, payloadHash: payloadText, pathForm: pathForm,
            sortsValues: sortsValues)
        let text = SigningKey.stringToSign(
            timestamp: timestamp, scope: scope, canonicalRequest: canonical)
        return isEqualInConstantTime(Array(key.signature(of: text).utf8), Array(signature.utf8))
    }

    private func checkRegion(_ region: String?) throws(S3Error) {
        guard let region, scope.region != region else { return }
        let code: S3ErrorCode =
            isPresigned ? .authorizationQueryParametersError : .authorizationHeaderMalformed
        let place =
            isPresigned
            ? "Error parsing the X-Amz-Credential parameter"
            : "The authorization header is malformed"
        throw S3Error(
            code, "\(place); the region '\(scope.region)' is wrong; expecting '\(region)'",
            details: [("Region", region)])
    }

    private func checkTime(_ now: WallTime) throws(S3Error) {
        let age = (now.milliseconds - time.milliseconds) / 1000
        if isPresigned {
            if age < -Int64(S3Limits.clockSkewSeconds) {
                throw S3Error(.accessDenied, "Request is not yet valid")
            }
            if age > expiresSeconds || expiresSeconds == 0 {
                let expired = WallTime(milliseconds: time.milliseconds + expiresSeconds * 1000)
                throw S3Error(
                    .accessDenied, "Request has expired",
                    details: [
                        ("X-Amz-Expires", "\(expiresSeconds)"),
                        ("Expires", ISODate.format(expired)), ("ServerTime", ISODate.format(now)),
                    ])
            }
        } else if abs(age) > Int64(S3Limits.clockSkewSeconds) {
            throw S3Error(
                .requestTimeTooSkewed,
                details: [
                    ("RequestTime", timestamp), ("ServerTime", ISODate.format(now)),
                    ("MaxAllowedSkewMilliseconds", "\(S3Limits.clockSkewSeconds * 1000)"),
                ])
        }
    }

    /// `host`, every `x-amz-…` header and a forced delete must be signed. Otherwise an intermediary
    /// could add a header that the client did not send.
    private func checkSignedHeaders(_ head: S3RequestHead) throws(S3Error) {
        guard signedHeaders.contains("host") else {
            throw S3Error(.accessDenied, "The host header must be signed.")
        }
        for field in head.headers
        where field.name.utf8.starts(with: "x-amz-".utf8)
            || field.name == MinIOExtensions.forceDeleteHeader
        {
            // Its value is the last line of the canonical request, so it is signed either way.
            let isHarmless = field.name == "x-amz-content-sha256"
            guard
                isHarmless || signedHeaders.contains(field.name)
                    || leavesCustomerKeyOpen(field.name, head)
            else {
                throw S3Error(
                    .accessDenied,
                    "There were headers present in the request which were not signed",
                    details: [("HeadersNotSigned", field.name)])
            }
        }
    }

    /// As in S3, a presigned URL that signs only the algorithm of SSE-C lets its holder choose the
    /// key. A key in its query cannot be replaced.
    private func leavesCustomerKeyOpen(_ name: String, _ head: S3RequestHead) -> Bool {
        let names = CustomerKey.HeaderNames.object
        guard isPresigned, name == names.key || name == names.md5,
            let parameters = try? S3Query(head.query).parameters.map({ $0.name.lowercased() })
        else { return false }
        let signsAlgorithm =
            signedHeaders.contains(names.algorithm) || parameters.contains(names.algorithm)
        return signsAlgorithm && !parameters.contains(name)
    }
}
