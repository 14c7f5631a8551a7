import Access
import Audit
import Core
import HTTPServer
import HTTPTypes
import NIOCore
import OIDC
import S3

/// The Security Token Service: temporary credentials of keys, roles and web identities.
struct STSHandler: RequestHandler {
    let context: GatewayContext
    let identityProviders: IdentityProviders

    func respond(to exchange: Exchange, _ query: S3Query, _ audit: RequestAudit?) async throws
        -> Reply
    {
        try context.requireEncryptionKey()
        do {
            var reply = Reply.xml(200, try await performSTS(exchange, query, audit))
            reply.fields.append(HTTPField(name: .cacheControl, value: "no-store"))
            return reply
        } catch let failure as S3Error {
            let error = failure.inSTS
            audit?.failed(with: error)
            var reply = Reply.xml(error.status, error.stsDocument(requestID: exchange.id))
            reply.code = error.code.rawValue
            return reply
        }
    }

    private func performSTS(
        _ exchange: Exchange, _ query: S3Query, _ audit: RequestAudit?
    ) async throws -> [UInt8] {
        let body = try await context.beforeAuthentication(exchange) {
            try await Self.bodyStart(of: exchange, exceeding: STSLimits.webIdentityBodyBytesMax)
        }
        if STSRequest.isWebIdentity(query: query, body: body) {
            return try await offEventLoop {
                try await assumeRoleWithWebIdentity(exchange, query, body: body, audit)
            }
        }
        guard exchange.head.headers.has("authorization") || query.has("X-Amz-Algorithm") else {
            throw S3Error(.missingAuthenticationToken)
        }
        try Self.check(body, bytesMax: STSLimits.bodyBytesMax)
        let identity: Authenticator.Identity
        do throws(S3Error) {
            identity = try authenticator.authenticateSTS(exchange.head, query: query, body: body)
        } catch {
            audit?.denied()
            throw error
        }
        audit?.authenticated(as: identity)
        let request = try STSRequest(query: query, body: body)
        audit?.names(operation: request.action.rawValue, bucket: nil, key: nil)
        let authorizer = try await context.authorizer(of: identity, exchange)
        try context.admit(exchange, for: identity.user)
        switch request.action {
        case .getCallerIdentity:
            try await audit?.admit()
            return request.response(
                identifying: authorizer.context.principal, requestID: exchange.id)
        case .assumeRoleWithWebIdentity:
            return try await assumeRoleWithWebIdentity(exchange, query, body: body, audit)
        case .assumeRole:
            if let role = try await role(named: request.roleARN, for: identity, authorizer, audit) {
                return try await assume(role, request, as: identity, authorizer, exchange, audit)
            }
        case .getSessionToken: break
        }
        return try await issueOwnRights(request, to: identity, exchange, audit)
    }

    /// Issues temporary credentials with the rights of the key that signed the request.
    private func issueOwnRights(
        _ request: STSRequest, to identity: Authenticator.Identity, _ exchange: Exchange,
        _ audit: RequestAudit?
    ) async throws -> [UInt8] {
        guard identity.session == nil else {
            throw S3Error(
                .accessDenied,
                "Temporary credentials cannot obtain other temporary credentials, except those "
                    + "of a role that trusts them.")
        }
        try await admit(sessionPolicy: request.policy)
        audit?.issuesCredentials()
        try await audit?.admit()
        let (token, secret, expires) = try authenticator.issue(request, to: identity)
        audit?.issued(accessKey: token.accessKey)
        let account = identity.subject == nil ? identity.user : AccountID.of(identity.user)
        return request.response(
            issuing: .init(
                accessKey: token.accessKey, secret: secret, token: token.text, expires: expires),
            arn: "arn:aws:sts::\(account):assumed-role/\(identity.keyID)/\(request.sessionName)",
            userID: "\(token.accessKey):\(request.sessionName)", requestID: exchange.id)
    }

    /// - Returns: `nil` for an empty document.
    @discardableResult
    func admit(sessionPolicy document: [UInt8]) async throws(S3Error) -> Policy? {
        if document.isEmpty { return nil }
        do {
            let policy = try Policy(document, kind: .session)
            try await access.admit(policy, keys: authenticator.keys)
            return policy
        } catch {
            guard error.code == .malformedPolicy else { throw error }
            throw S3Error(.malformedPolicyDocument, error.message)
        }
    }

    /// The body, up to one byte beyond the limit.
    static func bodyStart(of exchange: Exchange, exceeding bytesMax: Int) async throws -> [UInt8] {
        var body: [UInt8] = []
        while body.count <= bytesMax, let piece = try await exchange.nextPiece() {
            body += piece.readableBytesView.prefix(bytesMax + 1 - body.count)
        }
        return body
    }

    static func check(_ body: [UInt8], bytesMax: Int) throws(S3Error) {
        guard body.count > bytesMax else { return }
        throw S3Error(.validationError, "The request is larger than \(bytesMax) bytes.")
    }
}
