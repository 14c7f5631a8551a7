import Core
import Foundation

/// The keys that the reader of a complete backup needs besides the backup's own.
package struct BackupSecrets: Codable, Sendable, CustomReflectable {
    private static let saltBytes = 16

    /// They decrypt the secrets of access keys and targets, without `CLUSTER_SECRET`.
    let sealKeys: [Data]
    /// By the ID of the key-encryption key that each is derived from.
    let packKeys: [String: Data]

    package init(sealKeys: [[UInt8]], ringKeys: [[UInt8]]) {
        self.sealKeys = sealKeys.map { Data($0) }
        packKeys = ringKeys.map(BackupKey.init).reduce(into: [:]) { $0[$1.id] = Data($1.packKey) }
    }

    init?(decrypting bytes: Data, with key: BackupKey) {
        var cipher = BlockCipher(key: key.secretsKey(salt: Array(bytes.prefix(Self.saltBytes))))
        let encrypted = Array(bytes.dropFirst(Self.saltBytes))
        guard let plain = cipher.decrypt(encrypted, nonce: BackupKey.nonce(ofBlock: 0)),
            let secrets = try? JSONDecoder().decode(Self.self, from: Data(plain))
        else { return nil }
        self = secrets
    }

    func encrypted(with key: BackupKey, random: Randomness) throws -> Data {
        let salt = random.bytes(Self.saltBytes)
        var cipher = BlockCipher(key: key.secretsKey(salt: salt))
        let plain = Array(try JSONEncoder().encode(self))
        return Data(salt + cipher.encrypt(plain, nonce: BackupKey.nonce(ofBlock: 0)))
    }

    /// Keeps the keys out of logs and test output.
    package var customMirror: Mirror { Mirror(self, children: [:]) }
}
