import Core
import Foundation
import Messages
import S3

/// Other secrets in the catalogue are encrypted like those of access keys. `context` takes the
/// place of the key's id.
extension AccessKeys {
    package func encrypt(_ secret: String, context: String) throws(S3Error) -> Data {
        let nonce = Randomness.system.bytes(BlockCipher.nonceBytes)
        guard let encrypted = encrypt(secret: secret, id: context, nonce: nonce) else {
            throw S3Error(
                .serviceUnavailable, "The gateway has no key to encrypt secrets with yet.")
        }
        return encrypted
    }

    /// - Returns: `nil` if it is empty, or if no cluster secret of this gateway decrypts it.
    package func decrypt(_ encrypted: Data, context: String) -> String? {
        Self.secret(
            of: .with { ($0.id, $0.encryptedSecret) = (context, encrypted) },
            by: secretEncryptionKeys())
    }

    /// Whether the current cluster secret decrypts it.
    package func isCurrent(_ encrypted: Data, context: String) -> Bool {
        let key = ProtoAccessKey.with { ($0.id, $0.encryptedSecret) = (context, encrypted) }
        return Self.secret(of: key, by: secretEncryptionKeys().prefix(1)) != nil
    }
}
