import Access
import AdminAPI
import AdminServer
import Audit
import HTTPServer
import ObjectStore
import S3

/// Authenticates and authorizes requests to the admin API below `/-/`.
final class AdminHandler: RequestHandler {
    let context: GatewayContext
    let routes: AdminRouter

    init(context: GatewayContext, routes: AdminRouter) {
        self.context = context
        self.routes = routes
    }

    /// - Parameter operation: Set once the request is authenticated.
    func respond(
        to exchange: Exchange, _ query: S3Query, _ operation: inout String, _ audit: RequestAudit?
    ) async throws -> Reply {
        let head: S3RequestHead = exchange.head
        let request: AdminRequest = AdminRequest(head)
        if !gate.isFresh() {
            guard
                let identity = try? authenticator.authenticate(
                    head, query: query, bucketOfHost: nil), servesWhileStale(request, to: identity)
            else { throw S3Error.noContact }
        }
        guard let identity = try context.authenticate(head, query, bucketOfHost: nil, audit) else {
            throw S3Error(.accessDenied)
        }
        operation = "Admin"
        guard !identity.isVersion2 else {
            audit?.denied()
            throw SigV4Claim.unsupported
        }
        if !request.has(.duringOutage), !request.has(.withWrongKey) {
            try context.requireEncryptionKey()
        }
        if request.matches(adminAPI.permissions.show) || request.matches(adminAPI.permissions.check)
        {
            try await audit?.admit()
            return try await offEventLoop { try await permissions(exchange, of: identity) }
        }
        return try await run(request, exchange, as: identity, audit)
    }

    /// Authorizes an authenticated request of either admin API, reads its body and runs it.
    func run(
        _ request: AdminRequest, _ exchange: Exchange,
        as identity: Authenticator.Identity, secret: String = "", _ audit: RequestAudit?
    ) async throws -> Reply {
        let current: @Sendable () async throws -> Authorizer = { [self] in
            guard gate.isFresh() || servesWhileStale(request, to: identity) else {
                throw S3Error.noContact
            }
            try authenticator.checkStillValid(identity)
            return try await context.authorizer(of: identity, exchange)
        }
        let mayRevoke = identity.isRoot ? true : try await current().mayRevoke
        let client = QueueClient(name: identity.queueName, isAdministrator: mayRevoke)
        let caller = AdminCaller(identity, secret: secret, client: client, authorizer: current)
        let needsRight = request.operation.map { $0.right != nil } ?? true
        if needsRight {
            try await caller.require(request.right(body: nil), audit: audit)
        } else if !mayRevoke {
            try context.admit(exchange, for: identity.user)
        }
        try await audit?.admit()
        let reply = try await offEventLoop {
            let body = try await exchange.collect(
                identity.proof, bytesMax: request.bodyBytesMax, tooLarge: .entityTooLarge
            ) { bytes in
                guard !mayRevoke, exchange.hasUnreadBody,
                    bytes > GatewayLimits.administratorBodyBytesMax
                else { return }
                exchange.reservation = try await context.objects(for: client).reserveMemory(
                    2 * bytes)
            }
            // The body can require a further right, and a client can delay it until its rights are
            // revoked.
            if needsRight { try await caller.require(request.right(body: body), audit: audit) }
            return try await routes.reply(
                to: request, body: body, in: exchange, from: caller, audit: audit)
        }
        // An overloaded gateway still reports its status.
        if !mayRevoke, exchange.head.method == "GET", !request.matches(adminAPI.cluster.status) {
            try context.reserveResponseMemory(reply.bufferedBytes, for: exchange)
        }
        return reply
    }

    /// Whether to serve the request without contact with the coordinators. The root key is in this
    /// gateway's own settings. Any other key may have been revoked since the last contact, so it
    /// can only read the status, and only if it has no key policy, which would have to be fetched.
    func servesWhileStale(
        _ request: AdminRequest, to identity: Authenticator.Identity
    ) -> Bool {
        guard request.has(.duringOutage), !identity.isVersion2 else { return false }
        guard let subject = identity.subject else { return identity.isRoot }
        return request.right(body: nil) == .getStatus
            && identity.policyRevision == 0 && (try? access.lastKnownRights(of: subject)) != nil
    }
}
