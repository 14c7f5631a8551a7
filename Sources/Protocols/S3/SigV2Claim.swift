import Core

/// A request with Signature Version 2 ("Signing and Authenticating REST Requests", Amazon S3 User
/// Guide).
///
/// Stock clients still presign URLs in this way by default: `aws s3 presign` and boto3's
/// `generate_presigned_url` in `us-east-1`. The signature does not cover most parameters, so a URL
/// is good only for the operations of ``covers(_:_:)``.
package struct SigV2Claim: Sendable {
    private static let scheme = "AWS "

    package let accessKey: String
    private let signature: String
    /// `nil` for a signature in the `Authorization` header.
    private let expires: String?

    package static let headerRefusal = S3Error(
        .invalidRequest,
        SigV4Claim.unsupported.message
            + " An operator can allow Signature Version 2 with S3_ALLOW_SIGV2=true.")

    package static func isInHeader(_ head: S3RequestHead) -> Bool {
        head.headers["authorization"]?.utf8.starts(with: scheme.utf8) == true
    }

    /// - Returns: `nil` for a request that is not signed in this way.
    package static func parse(_ head: S3RequestHead, query: S3Query) -> SigV2Claim? {
        guard !query.has("X-Amz-Algorithm") else { return nil }
        if let header = head.headers["authorization"] {
            guard isInHeader(head), !query.isPresigned, let colon = header.lastIndex(of: ":"),
                case let accessKey = header[..<colon].dropFirst(scheme.count), !accessKey.isEmpty
            else { return nil }
            return SigV2Claim(
                accessKey: String(accessKey), signature: String(header[colon...].dropFirst()),
                expires: nil)
        }
        guard let accessKey = query["AWSAccessKeyId"], let signature = query["Signature"],
            let expires = query["Expires"]
        else { return nil }
        return SigV2Claim(accessKey: accessKey, signature: signature, expires: expires)
    }

    /// Whether a verified signature authorizes the operation. Anyone may hold a presigned URL, so
    /// its signature counts only if it covers everything that selects the operation and its
    /// subject.
    package static func covers(_ operation: S3Operation, _ head: S3RequestHead) -> Bool {
        if head.headers.has(MinIOExtensions.forceDeleteHeader) { return false }
        switch operation {
        case .getObject, .headObject, .putObject, .copyObject, .deleteObject,
            .createMultipartUpload, .uploadPart, .uploadPartCopy, .completeMultipartUpload,
            .abortMultipartUpload, .listParts, .getObjectTagging, .putObjectTagging,
            .deleteObjectTagging, .getObjectACL, .putObjectACL:
            return true
        case .replicate: return false
        default: return isInHeader(head)
        }
    }

    /// Presigners move the signed headers into the query, and S3 reads them there. A header that
    /// was sent outranks its parameter.
    ///
    /// - Returns: The head to verify and to act on.
    package static func head(_ head: S3RequestHead, completedBy query: S3Query) -> S3RequestHead {
        var completed = head
        for parameter in query.parameters {
            let name = parameter.name.lowercased()
            let isSigned =
                name.hasPrefix("x-amz-") || name == "content-type" || name == "content-md5"
            if isSigned, !head.headers.has(name) { completed.headers.append(name, parameter.value) }
        }
        return completed
    }

    /// - Parameter bucketOfHost: The bucket that a virtual-host style request names by its host.
    package func verify(
        _ head: S3RequestHead, bucketOfHost: String?, secret: String, now: WallTime
    ) throws(S3Error) -> SigV4Proof {
        if let expires { try Self.check(expires, now) } else { try Self.checkDate(of: head, now) }
        if let payload = head.headers["x-amz-content-sha256"], payload != PayloadMode.unsignedText {
            throw .notImplemented("x-amz-content-sha256 with Signature Version 2")
        }
        let date = expires ?? (head.headers.has("x-amz-date") ? "" : head.headers["date"] ?? "")
        let dialects: [Dialect] = expires == nil ? [.amazon, .minIO] : [.amazon]
        let isValid = Self.paths(head).contains { path in
            dialects.contains { dialect in
                let text = Self.stringToSign(
                    head, path: path, bucketOfHost: bucketOfHost, date: date, dialect)
                let expected = Base64.encode(HMACSHA1.of(text, key: Array(secret.utf8)))
                return isEqualInConstantTime(Array(expected.utf8), Array(signature.utf8))
            }
        }
        guard isValid else {
            throw S3Error(.signatureDoesNotMatch, details: [("AWSAccessKeyId", accessKey)])
        }
        return SigV4Proof(unsignedPayloadOf: accessKey)
    }

    private static func check(_ expires: String, _ now: WallTime) throws(S3Error) {
        guard let seconds = Int64(expires) else {
            throw S3Error(.accessDenied, "Invalid date (should be seconds since epoch): \(expires)")
        }
        guard now.milliseconds / 1000 <= seconds else {
            throw S3Error(
                .accessDenied, "Request has expired",
                details: [("ServerTime", ISODate.format(now))])
        }
        let lifetime = seconds - now.milliseconds / 1000
        guard lifetime <= Int64(S3Limits.presignedSecondsMax + S3Limits.clockSkewSeconds) else {
            throw S3Error(.accessDenied, "A presigned request may be valid for a week at most.")
        }
    }

    private static func checkDate(of head: S3RequestHead, _ now: WallTime) throws(S3Error) {
        guard let time = SigV4Claim.time(of: head) else {
            throw S3Error(
                .accessDenied, "AWS authentication requires a valid Date or x-amz-date header")
        }
        let age = (now.milliseconds - time.milliseconds) / 1000
        guard abs(age) <= Int64(S3Limits.clockSkewSeconds) else {
            throw S3Error(.requestTimeTooSkewed, details: [("ServerTime", ISODate.format(now))])
        }
    }

    /// Presigns, as old clients do: for tests.
    ///
    /// - Returns: The parameters to add to the query.
    package static func presign(
        _ head: S3RequestHead, accessKey: String, secret: String, expires: Int64
    ) -> String {
        let text = stringToSign(
            head, path: head.path, bucketOfHost: nil, date: "\(expires)", .amazon)
        let signature = Base64.encode(HMACSHA1.of(text, key: Array(secret.utf8)))
        return "AWSAccessKeyId=\(PercentCoding.encoded(accessKey))"
            + "&Signature=\(PercentCoding.encoded(signature))&Expires=\(expires)"
    }

    /// What a client may have signed: for a bucket by path style, botocore signs `/bucket/` and
    /// sends `/bucket`.
    private static func paths(_ head: S3RequestHead) -> [String] {
        let isBucket = head.path.count > 1 && !head.path.dropFirst().contains("/")
        return isBucket ? [head.path, head.path + "/"] : [head.path]
    }

    private static func stringToSign(
        _ head: S3RequestHead, path: String, bucketOfHost: String?, date: String, _ dialect: Dialect
    ) -> [UInt8] {
        func values(of name: String) -> String {
            head.headers.filter { $0.name == name }.map(\.value.trimmingSpaces)
                .joined(separator: ",")
        }
        var text = "\(head.method)\n\(values(of: "content-md5"))\n"
        text += "\(values(of: "content-type"))\n\(date)\n"
        let names = Set(head.headers.map(\.name).filter { $0.hasPrefix("x-amz-") }).sorted()
        for name in names { text += "\(name):\(values(of: name))\n" }
        if let bucketOfHost { text += "/\(bucketOfHost)" }
        text += path
        text += subresources(head.query, dialect)
        return Array(text.utf8)
    }

    /// Clients disagree on the newer sub-resources, and on whether `?acl=` is signed as `acl`.
    private enum Dialect {
        case amazon, minIO

        func signs(_ name: String) -> Bool {
            switch name {
            case "encryption", "legal-hold", "retention": self == .minIO
            case "object-lock": self == .amazon
            default: SigV2Claim.signedParameters.contains(name)
            }
        }
    }

    private static let signedParameters: Set<String> = [
        "accelerate", "acl", "analytics", "cors", "defaultObjectAcl", "delete", "inventory",
        "lifecycle", "location", "logging", "metrics", "notification", "object-lock",
        "partNumber", "policy", "replication", "requestPayment", "response-cache-control",
        "response-content-disposition", "response-content-encoding",
        "response-content-language", "response-content-type", "response-expires", "restore",
        "select", "select-type", "storageClass", "tagging", "torrent", "uploadId", "uploads",
        "versionId", "versioning", "versions", "website",
    ]

    /// The signed parameters, sorted by name and decoded as the handlers read them.
    private static func subresources(_ query: String, _ dialect: Dialect) -> String {
        guard !query.isEmpty else { return "" }
        let parts = query.split(separator: "&").compactMap { part -> (String, String)? in
            let pair = part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            let decoded = PercentCoding.decode(pair[0].utf8, plusIsSpace: true)
            let name = String(decoding: decoded ?? Array(pair[0].utf8), as: UTF8.self)
            guard dialect.signs(name) else { return nil }
            guard pair.count == 2, dialect == .amazon || !pair[1].isEmpty else {
                return (name, name)
            }
            let value = PercentCoding.decode(pair[1].utf8) ?? Array(pair[1].utf8)
            return (name, "\(name)=\(String(decoding: value, as: UTF8.self))")
        }
        guard !parts.isEmpty else { return "" }
        return "?" + parts.sorted { $0.0 < $1.0 }.map(\.1).joined(separator: "&")
    }
}

/// HMAC-SHA1 (RFC 2104): for Signature Version 2 alone.
enum HMACSHA1 {
    private static let blockBytes = 64

    static func of(_ message: [UInt8], key: [UInt8]) -> [UInt8] {
        var block = key.count > blockBytes ? Digest.of(key, .sha1) : key
        block += [UInt8](repeating: 0, count: blockBytes - block.count)
        let inner = Digest.of(block.map { $0 ^ 0x36 } + message, .sha1)
        return Digest.of(block.map { $0 ^ 0x5C } + inner, .sha1)
    }
}
