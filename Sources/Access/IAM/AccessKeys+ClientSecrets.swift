import Core
import Foundation
import IAM
import Messages
import S3

/// The console's client secrets at OIDC providers are encrypted like the secrets of access keys.
extension AccessKeys {
    package func encrypt(clientSecret: String, ofProvider id: String) throws(S3Error) -> Data {
        let nonce = Randomness.system.bytes(BlockCipher.nonceBytes)
        guard let encrypted = seal(secret: clientSecret, id: id, nonce: nonce) else {
            throw S3Error(
                .serviceUnavailable, "The gateway has no key to encrypt secrets with yet.")
        }
        return encrypted
    }

    /// - Returns: `nil` if it has none, or if no cluster secret of this gateway decrypts it.
    package func clientSecret(of provider: IAMEntity) -> String? {
        Self.clientSecret(of: provider, by: sealKeys())
    }

    /// Encrypts under the current cluster secret those that only an older one decrypts.
    ///
    /// - Returns: Their number, and the ARNs of the providers whose secret none decrypts.
    package func reencryptClientSecrets(in access: AccessStore) async throws -> (
        count: Int, unreadable: [String]
    ) {
        var count = 0
        var unreadable: [String] = []
        for old in try await access.directory()[account: UserName.builtIn].all(.provider) {
            guard !old.provider.console.encryptedClientSecret.isEmpty,
                Self.clientSecret(of: old, by: Array(sealKeys().prefix(1))) == nil
            else { continue }
            guard clientSecret(of: old) != nil else {
                unreadable.append(old.arn)
                continue
            }
            try await access.changeIAM(of: UserName.builtIn) { directory in
                guard var entity = directory[account: UserName.builtIn][id: old.id],
                    let secret = clientSecret(of: entity)
                else { return IAMChange() }
                entity.provider.console.encryptedClientSecret = try encrypt(
                    clientSecret: secret, ofProvider: entity.id)
                return IAMChange(put: [entity])
            }
            count += 1
        }
        return (count, unreadable)
    }

    private static func clientSecret(of entity: IAMEntity, by sealKeys: [[UInt8]]) -> String? {
        let encrypted = entity.provider.console.encryptedClientSecret
        return secret(of: .with { ($0.id, $0.sealedSecret) = (entity.id, encrypted) }, by: sealKeys)
    }
}
