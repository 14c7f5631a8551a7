/// A provider that an administrator has registered, and how to reach it.
package struct Issuer: Hashable, Sendable {
    package let url: String
    /// Empty: from the discovery document.
    let keysURL: String
    /// PEM, trusted in addition to the system's.
    let caCertificates: String
    /// Sign-in needs the discovery document even with ``keysURL``.
    let offersSignIn: Bool

    package init(
        url: String, keysURL: String = "", caCertificates: String = "", offersSignIn: Bool = false
    ) {
        self.url = url
        self.keysURL = keysURL
        self.caCertificates = caCertificates
        self.offersSignIn = offersSignIn
    }

    var discoveryURL: String { Self.trimmed(url) + "/.well-known/openid-configuration" }

    /// Byte for byte, except for a trailing slash.
    package func isNamed(_ text: String) -> Bool {
        Self.trimmed(text).utf8.elementsEqual(Self.trimmed(url).utf8)
    }

    func unavailable(_ reason: String) -> OIDCError { .unavailable(issuer: url, reason: reason) }

    private static func trimmed(_ url: String) -> String {
        url.hasSuffix("/") ? String(url.dropLast()) : url
    }
}
