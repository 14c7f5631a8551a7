import Core

/// Rewrites requests that MinIO accepts and Amazon S3 refuses into the requests that they mean, for
/// `DEFAULTS_PROFILE=minio`. No rewrite lets a signature cover more than its signer has asked for,
/// and none removes a condition.
package enum MinIOLeniency {
    private static let emptyPayload = Hex.encode(Digest.of([], .sha256))
    private static let copySource = "x-amz-copy-source"
    private static let emptyVersion = "?versionId="

    /// Adds what a request without a body has left out, and removes an application's own
    /// `Authorization` header from a presigned request.
    package static func completed(_ head: S3RequestHead, query: S3Query) -> S3RequestHead {
        var head = head
        let authorization = head.headers["authorization"]
        if query.isPresigned, authorization?.uppercased().hasPrefix("AWS") == false {
            head.headers = S3Headers(head.headers.filter { $0.name != "authorization" })
        }
        let length = head.headers["content-length"]
        guard length ?? "0" == "0", !head.headers.has("transfer-encoding") else { return head }
        if length == nil, head.method == "PUT" { head.headers.append("content-length", "0") }
        // With a body, this would let anyone add one to a request that was signed without.
        if authorization?.utf8.starts(with: SigV4Claim.algorithm.utf8) == true,
            !head.headers.has("x-amz-content-sha256")
        {
            head.headers.append("x-amz-content-sha256", emptyPayload)
        }
        return head
    }

    /// The head whose signature is checked: without the unsigned headers that only repeat a
    /// parameter of the query, all of which Signature Version 4 signs.
    package static func signedPart(of head: S3RequestHead, query: S3Query) -> S3RequestHead {
        guard let signed = query["X-Amz-SignedHeaders"]?.lowercased().split(separator: ";"),
            query.has("X-Amz-Algorithm")
        else { return head }
        var part = head
        part.headers = S3Headers(
            head.headers.filter { name, value in
                guard name.hasPrefix("x-amz-"), !signed.contains(name[...]) else { return true }
                let given = query.parameters.filter { $0.name.lowercased() == name }
                return given.map { Array($0.value.utf8) } != [Array(value.utf8)]
                    || head.headers.fields.count { $0.name == name } > 1
            })
        return part
    }

    /// Removes the parameters and headers that MinIO takes for absent if they are empty. Call it
    /// after the signature has been checked.
    package static func removeEmptyValues(from head: inout S3RequestHead, _ query: inout S3Query) {
        let isRead = head.method == "GET" || head.method == "HEAD"
        query.parameters.removeAll {
            $0.value.isEmpty
                && ($0.name == "versionId"
                    || isRead && ($0.name == "partNumber" || $0.name == "list-type"))
        }
        guard let source = head.headers[copySource] else { return }
        head.headers = S3Headers(
            head.headers.compactMap { name, value in
                if name == "x-amz-metadata-directive", value.isEmpty { return nil }
                let isBare = name == copySource && source.hasSuffix(emptyVersion) && value == source
                return (name, isBare ? String(value.dropLast(emptyVersion.count)) : value)
            })
    }

    /// The path that names the request's target. S3 Browser lists buckets with `GET //`.
    package static func targetPath(of head: S3RequestHead, bucketOfHost: String?) -> String {
        head.path == "//" && head.method == "GET" && bucketOfHost == nil ? "/" : head.path
    }
}
