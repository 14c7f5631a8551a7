import S3
import Synchronization

/// MinIO's `/minio/health/…`, answered from `/health` and `/ready`.
final class MinIOProbes: Sendable {
    private static let prefix = "/minio/health/"
    private static let names: [Substring] = ["live", "ready", "cluster", "cluster/read"]

    private let endpoints: NodeEndpoints
    private let hasStarted: Atomic<Bool>

    init(_ endpoints: NodeEndpoints, options: HTTPOptions) {
        self.endpoints = endpoints
        hasStarted = Atomic(!options.isLiveOnlyOnceReady)
    }

    /// False for a signed or presigned request, which is for an object in a bucket named `minio`.
    static func serves(_ head: S3RequestHead) -> Bool {
        head.path.utf8.starts(with: prefix.utf8)
            && names.contains(head.path.dropFirst(prefix.count))
            && (head.method == "GET" || head.method == "HEAD")
            && head.headers["authorization"]?.hasPrefix("AWS") != true
            && head.query.split(separator: "&").allSatisfy {
                $0.hasPrefix("maintenance=") || $0.hasPrefix("distributed=")
            }
    }

    /// Requires a request that ``serves(_:)`` accepts.
    func reply(to head: S3RequestHead) async -> Reply {
        if head.query.split(separator: "&").contains("maintenance=true") {
            // A 200 would tell the caller that this node can be stopped safely.
            var reply = Reply.text(412, "maintenance=true is not supported: use dstnode status.\n")
            if head.method == "HEAD" { reply.body = .omitted(length: reply.contentLength ?? 0) }
            return reply
        }
        let isLiveness = head.path.hasSuffix("/live") && hasStarted.load(ordering: .relaxed)
        let own = S3RequestHead(
            method: head.method, path: isLiveness ? "/health" : "/ready", headers: head.headers)
        let reply = await endpoints.reply(to: own, metricsToken: nil)
        if reply.status == 200 { hasStarted.store(true, ordering: .relaxed) }
        return reply
    }
}
