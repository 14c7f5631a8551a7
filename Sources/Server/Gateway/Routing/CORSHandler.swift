import Access
import HTTPServer
import HTTPTypes
import Messages
import S3

/// Responds to CORS preflight requests, and decides the CORS headers of all other responses. CORS
/// only tells a browser what a page may see of a response. It authorizes nothing.
struct CORSHandler: RequestHandler {
    let context: GatewayContext

    /// Applies `CORS_ALLOWED_ORIGINS`. A bucket's own rules replace the result later.
    func applyServerRule(to exchange: Exchange) {
        guard let cors = configuration.cors else { return }
        exchange.variesByOrigin = true
        guard exchange.head.method != "OPTIONS" else { return }
        exchange.corsHeaders = cors.responseHeaders(for: exchange.head)
    }

    /// As in MinIO, a preflight that is not allowed differs only in its lack of CORS headers.
    ///
    /// - Returns: `nil` unless `CORS_ALLOWED_ORIGINS` decides.
    func serverPreflight(_ exchange: Exchange, on host: RequestHost) async throws -> Reply? {
        let head = exchange.head
        guard let cors = configuration.cors, !host.isReserved(path: head.path) else { return nil }
        try context.requireContact()
        if let name = bucketName(of: head, on: host), access.isWatched(bucket: name),
            try await access.bucket(named: name)?.content(of: .cors) != nil
        {
            return nil
        }
        exchange.corsHeaders = cors.responseHeaders(for: head)
        return Reply(head.headers.has("access-control-request-method") ? 204 : 200)
    }

    /// Needs no authentication: browsers send a preflight without credentials.
    func preflight(_ exchange: Exchange, target: S3Target) async throws -> Reply {
        try context.requireEncryptionKey()
        let request = try CORSRequest(exchange.head)
        func forbidden(_ reason: String, resource: String = "BUCKET") -> S3Error {
            S3Error(
                .accessForbidden, "CORSResponse: \(reason)",
                details: [("Method", request.method), ("ResourceType", resource)])
        }
        guard let name = target.bucket, let bucket = try await access.bucket(named: name) else {
            throw forbidden("Bucket not found")
        }
        guard let cors = try bucket.cors else {
            throw forbidden("CORS is not enabled for this bucket.")
        }
        exchange.variesByOrigin = true
        guard let headers = cors.responseHeaders(for: request) else {
            throw forbidden(
                "This CORS request is not allowed. No rule of the bucket matches its Origin, "
                    + "Access-Control-Request-Method and Access-Control-Request-Headers.",
                resource: target.key == nil ? "BUCKET" : "OBJECT")
        }
        exchange.corsHeaders = headers
        return Reply(200)
    }

    /// Decides the CORS headers of whatever the response will be, so that a page can read errors
    /// too. A change of the rules has reached every gateway's watch before it returns.
    func applyRules(to exchange: Exchange, on host: RequestHost) async {
        guard let name = bucketName(of: exchange.head, on: host), access.isWatched(bucket: name)
        else {
            return
        }
        // A failed load is logged, and fails the request when it is authorized.
        let bucket = gate.isFresh() ? try? await access.bucket(named: name) : nil
        apply(corsOf: bucket ?? access.cachedBucket(named: name), to: exchange)
    }

    /// For a request that is refused at once, and so must not wait for the catalogue.
    func applyCachedRules(to exchange: Exchange, on host: RequestHost) {
        guard exchange.head.method != "OPTIONS", let name = bucketName(of: exchange.head, on: host)
        else {
            return
        }
        apply(corsOf: access.cachedBucket(named: name), to: exchange)
    }

    /// Stored rules that do not parse allow nothing; their loader has logged that.
    private func apply(corsOf bucket: BucketAccess?, to exchange: Exchange) {
        // The server's rule does not apply to a bucket that has, or may have, rules of its own.
        if bucket == nil || bucket?.content(of: .cors) != nil { exchange.corsHeaders = nil }
        guard let cors = try? bucket?.cors else { return }
        exchange.variesByOrigin = true
        guard let request = try? CORSRequest(exchange.head) else { return }
        exchange.corsHeaders = cors.responseHeaders(for: request)
    }

    /// The request's bucket, even if its key is invalid.
    private func bucketName(of head: S3RequestHead, on host: RequestHost) -> String? {
        if let bucket = host.bucket { return bucket }
        let rest = head.path.utf8.dropFirst().prefix { $0 != UInt8(ascii: "/") }
        let target = try? S3Target(
            path: "/" + String(decoding: rest, as: UTF8.self), host: nil, domain: "")
        return target?.bucket
    }
}

extension Exchange {
    /// Also for a request without an `Origin`: a cached response to it, which has no CORS headers,
    /// would fail a later request that has one.
    func varyByOrigin(ifRulesIn bucket: BucketAccess?) {
        if bucket?.content(of: .cors) != nil { variesByOrigin = true }
    }
}
