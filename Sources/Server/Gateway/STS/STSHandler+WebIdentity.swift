import Access
import Audit
import Core
import Foundation
import HTTPServer
import IAM
import Messages
import OIDC
import S3

/// A session that a verified identity token is entitled to.
struct WebSession {
    let session: ProtoRoleSession
    let principal: IAMPrincipal
}

extension STSHandler {
    func assumeRoleWithWebIdentity(
        _ exchange: Exchange, _ query: S3Query, body: [UInt8], _ audit: RequestAudit?
    ) async throws -> [UInt8] {
        let operation = STSRequest.Action.assumeRoleWithWebIdentity.rawValue
        return try await exchangingToken(operation, audit) {
            try Self.check(body, bytesMax: STSLimits.webIdentityBodyBytesMax)
            let request = try STSRequest(query: query, body: body)
            let location = locate(roleARN: request.roleARN, own: UserName.builtIn)
            if location != nil { audit?.names(entity: request.roleARN) }
            let name = location?.account ?? UserName.builtIn
            let (identity, provider, account) = try await verify(
                request.webIdentityToken, for: name, exchange, audit)
            var session = ProtoRoleSession(
                account: name, seconds: request.seconds, now: clocks.wall)
            session.policy = Data(request.policy)
            if let arn = location?.arn, account.entity(at: arn)?.id != provider.id {
                guard arn.kind == .role, let role = account.entity(at: arn) else {
                    throw RoleRequest.untrusted
                }
                let wanted = RoleRequest(
                    role: role, request: request, tags: try identity.sessionTags())
                session = try await authorize(wanted, for: identity, of: provider, exchange, audit)
            }
            guard
                let granted = try await complete(
                    session, for: identity, of: provider, in: account, seconds: request.seconds)
            else { throw Self.unmapped(provider) }
            try context.admit(exchange, for: name)
            return request.response(
                issuing: try await issue(granted, audit), arn: granted.principal.arn,
                userID: granted.principal.userID,
                token: (
                    provider.provider.url, identity.subject, identity.claims["aud"]?.first ?? ""
                ),
                requestID: exchange.id)
        }
    }

    /// Runs an exchange of an identity token for credentials, and audits its refusal as a denial.
    func exchangingToken<Value>(
        _ operation: String, _ audit: RequestAudit?, body: () async throws -> Value
    ) async throws -> Value {
        audit?.names(operation: operation, bucket: nil, key: nil)
        audit?.webIdentity(issuer: nil, subject: nil, isVerified: false)
        audit?.issuesCredentials()
        do {
            return try await body()
        } catch {
            guard let refusal = (error as? OIDCError).map({ S3Error($0) }) ?? error as? S3Error
            else { throw error }
            if refusal.status < 500, refusal.code != .idpCommunicationError { audit?.denied() }
            throw refusal
        }
    }

    /// - Returns: The token's content, and the provider and account as they are after the wait.
    private func verify(
        _ text: String, for account: String, _ exchange: Exchange, _ audit: RequestAudit?
    ) async throws -> (WebIdentity, provider: IAMEntity, IAMAccount) {
        let token = try IdentityToken(text)
        let claimed = token.claimedIssuer
        audit?.webIdentity(issuer: claimed, subject: nil, isVerified: false)
        let unknown = OIDCError.invalidToken(
            "the account has no OIDC provider for its issuer \(OIDCError.quoted(claimed))")
        let matching = try await access.directory().registrations.filter {
            Issuer($0).isNamed(claimed)
        }
        guard
            let registration = matching.first(where: { $0.provider.url == claimed })
                ?? matching.first
        else { throw unknown }
        let signed = try await context.beforeAuthentication(exchange) {
            try await identityProviders[Issuer(registration)].verify(token)
        }
        audit?.webIdentity(issuer: claimed, subject: signed.subject, isVerified: false)
        let directory = try await access.directory()
        guard let provider = directory.provider(for: registration, in: account) else {
            throw unknown
        }
        let identity = try signed.addressed(to: provider.provider.clientIds)
        audit?.webIdentity(issuer: claimed, subject: identity.subject, isVerified: true)
        return (identity, provider, directory[account: account])
    }

    private func authorize(
        _ wanted: RoleRequest, for identity: WebIdentity, of provider: IAMEntity,
        _ exchange: Exchange,
        _ audit: RequestAudit?
    ) async throws(S3Error) -> ProtoRoleSession {
        let context = try await self.context.authorizer(of: nil, exchange).context
        if !identity.withheldClaims.isEmpty {
            let trust = try Policy(Array(wanted.role.trustPolicy.utf8), kind: .trust)
            try identity.requireClaims(trust.claimNames(of: provider.name))
        }
        // Trust policies written for Ceph call the audience `app_id`.
        let claims = identity.claims.merging(["app_id": identity.claims["aud"] ?? []]) { own, _ in
            own
        }
        let claimKeys = claims.map { ("\(provider.name):\($0.key)", $0.value) }
        return try wanted.authorize(now: clocks.wall, audit: audit) { action, trust, keys in
            trust.decide(
                webIdentityOf: provider.name, account: provider.account,
                keys: keys.merging(claimKeys) { own, _ in own }, context: context, action: action)
        }
    }

    /// Binds the session to the token's provider, subject and claims.
    ///
    /// - Returns: `nil` if it has no role, and the claims map to no policy.
    func complete(
        _ session: ProtoRoleSession, for identity: WebIdentity, of provider: IAMEntity,
        in account: IAMAccount, seconds: Int
    ) async throws(S3Error) -> WebSession? {
        var session = session
        let isFederated = session.role.isEmpty
        (session.provider, session.subject) = (provider.id, identity.subject)
        // Policies can name a federated user, so the caller must not choose the name.
        if isFederated { session.name = identity.subject }
        if isFederated {
            let settings = provider.provider
            try identity.requireClaims([settings.policyClaim] + settings.mappings.map(\.claim))
        }
        let claims = SessionClaims(
            identity.claims, of: provider, mappedIn: isFederated ? account : nil)
        session.claims = claims.mapped
        let rights = try await access.rights(of: .session(session))
        var policies = rights.policies.entries.map(\.policy)
        if isFederated, policies.isEmpty { return nil }
        var context = PolicyContext(
            principal: .iam(rights.principal, accessKeyID: ""), now: clocks.wall)
        context.serviceKeys["sts:DurationSeconds"] = [String(seconds)]
        guard !rights.policies.deniesMinIOSignIn(in: context) else {
            throw S3Error(
                .accessDenied, "A policy of this identity denies sts:AssumeRoleWithWebIdentity.")
        }
        if let own = try await admit(sessionPolicy: Array(session.policy)) { policies.append(own) }
        if !identity.withheldClaims.isEmpty {
            try identity.requireClaims(policies.flatMap { $0.claimNames(of: provider.name) })
        }
        session.claims = claims.kept(for: policies, withheld: identity.withheldClaims)
        return WebSession(session: session, principal: rights.principal)
    }

    func issue(_ granted: WebSession, _ audit: RequestAudit?) async throws(S3Error)
        -> TemporaryCredentials
    {
        audit?.names(principal: granted.principal.arn)
        try await audit?.admit()
        let credentials = try authenticator.issue(granted.session, from: nil)
        audit?.issued(accessKey: credentials.accessKey)
        return credentials
    }

    static func unmapped(_ provider: IAMEntity) -> S3Error {
        S3Error(
            .accessDenied,
            "The claims from \(provider.provider.url) map to no policy. Ask an administrator to map "
                + "one of them, such as a group.")
    }
}
