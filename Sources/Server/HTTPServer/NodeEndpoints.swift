import HTTPTypes
import NIOCore
import S3

/// The endpoints that every node serves without a signature: `/health`, `/ready` and `/metrics`.
package struct NodeEndpoints: Sendable {
    /// The result of a health or readiness check.
    package enum CheckResult: Equatable, Sendable {
        case ok
        /// Why the check failed, for the operator.
        case problem(String)

        /// - Parameter problem: `nil` where there is none.
        package init(problem: String?) { self = problem.map(CheckResult.problem) ?? .ok }

        package var problem: String? {
            switch self {
            case .ok: nil
            case .problem(let text): text
            }
        }
    }

    /// Some clients cannot send a parameter without a value.
    private static let redundancyQueries: Set<String> = [
        "redundancy", "redundancy=", "redundancy=true", "redundancy=1",
    ]

    private let health: @Sendable () async -> CheckResult
    private let readiness: @Sendable () async -> CheckResult
    private let redundancy: @Sendable () async -> CheckResult
    private let metrics: @Sendable () -> String

    /// - Parameters:
    ///   - health: Whether this process and its disk work. It never depends on the quorum.
    ///   - readiness: Whether the node can serve its role now.
    ///   - redundancy: For `/ready?redundancy`; `nil` if that is the same as `readiness`.
    ///   - metrics: In Prometheus' text format.
    package init(
        health: @escaping @Sendable () async -> CheckResult,
        readiness: @escaping @Sendable () async -> CheckResult,
        redundancy: (@Sendable () async -> CheckResult)? = nil,
        metrics: @escaping @Sendable () -> String
    ) {
        self.health = health
        self.readiness = readiness
        self.redundancy = redundancy ?? readiness
        self.metrics = metrics
    }

    func isReady() async -> Bool { await readiness() == .ok }

    /// False for a signed request, which is for a bucket that happens to have one of these names.
    static func serves(_ head: S3RequestHead) -> Bool {
        switch head.path {
        case "/health", "/ready", "/metrics":
            (head.method == "GET" || head.method == "HEAD")
                && (head.query.isEmpty || asksForRedundancy(head))
                && head.headers["authorization"]?.hasPrefix("AWS") != true
        default: false
        }
    }

    private static func asksForRedundancy(_ head: S3RequestHead) -> Bool {
        head.path == "/ready" && redundancyQueries.contains(head.query)
    }

    /// Requires a request that ``serves(_:)`` accepts.
    func reply(to head: S3RequestHead, metricsToken: BearerToken?) async -> Reply {
        let authorization = head.headers["authorization"]
        var reply: Reply
        switch head.path {
        case "/health": reply = Self.reply(await health())
        case _ where Self.asksForRedundancy(head): reply = Self.reply(await redundancy())
        case "/ready": reply = Self.reply(await readiness())
        case _ where metricsToken?.accepts(authorization: authorization) == false:
            reply = Self.unauthorized("/metrics requires METRICS_TOKEN as a bearer token.")
        default: reply = metricsReply()
        }
        if head.method == "HEAD" { reply.body = .omitted(length: reply.contentLength ?? 0) }
        return reply
    }

    func metricsReply(adding more: String = "") -> Reply {
        Reply(
            200, fields: [.contentType: "text/plain; version=0.0.4; charset=utf-8"],
            body: .bytes(ByteBuffer(string: metrics() + more)))
    }

    static func unauthorized(_ message: String) -> Reply {
        var reply = Reply.text(401, message + "\n")
        reply.fields.append(HTTPField(name: .wwwAuthenticate, value: "Bearer realm=\"metrics\""))
        return reply
    }

    private static func reply(_ result: CheckResult) -> Reply {
        switch result {
        case .ok: .text(200, "ok\n")
        case .problem(let text): .text(503, text + "\n")
        }
    }
}
