import Core

/// One sign-in by authorization code. The browser keeps it, so any gateway can finish the sign-in.
///
/// The PKCE verifier, the state and the nonce are hashes of the whole flow. It needs no signature:
/// a flow that was altered, or is another browser's, matches none of the three.
package struct SignInFlow: Equatable, Sendable {
    private static let secretBytes = 32

    /// The caller's name for the provider.
    package let provider: String
    let redirectURI: String
    private let secret: [UInt8]

    package init(provider: String, redirectURI: String, random: Randomness = .system) {
        self.provider = provider
        self.redirectURI = redirectURI
        secret = random.bytes(Self.secretBytes)
    }

    package init?(_ text: String) {
        let parts = text.utf8.split(separator: UInt8(ascii: "."), maxSplits: 2)
            .compactMap { Base64URL.decode($0) }
        guard parts.count == 3, parts[2].count == Self.secretBytes else { return nil }
        provider = String(decoding: parts[0], as: UTF8.self)
        redirectURI = String(decoding: parts[1], as: UTF8.self)
        secret = parts[2]
    }

    package var text: String {
        [Array(provider.utf8), Array(redirectURI.utf8), secret].map(Base64URL.encode)
            .joined(separator: ".")
    }

    package var state: String { derive("state") }
    var nonce: String { derive("nonce") }
    var verifier: String { derive("verifier") }
    var challenge: String { Base64URL.encode(Digest.of(verifier.utf8, .sha256)) }

    private func derive(_ purpose: String) -> String {
        Base64URL.encode(HMACSHA256.of(purpose.utf8, key: Array(text.utf8)))
    }
}
