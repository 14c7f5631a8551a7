import JWTKit

/// The public signing keys of a provider.
struct KeySet: Decodable, Sendable {
    /// A set may also hold keys of other types and uses, which are skipped (RFC 7517, section 5).
    private struct Entry: Decodable {
        private struct Purpose: Decodable { let use: String? }

        var key: JWK?

        init(from decoder: any Decoder) throws {
            guard try Purpose(from: decoder).use ?? "sig" == "sig",
                let key = try? JWK(from: decoder), key.privateExponent == nil
            else { return }
            self.key = key
        }
    }

    private struct Document: Decodable { let keys: [Entry] }

    let keys: [JWK]

    init(from decoder: any Decoder) throws {
        keys = try Document(from: decoder).keys.compactMap(\.key)
    }

    func has(keyID: String) -> Bool { keys.contains { $0.keyIdentifier?.string == keyID } }

    func verifies(_ token: IdentityToken) async -> Bool {
        for var key in keys where token.keyID == nil || key.keyIdentifier?.string == token.keyID {
            guard key.algorithm ?? token.algorithm == token.algorithm else { continue }
            // A collection for each try: a shared one falls back to another key for an unknown id,
            // and binds a key without `alg` to the algorithm of the first token that names it.
            (key.algorithm, key.keyIdentifier) = (token.algorithm, "key")
            let verifier = try? await JWTKeyCollection().add(jwk: key).getKey()
            if (try? verifier?.verify(token.signature, signs: token.signedBytes)) == true {
                return true
            }
        }
        return false
    }
}
