/// Whether an action is allowed, and the rule that decided it. The description is the reason that
/// the audit log and `dstnode policy explain` show.
package enum AccessDecision: Equatable, Sendable, CustomStringConvertible {
    package enum Source: String, Sendable {
        case bucketPolicy = "the bucket policy"
        case keyPolicy = "the access key's policy"
        case sessionPolicy = "the session policy"
        case identityPolicies = "the caller's identity policies"
        case trustPolicy = "the role's trust policy"
    }

    case rootRepair, administratorRepair
    /// An action of another service, for a key that needs no policy for it.
    case rootKey, accountKey, administrator
    /// With the policy's source, as in ``IdentityPolicies``.
    case allowedByIdentity(String, StatementLabel)
    case allowedByTrust(StatementLabel)
    /// Listing one's own buckets, or creating one.
    case anyUser
    case bucketOwner, objectOwner, uploadInitiator
    case allowedByPolicy(StatementLabel)
    case allowedByBucketACL(ACL.Grant)
    case allowedByObjectACL(ACL.Grant)

    case denied(by: Source, StatementLabel)
    case deniedByIdentity(String, StatementLabel)
    /// A policy that must allow it has no `Allow` for it.
    case notAllowed(by: Source)
    case anonymousAccessBlocked
    /// An `Allow` or a grant would apply, but public access is blocked.
    case publicPolicyIgnored(StatementLabel)
    case publicGrantIgnored(ACL.Grant)
    /// The bucket's owner and policy do not reach an object that this user wrote.
    case ownedByAnother(String)
    case initiatedByAnother(String)
    /// The right came from an upload, and lasts only while the requester may write the key.
    case notAWriter
    case unexpectedOwner
    case noGrant
    /// An account key without ``Requester/managesAccount``.
    case notAccountManager
    /// No policy can give this caller an admin action.
    case noClusterRights
    case otherAccount

    package var isAllowed: Bool {
        switch self {
        case .rootRepair, .anyUser, .bucketOwner, .objectOwner, .uploadInitiator, .allowedByPolicy,
            .allowedByBucketACL, .allowedByObjectACL, .administratorRepair, .rootKey, .accountKey,
            .allowedByIdentity, .allowedByTrust, .administrator:
            true
        case .denied, .notAllowed, .anonymousAccessBlocked, .publicPolicyIgnored,
            .publicGrantIgnored, .ownedByAnother, .initiatedByAnother, .notAWriter,
            .unexpectedOwner, .noGrant, .deniedByIdentity, .notAccountManager, .noClusterRights,
            .otherAccount:
            false
        }
    }

    package var description: String {
        switch self {
        case .rootRepair: "allowed: the root key may repair the access settings of any bucket"
        case .administratorRepair:
            "allowed: an administrator may repair the access settings of any bucket"
        case .rootKey: "allowed for the root key"
        case .administrator: "allowed for an administrator"
        case .accountKey: "allowed for a key of the account"
        case .allowedByIdentity(let source, let statement): "allowed by \(statement) of \(source)"
        case .allowedByTrust(let statement): "allowed by \(statement) of the role's trust policy"
        case .anyUser: "allowed for every user"
        case .bucketOwner: "allowed for the bucket's owner"
        case .objectOwner: "allowed for the object's owner"
        case .uploadInitiator: "allowed for the upload's initiator"
        case .allowedByPolicy(let statement): "allowed by \(statement) of the bucket policy"
        case .allowedByBucketACL(let grant): "allowed by the bucket's ACL: \(grant)"
        case .allowedByObjectACL(let grant): "allowed by the object's ACL: \(grant)"
        case .denied(let source, let statement): "denied by \(statement) of \(source.rawValue)"
        case .notAllowed(let source): "denied: no statement of \(source.rawValue) allows it"
        case .anonymousAccessBlocked:
            "denied: the cluster blocks public access, or its upgrade is not finished"
        case .publicPolicyIgnored(let statement):
            "denied: public access is blocked, so \(statement) of the bucket policy is ignored"
        case .publicGrantIgnored(let grant):
            "denied: public access is blocked, so the grant of \(grant) is ignored"
        case .ownedByAnother(let owner):
            "denied: the object belongs to \(owner), and its ACL does not allow it"
        case .initiatedByAnother(let user): "denied: the upload was initiated by \(user)"
        case .notAWriter: "denied: rights from an upload need s3:PutObject on the key"
        case .unexpectedOwner: "denied: the bucket's owner is not the expected one"
        case .deniedByIdentity(let source, let statement): "denied by \(statement) of \(source)"
        case .notAccountManager:
            "denied: an account key must be long-term, without a policy or an expiry, and in the "
                + "built-in account it must be the root key"
        case .noClusterRights:
            "denied: only the root key and IAM principals of the built-in account have admin rights"
        case .otherAccount: "denied: only an administrator may act in another account"
        case .noGrant: "denied: no policy or ACL allows it"
        }
    }

    /// The response to a denied request. It gives the reason only if that lies in the client's own
    /// credentials: a bucket's settings are not for every client to see.
    package func error(for action: PolicyAction) -> S3Error { error(forAction: action.name) }

    package func error(forAction name: String) -> S3Error {
        switch self {
        case .notAllowed(.trustPolicy): S3Error(.accessDenied)
        case .notAllowed, .denied(.keyPolicy, _), .denied(.sessionPolicy, _), .deniedByIdentity,
            .notAccountManager, .noClusterRights, .otherAccount:
            S3Error(.accessDenied, "\(name) is \(self).")
        default: S3Error(.accessDenied)
        }
    }
}
