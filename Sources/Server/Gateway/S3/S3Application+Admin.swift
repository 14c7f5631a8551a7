import Access
import AdminAPI
import AdminServer
import Audit
import HTTPServer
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
        try await authorizeAdmin(request, exchange, identity, body: nil, audit)
        try await audit?.admit()
        return try await offEventLoop {
            let body = try await exchange.collect(
                identity.proof, bytesMax: request.bodyBytesMax, tooLarge: .entityTooLarge)
            // The body can need more, and a client can hold it back until its rights are revoked.
            try await authorizeAdmin(request, exchange, identity, body: body, audit)
            return try await admin.reply(to: request, body: body, in: exchange)
        }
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

    private func authorizeAdmin(
        _ request: AdminRequest, _ exchange: Exchange, _ identity: Authenticator.Identity,
        body: [UInt8]?,
        _ audit: RequestAudit?
    ) async throws(S3Error) {
        if identity.isRoot { return }
        guard gate.isFresh() || servesWhileStale(request, to: identity) else {
            throw .noContact
        }
        try authenticator.checkStillValid(identity)
        let needed = request.right(body: body)
        let (action, decision) = AdminRights.decide(
            needed, by: try await authorizer(of: identity, exchange))
        audit?.decided(action.name, decision)
        guard !decision.isAllowed else { return }
        let rule = "This request needs an administrator, who is allowed every admin action. "
        throw S3Error(
            .accessDenied, (needed == .administer ? rule : "") + "\(action.name) is \(decision).")
    }
}
