/// What is needed to sign or verify the chunks of an aws-chunked body. Their chain of signatures
/// starts with the request's own.
package struct ChunkSigning: Sendable {
    package let key: SigningKey
    package let timestamp: String
    package let scope: CredentialScope
    package let seed: String

    package init(key: SigningKey, timestamp: String, scope: CredentialScope, seed: String) {
        self.key = key
        self.timestamp = timestamp
        self.scope = scope
        self.seed = seed
    }
}
