import Access
import Audit
import HTTPServer
import HTTPTypes
import IAM
import IAMAPI
import NIOCore
import ObjectStore
import S3

/// The HTTP side of the IAM API.
final class IAMHandler: RequestHandler {
    let context: GatewayContext
    private let service: IAMService

    init(context: GatewayContext, service: IAMService) {
        self.context = context
        self.service = service
    }

    func respond(to exchange: Exchange, _ query: S3Query, _ audit: RequestAudit?) async throws
        -> Reply
    {
        try context.requireEncryptionKey()
        audit?.names(operation: "IAM", bucket: nil, key: nil)
        do {
            let document = try await offEventLoop { try await perform(exchange, query, audit) }
            var reply = Reply.xml(200, document)
            reply.fields.append(HTTPField(name: .cacheControl, value: "no-store"))
            return reply
        } catch let failure as S3Error {
            let error = failure.inIAM
            audit?.failed(with: error)
            var reply = Reply.xml(error.status, error.iamDocument(requestID: exchange.id))
            reply.code = error.code.rawValue
            return reply
        }
    }

    private func perform(
        _ exchange: Exchange, _ query: S3Query, _ audit: RequestAudit?
    ) async throws -> [UInt8] {
        let body = try await context.beforeAuthentication(exchange) {
            var body: [UInt8] = []
            while let piece = try await exchange.nextPiece() {
                guard body.count + piece.readableBytes <= IAMAPILimits.bodyBytesMax else {
                    throw S3Error(
                        .validationError,
                        "The request is larger than \(IAMAPILimits.bodyBytesMax) bytes.")
                }
                body += piece.readableBytesView
            }
            return body
        }
        let identity: Authenticator.Identity
        do throws(S3Error) {
            identity = try authenticator.authenticateIAM(exchange.head, query: query, body: body)
        } catch {
            audit?.denied()
            throw error
        }
        audit?.authenticated(as: identity)
        let request = try IAMRequest(query: query, body: body)
        audit?.names(operation: request.action.name, bucket: nil, key: nil)
        if request.action.isRead { audit?.onlyReads() } else { audit?.issuesCredentials() }
        let mayRevoke = try await context.authorizer(of: identity, exchange).mayRevoke
        let client = QueueClient(name: identity.queueName, isAdministrator: mayRevoke)
        let result = try await service.perform(
            request, from: identity.user, as: client, audit: audit
        ) {
            let current = try await caller(identity, exchange)
            if !mayRevoke { try context.admit(exchange, for: identity.user) }
            return current
        }
        let response = request.action.response(result, requestID: exchange.id)
        if request.action.isRead, !mayRevoke {
            do { try context.reserveResponseMemory(response.count, for: exchange) } catch {
                throw S3Error(storeError: error)
            }
        }
        return response
    }

    /// The caller, with its current rights.
    private func caller(_ identity: Authenticator.Identity, _ exchange: Exchange) async throws
        -> IAMCaller
    {
        try context.requireContact()
        try authenticator.checkStillValid(identity)
        var user: String?
        if case .user(_, let id) = identity.subject { user = id }
        return IAMCaller(
            account: identity.user, user: user, managesAccount: identity.managesAccount,
            isUnrestrictedKey: identity.isUnrestrictedKey,
            authorizer: try await context.authorizer(of: identity, exchange))
    }
}
