/// `CORS_ALLOWED_ORIGINS`: the rule for requests that no bucket's CORS configuration covers. As in
/// MinIO, an allowed origin may use any method and header, and send credentials.
package struct ServerCORS: Sendable {
    private static let methods: Set = ["GET", "HEAD", "PUT", "POST", "DELETE", "PATCH", "OPTIONS"]
    /// `*` does not count for a request with credentials, so the usual names are listed too.
    private static let exposedHeaders =
        "Accept-Ranges, Content-Disposition, Content-Encoding, Content-Length, Content-Range, "
        + "Date, ETag, Retry-After, Server, X-Amz-Bucket-Region, X-Amz-Request-Id, "
        + "X-Amz-Version-Id, *"

    private let origins: [Wildcard]

    /// - Parameter origins: Patterns in lower case.
    /// - Returns: `nil` if there are none.
    package init?(origins: [String]) {
        guard !origins.isEmpty else { return nil }
        self.origins = origins.map { Wildcard($0) }
    }

    /// - Returns: The `Access-Control-…` headers, or `nil` if the request is not allowed.
    package func responseHeaders(for head: S3RequestHead) -> S3Headers? {
        guard let origin = head.headers["origin"], !origin.isEmpty,
            origins.contains(where: { $0.matches(lowercased: origin) })
        else { return nil }
        var headers = S3Headers()
        headers.append("access-control-allow-origin", origin)
        headers.append("access-control-allow-credentials", "true")
        guard head.method == "OPTIONS", let method = head.headers["access-control-request-method"]
        else {
            headers.append("access-control-expose-headers", Self.exposedHeaders)
            return headers
        }
        guard Self.methods.contains(method) else { return nil }
        headers.append("access-control-allow-methods", method)
        for (name, value) in head.headers where name == "access-control-request-headers" {
            headers.append("access-control-allow-headers", value)
        }
        return headers
    }
}
