/// A right to the cluster, which a policy names as `admin:NAME`. Only ``administer`` can lead to
/// further rights or to the content of objects. docs/access/admin-rights.md lists the routes.
package enum AdminAction: String, CaseIterable, Sendable {
    case getStatus = "GetStatus"
    case getSettings = "GetSettings"
    /// Key ids and the state of Vault, never key material.
    case getEncryption = "GetEncryption"
    case getAccountLimits = "GetAccountLimits"
    /// Accounts, access keys without their secrets, and the IAM entities of every account.
    case listIdentities = "ListIdentities"
    case listBuckets = "ListBuckets"
    case listBackups = "ListBackups"
    case listJoinTokens = "ListJoinTokens"

    case explainPolicy = "ExplainPolicy"
    case runFsck = "RunFsck"
    case startScrub = "StartScrub"
    case startBackup = "StartBackup"
    case drainNode = "DrainNode"
    case removeNode = "RemoveNode"
    case setHold = "SetHold"
    case releaseHold = "ReleaseHold"
    case finalizeUpgrade = "FinalizeUpgrade"
    case setRedundancy = "SetRedundancy"
    case controlConversion = "ControlConversion"
    case controlDelivery = "ControlDelivery"
    case setBucketQuota = "SetBucketQuota"
    case setAccountLimits = "SetAccountLimits"
    case revokeJoinToken = "RevokeJoinToken"

    case deleteBackup = "DeleteBackup"
    case disableAccess = "DisableAccess"

    /// Everything else. It counts only together with all other actions, and keeps a policy that
    /// lists those from creating an administrator by accident.
    case administer = "Administer"

    package var name: String { "admin:" + rawValue }
}
