import AdminAPI
import Core
import IAM
import S3

/// What a plan needs to know of the cluster.
package struct ProvisionState: Sendable {
    package struct Bucket: Sendable {
        package var owner = UserName.builtIn
        /// `nil`: never versioned.
        package var isVersioningEnabled: Bool?
        package var lock: ObjectLockConfiguration?
        package var quota = BucketQuota()
        package var documents: [BucketStep.Document: [UInt8]] = [:]
        package var blocksPublicPolicy = false

        package init() {}
    }

    package struct User: Sendable {
        package var email: String
        package var isEnabled: Bool

        package init(email: String, isEnabled: Bool) {
            self.email = email
            self.isEnabled = isEnabled
        }
    }

    package struct Key: Sendable {
        package var user: String
        package var iamUserID = ""
        package var label = ""
        package var policy: [UInt8]?
        package var hasDeclaredSecret = true
        package var isEnabled = true
        package var isExpired = false

        package init(user: String) { self.user = user }
    }

    package var blocksPublicAccess = false
    package var rootAccessKey: String?
    /// `nil` on a gateway without Vault.
    package var kmsRules: KMSKeyRules?
    /// Those that the declaration names.
    package var buckets: [String: Bucket] = [:]
    package var users: [String: User] = [:]
    package var accountLimits: [String: AccountLimits] = [:]
    /// All keys; of one that is not declared, only the user.
    package var keys: [String: Key] = [:]
    package var deletedUsers: Set<String> = []
    package var deletedKeys: Set<String> = []
    package var directory = IAMDirectory()
    /// Decrypted, by the id of their provider.
    package var clientSecrets: [String: String] = [:]
    /// The first ``EntitySpec/idPrefixCount`` characters of their ids.
    package var deletedEntities: Set<String> = []
    package var now = WallTime(milliseconds: 0)

    package init() {}
}
