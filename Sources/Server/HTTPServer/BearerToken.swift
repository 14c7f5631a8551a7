import Core

/// A token that requests present in `Authorization: Bearer …` (RFC 6750).
package struct BearerToken: Sendable {
    /// Comparing digests hides the token's length as well as its bytes.
    private let digest: [UInt8]

    package init(_ token: String) { digest = Digest.of(token.utf8, .sha256) }

    func accepts(authorization: String?) -> Bool {
        let words = (authorization ?? "").split(separator: " ")
        guard words.count == 2, words[0].lowercased() == "bearer" else { return false }
        return isEqualInConstantTime(Digest.of(words[1].utf8, .sha256), digest)
    }
}
