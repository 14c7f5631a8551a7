import Core
import Foundation
import IAM
import Messages
import ObjectStore
import S3

/// The console's client secrets at OIDC providers are encrypted like the secrets of access keys.
extension AccessKeys {
    package func encrypt(clientSecret: String, ofProvider id: String) throws(S3Error) -> Data {
        try encrypt(clientSecret, context: id)
    }

    /// - Returns: `nil` if it has none, or if no cluster secret of this gateway decrypts it.
    package func clientSecret(of provider: IAMEntity) -> String? {
        decrypt(provider.provider.console.encryptedClientSecret, context: provider.id)
    }

    /// Encrypts under the current cluster secret those that only an older one decrypts.
    ///
    /// - Returns: Their number, and the ARNs of the providers whose secret none decrypts.
    package func reencryptClientSecrets(in access: AccessStore, for client: QueueClient)
        async throws -> (
            count: Int, unreadable: [String]
        )
    {
        var count = 0
        var unreadable: [String] = []
        for old in try await access.directory()[account: UserName.builtIn].all(.provider) {
            guard !old.provider.console.encryptedClientSecret.isEmpty,
                !isCurrent(old.provider.console.encryptedClientSecret, context: old.id)
            else { continue }
            guard clientSecret(of: old) != nil else {
                unreadable.append(old.arn)
                continue
            }
            try await access.changeIAM(of: UserName.builtIn, for: client) { directory in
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
}
