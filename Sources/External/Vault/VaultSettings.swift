import HTTPTransport

/// Where Vault or OpenBao is, and how to authenticate: the `KMS_VAULT_…` settings.
package struct VaultSettings: Sendable, Equatable {
    package enum Authentication: Sendable, Equatable {
        case token(VaultSecret)
        case appRole(mount: String, roleID: String, secretID: VaultSecret)
        case kubernetes(mount: String, role: String, jwt: VaultSecret)
    }

    package var endpoint: HTTPEndpoint
    package var authentication: Authentication
    package var namespace: String?
    /// Of the transit engine.
    package var mount = "transit"
    /// PEM, trusted besides the system's CAs.
    package var caCertificates: String?
    /// The transit key that wraps the key ring.
    package var ringKey: String?
    /// A transit key that only decrypts the key ring, during a move away from it.
    package var oldRingKey: String?
    package var checkInterval = Duration.seconds(10)
    /// The transit key of SSE-KMS writes that name none.
    package var defaultObjectKey: String?
    /// How long a gateway caches a key of SSE-KMS.
    package var cacheLifetime = Duration.seconds(60)

    package init(endpoint: HTTPEndpoint, authentication: Authentication) {
        self.endpoint = endpoint
        self.authentication = authentication
    }

    package var ringKeys: [String] { [ringKey, oldRingKey].compactMap { $0 } }

    /// Vault's rule: letters, digits and `_`, with `-` and `.` between them. Safe in a URL.
    package static func isKeyName(_ text: some StringProtocol) -> Bool {
        func isWord(_ character: Character) -> Bool {
            character.isASCII && (character.isLetter || character.isNumber || character == "_")
        }
        guard text.utf8.count <= VaultLimits.keyNameBytesMax, let first = text.first,
            let last = text.last
        else { return false }
        return isWord(first) && isWord(last)
            && text.allSatisfy { isWord($0) || $0 == "-" || $0 == "." }
    }

    package static func areCertificates(_ pem: String) -> Bool {
        (try? ClientTLS(trusting: pem))?.privateCAs.isEmpty == false
    }
}
