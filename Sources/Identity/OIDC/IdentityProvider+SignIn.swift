import HTTPTransport
import S3Base
import Synchronization

/// The authorization code flow, with PKCE.
extension IdentityProvider {
    private struct Tokens: Decodable {
        let id: String
        let access: String?

        private enum CodingKeys: String, CodingKey {
            case id = "id_token"
            case access = "access_token"
        }
    }

    /// Without `error_description`, in which some providers repeat the code.
    private struct Refusal: Decodable { let error: String }

    /// Where to send the browser. Fails if the provider is down.
    package func authorizationURL(
        for flow: SignInFlow, clientID: String, scopes: [String]
    ) async throws(OIDCError) -> String {
        guard let url = try await latest(for: .signIn).discovery?.authorizationURL else {
            throw issuer.unavailable("its discovery document has no authorization_endpoint")
        }
        let scope = (["openid"] + scopes.filter { $0 != "openid" }).joined(separator: " ")
        let query = Self.form([
            ("response_type", "code"), ("client_id", clientID), ("scope", scope),
            ("redirect_uri", flow.redirectURI), ("state", flow.state), ("nonce", flow.nonce),
            ("code_challenge", flow.challenge), ("code_challenge_method", "S256"),
        ])
        return url + (url.contains("?") ? "&" : "?") + query
    }

    /// The claims of the ID token, and those that only the user info has.
    ///
    /// - Parameter secret: `nil` for a public client.
    package func redeem(
        code: String, of flow: SignInFlow, clientID: String, secret: String?
    ) async throws(OIDCError) -> WebIdentity {
        let count = redemptions.add(1, ordering: .relaxed).newValue
        defer { redemptions.subtract(1, ordering: .relaxed) }
        guard count <= OIDCLimits.redemptionsMax else { throw .busy(issuer: issuer.url) }
        guard let discovery = try await latest(for: .signIn).discovery, let url = discovery.tokenURL
        else {
            throw issuer.unavailable("its discovery document has no token_endpoint")
        }
        var fields = [
            ("grant_type", "authorization_code"), ("code", code),
            ("redirect_uri", flow.redirectURI), ("code_verifier", flow.verifier),
        ]
        var authorization: String?
        if let secret, !discovery.wantsSecretInBody {
            let pair = "\(Self.escaped(clientID)):\(Self.escaped(secret))"
            authorization = "Basic " + Base64.encode(Array(pair.utf8))
        } else {
            fields.append(("client_id", clientID))
            if let secret { fields.append(("client_secret", secret)) }
        }
        let reply = try await client.send(
            to: url, form: Self.form(fields), authorization: authorization)
        if [400, 401, 403].contains(reply.status) {
            let error = Refusal.decoded(json: reply.body).map { OIDCError.quoted($0.error) }
            throw .rejected(issuer: issuer.url, reason: error ?? "status \(reply.status)")
        }
        let tokens: Tokens = try client.decode("token response", reply)
        var identity = try await verify(IdentityToken(tokens.id)).addressed(to: [clientID])
        guard identity.claims["nonce"] == [flow.nonce],
            identity.claims["azp"] ?? [clientID] == [clientID]
        else { throw .invalidToken("its nonce or authorized party belongs to another sign-in") }
        if let url = discovery.userInfoURL, let token = tokens.access {
            let more = try await userInfo(at: url, token: token, subject: identity.subject)
            identity.claims.merge(more) { signed, _ in signed }
        }
        return identity
    }

    /// Empty if the provider has none for this client. An outage is an error, because a missing
    /// group could lift a Deny.
    private func userInfo(
        at url: String, token: String, subject: String
    ) async throws(OIDCError) -> [String: [String]] {
        let reply = try await client.send(to: url, authorization: "Bearer " + token)
        if [401, 403].contains(reply.status) { return [:] }
        let claims: Claims = try client.decode("user info", reply)
        guard claims.values["sub"] == [subject] else {
            throw .invalidToken("the provider's user info is about another subject")
        }
        return claims.values
    }

    private static func form(_ fields: [(String, String)]) -> String {
        fields.map { "\($0)=\(escaped($1))" }.joined(separator: "&")
    }

    private static func escaped(_ text: String) -> String {
        String(decoding: PercentCoding.encode(text.utf8), as: UTF8.self)
    }
}
