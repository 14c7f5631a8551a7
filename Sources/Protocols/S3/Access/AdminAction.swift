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
    /// Lists what was removed from any bucket, and restores or rewinds a bucket in place.
    case undoChanges = "UndoChanges"
    /// Destroys removed versions, or sets how long a bucket keeps them.
    case purgeHistory = "PurgeHistory"

    // These have MinIO's names, which the policies of earlier releases can already contain.
    case prometheus = "Prometheus"
    case serviceRestart = "ServiceRestart"
    /// Reveals the names and the metadata of objects.
    case serverTrace = "ServerTrace"

    /// Everything else. It counts only together with all other actions, and keeps a policy that
    /// lists those from creating an administrator by accident.
    case administer = "Administer"

    /// What an administrator must be allowed. Actions that were added later are not required, so
    /// that an upgrade demotes no principal whose policy lists the others.
    package static let ofAdministrator: [AdminAction] = allCases.filter {
        ![.prometheus, .serviceRestart, .serverTrace, .undoChanges, .purgeHistory].contains($0)
    }

    package var name: String { "admin:" + rawValue }
}
