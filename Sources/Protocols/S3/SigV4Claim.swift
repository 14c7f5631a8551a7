import Core

/// The access key and the Signature Version 4 that a request presents. Parsed, not yet verified.
///
/// ```
/// head ── SigV4Claim.parse ──► claim ── look up secret ── claim.verify ──► SigV4Proof
/// ```
package struct SigV4Claim: Sendable {
    package let accessKey: String
    package let isPresigned: Bool
    let scope: CredentialScope
    let timestamp: String
    let time: WallTime
    let signedHeaders: [String]
    let signature: String
    /// For presigned requests.
    let expiresSeconds: Int64
    let payload: PayloadMode
    let payloadText: String

    static let algorithm = SigV4Signer.algorithm

    /// The service that a request is signed for.
    package enum Service: Sendable {
        case s3
        /// Their clients sign the body's hash without sending it.
        case sts(body: [UInt8])
        case iam(body: [UInt8])

        var name: String {
            switch self {
            case .s3: "s3"
            case .sts: "sts"
            case .iam: "iam"
            }
        }

        var payloadText: String? {
            switch self {
            case .s3: nil
            case .sts(let body), .iam(let body): Hex.encode(Digest.of(body, .sha256))
            }
        }
    }

    /// IAM and STS share a path, so the credential's scope tells their requests apart.
    package static func isForIAM(_ head: S3RequestHead, query: S3Query) -> Bool {
        var credential = query["X-Amz-Credential"]
        if let header = head.headers["authorization"], header.utf8.starts(with: algorithm.utf8) {
            credential = header.withBytes {
                AuthorizationFields($0.part(algorithm.utf8.count...)).credential
            }
        }
        return credential?.hasSuffix("/iam/aws4_request") == true
    }

    /// - Returns: `nil` for an anonymous request, which has no signature.
    /// - Throws: If the request has a signature that this server cannot parse.
    package static func parse(
        _ head: S3RequestHead, query: S3Query, service: Service = .s3
    ) throws(S3Error) -> SigV4Claim? {
        let authorization = head.headers["authorization"]
        let algorithm = query["X-Amz-Algorithm"]
        if authorization != nil && algorithm != nil {
            throw S3Error(
                .invalidArgument,
                "Only one auth mechanism allowed; only the X-Amz-Algorithm query parameter, "
                    + "Signature query string parameter or the Authorization header should be "
                    + "specified")
        }
        if let authorization {
            return try SigV4Claim(header: authorization, head: head, service: service)
        }
        if let algorithm {
            return try SigV4Claim(algorithm: algorithm, head: head, query: query, service: service)
        }
        return nil
    }

    package static let unsupported = S3Error(
        .invalidRequest,
        "The authorization mechanism you have provided is not supported. Please use "
            + "AWS4-HMAC-SHA256.")

    private init(header: String, head: S3RequestHead, service: Service) throws(S3Error) {
        guard header.utf8.starts(with: Self.algorithm.utf8) else { throw Self.unsupported }
        let fields = header.withBytes { AuthorizationFields($0.part(Self.algorithm.utf8.count...)) }
        guard let credential = fields.credential, let signed = fields.signedHeaders,
            let signature = fields.signature
        else {
            throw S3Error(
                .authorizationHeaderMalformed,
                "The authorization header is malformed; it needs Credential, SignedHeaders and "
                    + "Signature.")
        }
        guard let (accessKey, scope) = Self.split(credential, service: service) else {
            throw S3Error(
                .authorizationHeaderMalformed,
                "The authorization header is malformed; the Credential is mal-formed; expecting "
                    + "\"<YOUR-AKID>/YYYYMMDD/REGION/\(service.name)/aws4_request\".")
        }
        guard let time = Self.time(of: head) else {
            throw S3Error(
                .accessDenied,
                "AWS authentication requires a valid Date or x-amz-date header")
        }
        guard let payloadText = service.payloadText ?? head.headers["x-amz-content-sha256"] else {
            throw S3Error(
                .invalidRequest, "Missing required header for this request: x-amz-content-sha256")
        }
        self.accessKey = accessKey
        self.scope = scope
        self.time = time
        self.timestamp = ISODate.formatBasic(time)
        self.signedHeaders = Self.names(signed)
        self.signature = signature
        self.payloadText = payloadText
        self.payload = try PayloadMode(payloadText)
        self.isPresigned = false
        self.expiresSeconds = 0
        if !timestamp.hasPrefix(scope.date) {
            throw S3Error(
                .authorizationHeaderMalformed,
                "The authorization header is malformed; Invalid credential date. Date is not the "
                    + "same as X-Amz-Date.")
        }
    }

    private init(
        algorithm: String, head: S3RequestHead, query: S3Query, service: Service
    ) throws(S3Error) {
        func fail(_ message: String) -> S3Error {
            S3Error(.authorizationQueryParametersError, message)
        }
        guard algorithm == Self.algorithm else {
            throw fail("X-Amz-Algorithm only supports \"AWS4-HMAC-SHA256\"")
        }
        guard let credential = query["X-Amz-Credential"], let date = query["X-Amz-Date"],
            let expires = query["X-Amz-Expires"], let signed = query["X-Amz-SignedHeaders"],
            let signature = query["X-Amz-Signature"]
        else {
            throw fail(
                "Query-string authentication version 4 requires the X-Amz-Algorithm, "
                    + "X-Amz-Credential, X-Amz-Signature, X-Amz-Date, X-Amz-SignedHeaders, and "
                    + "X-Amz-Expires parameters.")
        }
        guard let (accessKey, scope) = Self.split(credential, service: service) else {
            throw fail(
                "Error parsing the X-Amz-Credential parameter; the Credential is mal-formed; "
                    + "expecting \"<YOUR-AKID>/YYYYMMDD/REGION/\(service.name)/aws4_request\".")
        }
        guard let time = ISODate.parseBasic(date), date.hasPrefix(scope.date) else {
            throw fail("X-Amz-Date must be in the ISO8601 Long Format \"yyyyMMdd'T'HHmmss'Z'\"")
        }
        guard let seconds = Int64(expires), seconds >= 0 else {
            throw fail("X-Amz-Expires should be a number")
        }
        guard seconds <= S3Limits.presignedSecondsMax else {
            throw fail("X-Amz-Expires must be less than a week (in seconds) that is, 604800")
        }
        let payloadText =
            service.payloadText ?? head.headers["x-amz-content-sha256"]
            ?? query["X-Amz-Content-Sha256"] ?? PayloadMode.unsignedText
        self.accessKey = accessKey
        self.scope = scope
        self.time = time
        self.timestamp = date
        self.signedHeaders = Self.names(signed)
        self.signature = signature
        self.payloadText = payloadText
        self.payload = try PayloadMode(payloadText)
        self.isPresigned = true
        self.expiresSeconds = seconds
    }

    private static func names(_ list: String) -> [String] {
        var names: [String] = []
        names.reserveCapacity(8)
        list.withBytes { bytes in
            bytes.forEachPart(separator: UInt8(ascii: ";")) { name in
                let isLowerCase = name.allSatisfy { $0 < 0x80 && !(0x41...0x5A).contains($0) }
                names.append(isLowerCase ? name.text : name.text.lowercased())
            }
        }
        return names
    }

    /// Access keys may hold slashes; the scope is the last four parts.
    static func split(_ credential: String, service: Service = .s3) -> (String, CredentialScope)? {
        credential.withBytes { bytes in
            var rest = bytes
            func takeLast() -> TextBytes? {
                guard let slash = rest.lastIndex(of: UInt8(ascii: "/")) else { return nil }
                defer { rest = rest.part(..<slash) }
                return rest.part((slash + 1)...)
            }
            guard takeLast()?.equals("aws4_request") == true, takeLast()?.text == service.name,
                let region = takeLast(), region.count <= S3Limits.regionBytesMax,
                let date = takeLast(), date.count == 8, !rest.isEmpty
            else { return nil }
            let scope = CredentialScope(date: date.text, region: region.text, service: service.name)
            return (rest.text, scope)
        }
    }

    static func time(of head: S3RequestHead) -> WallTime? {
        if let date = head.headers["x-amz-date"] {
            return ISODate.parseBasic(date) ?? HTTPDate.parse(date)
        }
        return head.headers["date"].flatMap { HTTPDate.parse($0) ?? ISODate.parseBasic($0) }
    }
}

/// The parts of an `Authorization` header: `Credential=…, SignedHeaders=…, Signature=…`, with or
/// without spaces.
private struct AuthorizationFields {
    var credential: String?
    var signedHeaders: String?
    var signature: String?

    init(_ bytes: TextBytes) {
        bytes.forEachPart(separator: UInt8(ascii: ",")) { part in
            let field = part.trimmingBlanks
            guard let mark = field.firstIndex(of: UInt8(ascii: "=")) else { return }
            let name = field.part(..<mark)
            let value = field.part((mark + 1)...)
            if name.equals("Credential") {
                credential = value.text
            } else if name.equals("SignedHeaders") {
                signedHeaders = value.text
            } else if name.equals("Signature") {
                signature = value.text
            }
        }
    }
}
