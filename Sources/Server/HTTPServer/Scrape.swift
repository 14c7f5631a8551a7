import NodeSettings
import S3

/// A request for a node's metrics at one of MinIO's paths, or at a `/metrics` that takes MinIO's
/// tokens. Pure.
package struct Scrape {
    /// Which of MinIO's metrics follow the node's own.
    package enum Scope: Sendable {
        case node, cluster, clusterVersion3, buckets
    }

    enum Access {
        case granted, needsMetricsToken, needsSignedToken
    }

    let scope: Scope
    let access: Access

    /// `nil` for other requests. A signed one is for an object in a bucket named `minio`.
    init?(_ head: S3RequestHead, options: HTTPOptions) {
        guard head.path.utf8.starts(with: "/m".utf8), head.query.isEmpty else { return nil }
        let authorization = head.headers["authorization"]
        guard authorization?.hasPrefix("AWS") != true, ["GET", "HEAD"].contains(head.method)
        else { return nil }
        switch head.path.hasSuffix("/") ? head.path : head.path + "/" {
        case _ where head.path == "/metrics" && options.metricsAuth == .jwt: scope = .node
        case "/minio/v2/metrics/cluster/", "/minio/prometheus/metrics/": scope = .cluster
        case "/minio/v2/metrics/bucket/": scope = .buckets
        case "/minio/v2/metrics/node/", "/minio/v2/metrics/resource/": scope = .node
        case "/minio/metrics/v3/": scope = .clusterVersion3
        case let path where path.hasPrefix("/minio/metrics/v3/"):
            scope = path.hasPrefix("/minio/metrics/v3/cluster/") ? .clusterVersion3 : .node
        default: return nil
        }
        access =
            switch (
                options.metricsToken?.accepts(authorization: authorization), options.metricsAuth
            )
            {
            case (true?, _), (nil, .public?): .granted
            case (nil, _), (_, .jwt?): .needsSignedToken
            default: .needsMetricsToken
            }
    }

    /// Public objects in a bucket named `minio` stay readable, unless the metrics are public.
    func isForObject(_ head: S3RequestHead, in application: (any HTTPApplication)?) -> Bool {
        guard let application else { return false }
        return application.isBucketHost(head)
            || access != .granted && head.path != "/metrics" && !head.headers.has("authorization")
                && application.hasBucket(named: "minio")
    }

    /// - Parameter application: `nil` on a node that has no access keys to check a token with.
    func reply(
        to exchange: Exchange, from endpoints: NodeEndpoints, _ application: (any HTTPApplication)?
    ) async -> Reply {
        var reply: Reply
        do throws(S3Error) {
            if access == .needsMetricsToken {
                reply = NodeEndpoints.unauthorized(
                    "This path requires METRICS_TOKEN as a bearer token. METRICS_AUTH=jwt also "
                        + "accepts the token of `mc admin prometheus generate`.")
            } else if access == .needsSignedToken,
                try await application?.admitsScrape(exchange) != true
            {
                reply = NodeEndpoints.unauthorized(
                    "This path requires a valid bearer token from `mc admin prometheus generate`.")
            } else {
                reply = endpoints.metricsReply(adding: await application?.minIOMetrics(scope) ?? "")
            }
        } catch {
            reply = .text(error.status, error.message + "\n")
        }
        if exchange.head.method == "HEAD" {
            reply.body = .omitted(length: reply.contentLength ?? 0)
        }
        return reply
    }
}
