import Access
import AdminAPI
import AdminServer
import Audit
import HTTPServer
import MinIO
import ObjectStore
import S3

/// Serves MinIO's admin API below `/minio/`, with MinIO's signatures and error documents.
struct MinIOAdminHandler: RequestHandler {
    let admin: AdminHandler
    var context: GatewayContext { admin.context }

    /// - Returns: `nil` if the path is a key in a bucket named `minio`, even in one that is too new
    ///   for this gateway's watch.
    func request(of head: S3RequestHead, query: S3Query) async throws -> AdminRequest? {
        try await admin.routes.minIORequest(head, query: query) {
            try context.requireContact()
            return try await access.bucket(named: "minio") != nil
        }
    }

    func respond(
        to request: AdminRequest, _ exchange: Exchange, _ query: S3Query,
        _ audit: RequestAudit?
    ) async throws -> Reply {
        audit?.names(request)
        let failure: S3Error
        do {
            try request.checkMinIOVersion()
            let signer = Result {
                try authenticator.authenticateMinIOAdmin(exchange.head, query: query)
            }
            if !gate.isFresh() {
                guard let identity = try? signer.get().identity,
                    admin.servesWhileStale(request, to: identity)
                else { throw S3Error.noContact }
            }
            if case .failure = signer { audit?.denied() }
            let (identity, secret) = try signer.get()
            audit?.authenticated(as: identity)
            if !request.has(.duringOutage) { try context.requireEncryptionKey() }
            return try await admin.run(request, exchange, as: identity, secret: secret, audit)
        } catch let error as MinIOError {
            if error.status == 403 { audit?.failed(with: S3Error(.accessDenied, error.message)) }
            return try .minIO(error, in: exchange)
        } catch let error as ObjectStoreError {
            failure = S3Error(storeError: error)
        } catch let error as S3Error {
            failure = error
        }
        audit?.failed(with: failure)
        return try .minIO(
            MinIOError(failure.status, failure.code.rawValue, failure.message), in: exchange)
    }

    /// Checks the bearer token that `mc admin prometheus generate` creates.
    func admitsScrape(_ exchange: Exchange) async throws(S3Error) -> Bool {
        try exchange.checkTLS()
        let authorization = exchange.head.headers["authorization"] ?? ""
        guard let token = ScrapeToken(authorization: authorization, now: clocks.wall),
            let identity = try authenticator.authenticate(
                bearerOf: token.accessKey, isSigned: token.isSigned)
        else { return false }
        if identity.isRoot { return true }
        try context.requireContact()
        let decision = try await context.authorizer(of: identity, exchange).decide(
            AdminAction.prometheus)
        guard decision.isAllowed else {
            throw S3Error(.accessDenied, "\(AdminAction.prometheus.name) is \(decision).")
        }
        return true
    }
}
