import Core
import JWTKit

/// A well-formed JSON Web Token whose signature has not been checked.
package struct IdentityToken: Sendable {
    private struct Header: Decodable {
        let alg: String
        let kid: String?
        let crit: [String]?
    }

    private struct Registered: Decodable {
        let iss: String
        let sub: String
        let exp: Double
        let nbf: Double?
        let iat: Double?
    }

    /// No HMAC: a provider's keys are public.
    static let algorithms: [JWK.Algorithm] = [
        .rs256, .rs384, .rs512, .ps256, .ps384, .ps512, .es256, .es384, .es512, .eddsa,
    ]

    let algorithm: JWK.Algorithm
    let keyID: String?
    let signedBytes: [UInt8]
    let signature: [UInt8]
    private let registered: Registered
    private let payload: [UInt8]

    /// Only for finding the registered issuer whose keys decide.
    package var claimedIssuer: String { registered.iss }

    package init(_ text: String) throws(OIDCError) {
        guard text.utf8.count <= OIDCLimits.tokenBytesMax else {
            throw .invalidToken(
                "it has \(text.utf8.count) bytes, and the limit is \(OIDCLimits.tokenBytesMax). "
                    + "Configure the provider to send fewer claims")
        }
        // SDKs send a token file as it is, with its line feed.
        var bytes = Array(text.utf8)
        while let last = bytes.last, last <= UInt8(ascii: " ") { bytes.removeLast() }
        let parts = bytes.split(
            separator: UInt8(ascii: "."), maxSplits: 3, omittingEmptySubsequences: false)
        guard parts.count == 3, let header = Base64URL.decode(parts[0]).flatMap(Header.decoded),
            let payload = Base64URL.decode(parts[1]), let signature = Base64URL.decode(parts[2])
        else { throw .invalidToken("it is not a signed JSON Web Token") }
        guard !signature.isEmpty else { throw .invalidToken("it is not signed") }
        guard let algorithm = Self.algorithms.first(where: { $0.rawValue == header.alg }) else {
            throw .invalidToken(
                "its algorithm \(OIDCError.quoted(header.alg)) is not one of "
                    + Self.algorithms.map(\.rawValue).joined(separator: ", "))
        }
        guard header.crit == nil else { throw .invalidToken("it needs unsupported extensions") }
        guard let registered = Registered.decoded(json: payload),
            (1...OIDCLimits.subjectBytesMax).contains(registered.sub.utf8.count),
            registered.sub.printable == registered.sub
        else {
            throw .invalidToken(
                "it needs the claims iss, exp, and a printable sub of at most "
                    + "\(OIDCLimits.subjectBytesMax) bytes")
        }
        self.algorithm = algorithm
        self.signature = signature
        self.registered = registered
        self.payload = payload
        keyID = header.kid
        signedBytes = Array(bytes[..<parts[1].endIndex])
    }

    /// Call once the signature is verified.
    func identity(from issuer: Issuer, now: WallTime) throws(OIDCError) -> WebIdentity {
        guard issuer.isNamed(registered.iss) else {
            throw .invalidToken("its issuer is not \(issuer.url)")
        }
        let seconds = Double(now.milliseconds) / 1000
        guard seconds < registered.exp else { throw .expiredToken }
        guard max(registered.nbf ?? 0, registered.iat ?? 0) <= seconds + OIDCLimits.clockSkewSeconds
        else { throw .invalidToken("it is not valid yet. Check the clock of the provider") }
        guard let claims = Claims.decoded(json: payload) else {
            throw .invalidToken("its claims are not a JSON object")
        }
        return WebIdentity(subject: registered.sub, claims: claims.values)
    }
}

/// The content of a token whose signature, issuer and times are verified.
package struct WebIdentity: Equatable, Sendable {
    package let subject: String
    package internal(set) var claims: [String: [String]]

    /// The claims that the subject has and the token only points to (OpenID Connect Core, section
    /// 5.6.2). Entra ID does that with the groups of a user who has over 200.
    package var withheldClaims: [String] {
        let prefix = "_claim_names."
        var names = Set(
            claims.keys.filter { $0.hasPrefix(prefix) }.map { String($0.dropFirst(prefix.count)) })
        if claims["hasgroups"] == ["true"] { names.insert("groups") }
        return names.filter { claims[$0] == nil }.sorted()
    }

    /// Checks the audience, and reduces `aud` to the accepted values.
    package func addressed(to clientIDs: [String]) throws(OIDCError) -> Self {
        let audiences = claims["aud"] ?? []
        let accepted = clientIDs.filter(audiences.contains)
        guard !accepted.isEmpty else {
            throw .invalidToken(
                "its audience \(OIDCError.quoted(audiences.joined(separator: ", "))) is not "
                    + "among the provider's client ids")
        }
        var identity = self
        identity.claims["aud"] = accepted
        return identity
    }
}
