import HTTPTransport

/// The parts of `/.well-known/openid-configuration` that are used.
struct DiscoveryDocument: Decodable, Sendable {
    let issuer: String
    let keysURL: String
    let authorizationURL: String?
    let tokenURL: String?
    let userInfoURL: String?
    let authenticationMethods: [String]?

    private enum CodingKeys: String, CodingKey {
        case issuer
        case keysURL = "jwks_uri"
        case authorizationURL = "authorization_endpoint"
        case tokenURL = "token_endpoint"
        case userInfoURL = "userinfo_endpoint"
        case authenticationMethods = "token_endpoint_auth_methods_supported"
    }

    /// HTTP Basic is the default, and is preferred.
    var wantsSecretInBody: Bool {
        let methods = authenticationMethods ?? []
        return methods.contains("client_secret_post") && !methods.contains("client_secret_basic")
    }

    /// Only a plain-HTTP issuer may name plain-HTTP endpoints, and only on its own host. Those
    /// that are not used may be anything: EKS names a URN, and SPIRE nothing.
    func check(for expected: Issuer) throws(OIDCError) {
        guard expected.isNamed(issuer) else {
            throw expected.unavailable(
                "its discovery document names the issuer \(OIDCError.quoted(issuer))")
        }
        let own = HTTPEndpoint.split(expected.url)?.0
        var used: [String?] = expected.keysURL.isEmpty ? [keysURL] : []
        if expected.offersSignIn { used += [authorizationURL, tokenURL, userInfoURL] }
        for case let url? in used {
            guard let (endpoint, _) = HTTPEndpoint.split(url),
                endpoint.isSecure || own?.isSecure == false && endpoint.host == own?.host
            else {
                throw expected.unavailable(
                    "its discovery document names \(OIDCError.quoted(url)), not an https URL")
            }
        }
    }
}
