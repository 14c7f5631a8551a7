import AdminAPI
import S3

/// All changes to one user, bucket or key, or to some IAM entities of one account.
package enum ProvisionStep: Sendable {
    case createUser(ProvisionSpec.User)
    case entities(account: String, [EntityStep])
    case setLimits(account: String, AccountLimits)
    case bucket(BucketStep)
    case createKey(ProvisionSpec.Key)
    case replaceSecret(ProvisionSpec.Key)

    package var changes: [ProvisionReport.Change] {
        switch self {
        case .createUser(let user): [.init(.create, .user, user.name)]
        case .entities(_, let steps): steps.map(\.change)
        case .setLimits(let account, _): [.init(.update, .user, account, settings: ["limits"])]
        case .bucket(let step):
            [.init(step.isNew ? .create : .update, .bucket, step.name, settings: step.settings)]
        case .createKey(let key): [.init(.create, .key, key.id)]
        case .replaceSecret(let key): [.init(.update, .key, key.id, settings: ["secret"])]
        }
    }
}

/// A setting that is `nil` needs no change.
package struct BucketStep: Sendable {
    package enum Document: String, CaseIterable, Sendable {
        case policy, cors, lifecycle, encryption
    }

    package let name: String
    package let owner: String
    package let isNew: Bool
    package var enablesVersioning: Bool?
    package var lock: ObjectLockConfiguration?
    package var quota: BucketQuota?
    package var documents: [Document: [UInt8]] = [:]
    /// Its last statement is revoked.
    package var removesPolicy = false
    var isPolicyPublic = false

    var settings: [String] {
        let changed: KeyValuePairs<String, Bool> = [
            "versioning": enablesVersioning != nil, "lock": lock != nil, "quota": quota != nil,
            isPolicyPublic ? "public policy" : "policy": documents[.policy] != nil || removesPolicy,
            "cors": documents[.cors] != nil, "lifecycle": documents[.lifecycle] != nil,
            "encryption": documents[.encryption] != nil,
        ]
        return changed.filter(\.value).map(\.key)
    }
}
