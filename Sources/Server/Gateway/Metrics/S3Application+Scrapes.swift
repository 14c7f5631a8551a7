import Access
import AdminServer
import HTTPServer
import S3

/// Serves the scrape configuration of `mc admin prometheus generate`.
extension S3Application {
    func hasBucket(named name: String) -> Bool { access.isWatched(bucket: name) }

    func admitsScrape(_ exchange: Exchange) async throws(S3Error) -> Bool {
        try exchange.checkTLS()
        let authorization = exchange.head.headers["authorization"] ?? ""
        guard let token = ScrapeToken(authorization: authorization, now: clocks.wall),
            let identity = try authenticator.authenticate(
                bearerOf: token.accessKey, isSigned: token.isSigned)
        else { return false }
        if identity.isRoot { return true }
        guard gate.isFresh() else { throw .noContact }
        let decision = try await authorizer(of: identity, exchange).decide(AdminAction.prometheus)
        guard decision.isAllowed else {
            throw S3Error(.accessDenied, "\(AdminAction.prometheus.name) is \(decision).")
        }
        return true
    }

    func minIOMetrics(_ scope: Scrape.Scope) async -> String {
        await admin?.minIOMetrics?.text(for: scope) ?? ""
    }
}
