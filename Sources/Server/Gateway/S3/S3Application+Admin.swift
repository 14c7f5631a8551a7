import Access
import AdminAPI
import AdminServer
import Audit
import HTTPServer
import MinIO
import ObjectStore
import S3

/// Authenticates and authorizes requests to the admin API.
extension S3Application {
    func answerAdmin(
        _ admin: AdminRouter, _ exchange: Exchange, _ query: S3Query,
        _ operation: inout String, _ audit: RequestAudit?
    ) async throws -> Reply {
        let (head, request) = (exchange.head, AdminRequest(exchange.head))
        if !gate.isFresh() {
            guard
                let identity = try? authenticator.authenticate(
                    head, query: query, bucketOfHost: nil), servesWhileStale(request, to: identity)
            else { throw S3Error.noContact }
        }
        guard let identity = try authenticate(head, query, bucketOfHost: nil, audit) else {
            throw S3Error(.accessDenied)
        }
        operation = "Admin"
        guard !identity.isVersion2 else {
            audit?.denied()
            throw SigV4Claim.unsupported
        }
        if !request.has(.duringOutage), !request.has(.withWrongKey) {
            try requireEncryptionKey()
        }
        if request.matches(adminAPI.permissions.show) || request.matches(adminAPI.permissions.check)
        {
            try await audit?.admit()
            return try await offEventLoop { try await permissions(exchange, of: identity) }
        }
        return try await run(request, on: admin, exchange, as: identity, audit)
    }

    func answerMinIOAdmin(
        _ request: AdminRequest, _ admin: AdminRouter, _ exchange: Exchange, _ query: S3Query,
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
                    servesWhileStale(request, to: identity)
                else { throw S3Error.noContact }
            }
            if case .failure = signer { audit?.denied() }
            let (identity, secret) = try signer.get()
            audit?.authenticated(as: identity)
            if !request.has(.duringOutage) { try requireEncryptionKey() }
            return try await run(request, on: admin, exchange, as: identity, secret: secret, audit)
        } catch let error as MinIOError {
            if error.status == 403 { audit?.failed(with: S3Error(.accessDenied, error.message)) }
            return try .minIO(error, in: exchange)
        } catch let error as ObjectStoreError {
            failure = S3Error(answering: error)
        } catch let error as S3Error {
            failure = error
        }
        audit?.failed(with: failure)
        return try .minIO(
            MinIOError(failure.status, failure.code.rawValue, failure.message), in: exchange)
    }

    /// Also one that the watch does not show yet.
    func hasMinIOBucket() async throws -> Bool {
        guard gate.isFresh() else { throw S3Error.noContact }
        return try await access.bucket(named: "minio") != nil
    }

    private func run(
        _ request: AdminRequest, on admin: AdminRouter, _ exchange: Exchange,
        as identity: Authenticator.Identity, secret: String = "", _ audit: RequestAudit?
    ) async throws -> Reply {
        let current: @Sendable () async throws -> Authorizer = { [self] in
            guard gate.isFresh() || servesWhileStale(request, to: identity) else {
                throw S3Error.noContact
            }
            try authenticator.checkStillValid(identity)
            return try await authorizer(of: identity, exchange)
        }
        let caller = AdminCaller(identity, secret: secret, authorizer: current)
        let mayRevoke = identity.isRoot ? true : try await current().mayRevoke
        let needsRight = request.operation.map { $0.right != nil } ?? true
        if needsRight {
            try await caller.require(request.right(body: nil), audit: audit)
        } else if !mayRevoke {
            try admit(exchange, for: identity.user)
        }
        try await audit?.admit()
        let client = QueueClient(name: identity.queueName, isAdministrator: mayRevoke)
        let reply = try await QueueClient.$current.withValue(client) {
            try await offEventLoop {
                let body = try await exchange.collect(
                    identity.proof, bytesMax: request.bodyBytesMax, tooLarge: .entityTooLarge
                ) { bytes in
                    guard !mayRevoke, exchange.hasUnreadBody,
                        bytes > GatewayLimits.administratorBodyBytesMax
                    else { return }
                    exchange.reservation = try await objects.reserveMemory(2 * bytes)
                }
                // The body can need more, and can be held back until the rights are revoked.
                if needsRight { try await caller.require(request.right(body: body), audit: audit) }
                return try await admin.reply(
                    to: request, body: body, in: exchange, from: caller, audit: audit)
            }
        }
        // An overloaded gateway still reports its status.
        if !mayRevoke, exchange.head.method == "GET", !request.matches(adminAPI.cluster.status) {
            try count(reply.bufferedBytes, for: exchange)
        }
        return reply
    }

    /// The root key is in this gateway's own settings. Any other may have been revoked since the
    /// last contact, so it can only read the status. A key's policy would have to be fetched.
    private func servesWhileStale(
        _ request: AdminRequest, to identity: Authenticator.Identity
    ) -> Bool {
        guard request.has(.duringOutage), !identity.isVersion2 else { return false }
        guard let subject = identity.subject else { return identity.isRoot }
        return request.right(body: nil) == .getStatus
            && identity.policyRevision == 0 && (try? access.lastKnownRights(of: subject)) != nil
    }
}
