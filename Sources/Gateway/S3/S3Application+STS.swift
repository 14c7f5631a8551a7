import Audit
import Access
import HTTPServer
import Core
import HTTPTypes
import NIOCore
import S3

/// The Security Token Service: temporary credentials with the rights of the key that asks.
extension S3Application {
    func securityToken(
        _ exchange: Exchange, query: S3Query, audit: RequestAudit?
    ) async throws -> Reply {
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
        guard exchange.head.headers.has("authorization") || query.has("X-Amz-Algorithm") else {
            throw S3Error(.missingAuthenticationToken)
        }
        let body = try await beforeAuthentication(exchange) { try await Self.readBody(exchange) }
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
        try await access.require(request.action.rawValue)
        if request.action == .getCallerIdentity {
            try await audit?.admit()
            return request.response(
                identifying: identity.user, key: identity.keyID, requestID: exchange.id)
        }
        guard identity.session == nil else {
            throw S3Error(
                .accessDenied, "Temporary credentials cannot obtain other temporary credentials.")
        }
        if !request.policy.isEmpty { try await admit(sessionPolicy: request.policy) }
        audit?.issuesCredentials()
        try await audit?.admit()
        let issued = try authenticator.issue(request, to: identity)
        audit?.issued(accessKey: issued.token.accessKey)
        return request.response(
            issuing: issued.token, secret: issued.secret, expires: issued.expires,
            user: identity.user, requestID: exchange.id)
    }

    private func admit(sessionPolicy document: [UInt8]) async throws(S3Error) {
        do {
            try await access.admit(try Policy(document, kind: .session), keys: authenticator.keys)
        } catch {
            guard error.code == .malformedPolicy else { throw error }
            throw S3Error(.malformedPolicyDocument, error.message)
        }
    }

    private static func readBody(_ exchange: Exchange) async throws -> [UInt8] {
        var body: [UInt8] = []
        while let piece = try await exchange.nextPiece() {
            guard body.count + piece.readableBytes <= STSLimits.bodyBytesMax else {
                throw S3Error(
                    .validationError, "The request is larger than \(STSLimits.bodyBytesMax) bytes.")
            }
            body += piece.readableBytesView
        }
        return body
    }
}
