/// The chain of signatures of an aws-chunked body starts with the request's own.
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
