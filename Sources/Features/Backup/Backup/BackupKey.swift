import Core

/// A key-encryption key, and the keys that backups derive from it with HKDF-SHA256.
package struct BackupKey: Sendable {
    private let secret: [UInt8]
    /// The first eight bytes of the key's SHA-256 in hex, as gateways name it.
    package let id: String

    package init(_ secret: [UInt8]) {
        self.secret = secret
        id = Hex.encode(Digest.of(secret, .sha256).prefix(8))
    }

    func fileKey(range: UInt32, salt: [UInt8]) -> [UInt8] {
        HMACSHA256.derive(from: secret, salt: salt, info: "dstorage backup 1 range \(range)")
    }

    func listKey(of backup: BackupID) -> [UInt8] {
        HMACSHA256.derive(from: secret, info: "dstorage backup 1 chunk list \(backup)")
    }

    func secretsKey(salt: [UInt8]) -> [UInt8] {
        HMACSHA256.derive(from: secret, salt: salt, info: "dstorage backup 1 secrets")
    }

    var packKey: [UInt8] { HMACSHA256.derive(from: secret, info: "dstorage backup 1 packs") }

    func tag(ofManifestDigest digest: [UInt8]) -> [UInt8] {
        HMACSHA256.of(
            digest, key: HMACSHA256.derive(from: secret, info: "dstorage backup 1 manifest"))
    }

    /// The block's number, big-endian: a block decrypts only at its own position.
    static func nonce(ofBlock number: Int) -> [UInt8] {
        [0, 0, 0, 0] + UInt64(number).bigEndianBytes
    }
}
