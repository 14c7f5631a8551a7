import Core

/// Why a token or a sign-in is refused. The text never contains a token, a code or a secret.
package enum OIDCError: Error, Equatable, CustomStringConvertible {
    case invalidToken(String)
    case expiredToken
    /// The provider is down, or its responses are unusable.
    case unavailable(issuer: String, reason: String)
    /// The provider refused an authorization code or the client's credentials.
    case rejected(issuer: String, reason: String)
    case busy(issuer: String)

    package var description: String {
        switch self {
        case .invalidToken(let reason): "the identity token is not valid: \(reason)"
        case .expiredToken: "the identity token has expired"
        case .unavailable(let issuer, let reason):
            "the identity provider \(issuer) is unavailable: \(reason)"
        case .rejected(let issuer, let reason):
            "the identity provider \(issuer) refused the sign-in: \(reason)"
        case .busy(let issuer):
            "\(OIDCLimits.redemptionsMax) sign-ins are waiting for the identity provider \(issuer)"
        }
    }

    /// Text from a token or a provider, made safe for a message.
    package static func quoted(_ text: String) -> String {
        "'\(String(text.unicodeScalars.prefix(200)).printable)'"
    }
}
