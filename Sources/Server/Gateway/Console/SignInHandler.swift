import Access
import AdminServer
import Audit
import Core
import Foundation
import HTTPServer
import HTTPTransport
import HTTPTypes
import IAM
import Messages
import OIDC
import S3

/// Serves the console's single sign-on (OIDC). The console may reach only its own origin, so the
/// gateway redeems the authorization code.
struct SignInHandler: RequestHandler {
    /// Issues the session, as for any web identity.
    let sts: STSHandler
    var context: GatewayContext { sts.context }

    func respond(to exchange: Exchange, _ audit: RequestAudit?) async throws -> Reply {
        try context.requireContact()
        return try await offEventLoop { try await signIn(exchange, audit) }
    }

    private func signIn(_ exchange: Exchange, _ audit: RequestAudit?) async throws -> Reply {
        audit?.names(operation: "SignIn", bucket: nil, key: nil)
        audit?.onlyReads()
        let result: any Encodable
        switch (exchange.head.method, exchange.head.path.dropFirst(SignIn.prefix.count)) {
        case ("GET", "providers"):
            audit?.names(operation: "ListSignInProviders", bucket: nil, key: nil)
            result = SignIn.Providers(
                providers: try await signInProviders().map {
                    let title = $0.provider.console.displayName
                    return .init(name: $0.name, displayName: title.isEmpty ? $0.name : title)
                })
        case ("POST", "start"):
            audit?.names(operation: "StartSignIn", bucket: nil, key: nil)
            result = try await start(signInBody(exchange), exchange)
        case ("POST", "finish"):
            result = try await sts.exchangingToken("SignIn", audit) {
                try await finish(signInBody(exchange), exchange, audit)
            }
        default: throw S3Error(.methodNotAllowed)
        }
        var reply = try Reply.json(result)
        reply.fields[.cacheControl] = "no-store"
        return reply
    }

    private func start(_ request: SignIn.Start, _ exchange: Exchange) async throws -> SignIn.Started
    {
        // The origin is the browser's, which a proxy may hide. The provider checks it.
        guard HTTPEndpoint.split(request.redirectUri)?.rest == ConsoleSite.path + "/" else {
            throw S3Error(
                .invalidArgument, "redirectUri must be an origin and \(ConsoleSite.path)/.")
        }
        let registration = try await signInProvider(named: request.provider)
        let client = registration.provider.console
        let flow = SignInFlow(provider: registration.name, redirectURI: request.redirectUri)
        let url = try await contact(registration, exchange) {
            try await $0.authorizationURL(
                for: flow, clientID: client.clientID, scopes: client.scopes)
        }
        return SignIn.Started(url: url, state: flow.state, flow: flow.text)
    }

    private func finish(
        _ request: SignIn.Finish, _ exchange: Exchange, _ audit: RequestAudit?
    ) async throws -> SignIn.Session {
        let foreign = S3Error(
            .invalidArgument, "The provider's response belongs to another sign-in. Sign in again.")
        guard let flow = SignInFlow(request.flow), flow.state == request.state else {
            throw foreign
        }
        let registration = try await signInProvider(named: flow.provider)
        let issuer = Issuer(registration)
        audit?.webIdentity(issuer: issuer.url, subject: nil, isVerified: false)
        // RFC 9207: a code must not be sent to another provider than its own.
        guard issuer.isNamed(request.iss ?? issuer.url) else { throw foreign }
        let secret = try clientSecret(of: registration)
        let identity = try await contact(registration, exchange) {
            try await $0.redeem(
                code: request.code, of: flow, clientID: registration.provider.console.clientID,
                secret: secret)
        }
        audit?.webIdentity(issuer: issuer.url, subject: identity.subject, isVerified: true)
        let sessions = try await sessions(for: identity, of: registration, audit)
        guard var first = sessions.first else { throw STSHandler.unmapped(registration) }
        first.others = Array(sessions.dropFirst())
        if !first.others.isEmpty {
            let keys = first.others.map(\.accessKey).joined(separator: " ")
            audit?.names(entity: registration.arn, related: keys)
            try await audit?.admit()
        }
        return first
    }

    /// Issues a session for each account in which the claims map to a policy, the built-in account
    /// first. Another account takes part by listing the console's client id on its own provider.
    private func sessions(
        for identity: WebIdentity, of registration: IAMEntity, _ audit: RequestAudit?
    ) async throws(S3Error) -> [SignIn.Session] {
        let directory = try await access.directory()
        let others = directory.accounts.keys.sorted()
            .filter { $0 != UserName.builtIn && access.isEnabled(account: $0) }
            .compactMap { directory.provider(for: registration, in: $0) }
            .filter { $0.provider.clientIds.contains(registration.provider.console.clientID) }
        let names = ["preferred_username", "email", "name"].flatMap { identity.claims[$0] ?? [] }
        var sessions: [SignIn.Session] = []
        var failure: S3Error?
        for provider in [registration] + others
        where sessions.count < GatewayLimits.signInAccountsMax {
            let session = ProtoRoleSession(
                account: provider.account, seconds: STSLimits.roleSessionSecondsMax,
                now: clocks.wall)
            do throws(S3Error) {
                guard
                    let granted = try await sts.complete(
                        session, for: identity, of: provider,
                        in: directory[account: provider.account],
                        seconds: STSLimits.roleSessionSecondsMax)
                else { continue }
                let issued = try await sts.issue(granted, sessions.isEmpty ? audit : nil)
                sessions.append(
                    .init(
                        accessKey: issued.accessKey, secretKey: issued.secret,
                        sessionToken: issued.token,
                        expires: ISODate.format(issued.expires), account: provider.account,
                        name: names.first ?? identity.subject, arn: granted.principal.arn))
            } catch {
                // One account's policies, by needing too many claims, must not block the others.
                guard error.status < 500, provider.id != registration.id else { throw error }
                failure = error
            }
        }
        if sessions.isEmpty, let failure { throw failure }
        return sessions
    }

    private func contact<Value>(
        _ registration: IAMEntity, _ exchange: Exchange,
        body: (IdentityProvider) async throws -> Value
    ) async throws -> Value {
        let provider = sts.identityProviders[Issuer(registration)]
        do {
            return try await context.beforeAuthentication(exchange) { try await body(provider) }
        } catch let error as OIDCError {
            // The status already reports a failure to fetch the provider's keys.
            if case .unavailable = error, provider.failure == nil, !Task.isCancelled {
                context.refusals?.record(.signIn, reason: error.description)
            }
            throw S3Error(error)
        }
    }

    private func clientSecret(of registration: IAMEntity) throws(S3Error) -> String? {
        if registration.provider.console.encryptedClientSecret.isEmpty { return nil }
        guard let secret = authenticator.keys.clientSecret(of: registration) else {
            throw S3Error(
                .serviceUnavailable,
                "The client secret for \(registration.provider.url) was stored under another "
                    + "CLUSTER_SECRET. Set it again with `dstnode iam provider update`.")
        }
        return secret
    }

    private func signInProviders() async throws(S3Error) -> [IAMEntity] {
        try await access.directory().registrations.filter { !$0.provider.console.clientID.isEmpty }
    }

    private func signInProvider(named name: String) async throws(S3Error) -> IAMEntity {
        guard let found = try await signInProviders().first(where: { $0.name == name }) else {
            throw S3Error(.invalidArgument, "No provider \(OIDCError.quoted(name)) offers sign-in.")
        }
        return found
    }

    private func signInBody<Value: Decodable>(_ exchange: Exchange) async throws -> Value {
        let body = try await context.beforeAuthentication(exchange) {
            try await STSHandler.bodyStart(of: exchange, exceeding: STSLimits.bodyBytesMax)
        }
        try STSHandler.check(body, bytesMax: STSLimits.bodyBytesMax)
        guard let value = try? JSONDecoder().decode(Value.self, from: Data(body)) else {
            throw S3Error(.invalidArgument, "The body is not the JSON that this route takes.")
        }
        return value
    }
}
