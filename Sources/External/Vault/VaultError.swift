/// A request to Vault failed. The description names the server and holds no secret.
package struct VaultError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Kind: String, CaseIterable, Sendable {
        /// Down, sealed, too slow or failing. It says nothing about the key.
        case unavailable
        /// Too many requests, by this client's limit or by Vault's.
        case busy
        /// This client's token or login is not accepted.
        case unauthenticated
        /// The token's policies do not allow it.
        case denied
        case missingKey = "missing_key"
        /// The ciphertext is corrupt, of another key or too old, or the key cannot encrypt.
        case refused
    }

    package let kind: Kind
    package let server: String
    /// Worded to follow the server's name.
    package let reason: String

    package init(_ kind: Kind, server: String, reason: String) {
        self.kind = kind
        self.server = server
        self.reason = reason
    }

    package var description: String { "Vault at \(server) \(reason)" }
}
