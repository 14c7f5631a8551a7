import S3

/// Which of MinIO's actions decide the requests that need one of ours.
extension PolicyAction {
    fileprivate enum Counterpart {
        /// An `Allow` needs all of them. In each case, a `Deny` needs only one.
        case all([String])
        case any([String])
        /// MinIO checks the second for a `Deny` only.
        case unlessDenied(String, String)
        /// MinIO has no such request. Only `s3:*` allows it, and a `Deny` of this action denies it.
        case missing(like: String)
    }

    /// The switch has no default, so that a new action is not granted by accident.
    fileprivate var counterpart: Counterpart {
        switch self {
        case .getObjectVersion, .listObjectAnnotations: .all(["s3:GetObject"])
        case .deleteObjectVersion: .unlessDenied("s3:DeleteObject", name)
        case .listBucketVersions: .any([name, "s3:ListBucket"])
        case .getObjectVersionAttributes: .all([name, "s3:GetObjectVersion"])
        case .getObjectVersionTagging: .all(["s3:GetObjectTagging"])
        case .putObjectVersionTagging: .all(["s3:PutObjectTagging"])
        case .deleteObjectVersionTagging: .all(["s3:DeleteObjectTagging"])
        case .listenBucketNotification, .forceDeleteBucket: .all([name])
        case .tagResource: .all(["s3:PutBucketTagging"])
        case .getBucketCORS: .all(["s3:GetBucketCors"])
        case .putBucketCORS: .all(["s3:PutBucketCors", "s3:DeleteBucketCors"])
        case .getBucketAcl, .getObjectAcl, .getObjectVersionAcl, .getBucketWebsite,
            .getBucketLogging, .getBucketRequestPayment, .getAccelerateConfiguration:
            .all(["s3:GetBucketPolicy"])
        case .putBucketAcl, .putObjectAcl, .putObjectVersionAcl: .all(["s3:PutBucketPolicy"])
        case .getBucketOwnershipControls, .getBucketPublicAccessBlock, .getBucketAbac,
            .getAnalyticsConfiguration, .getInventoryConfiguration, .getMetricsConfiguration,
            .getIntelligentTieringConfiguration:
            .missing(like: "s3:GetBucketPolicy")
        case .putBucketOwnershipControls, .putBucketPublicAccessBlock, .putBucketAbac,
            .putBucketWebsite, .deleteBucketWebsite, .putBucketLogging, .putBucketRequestPayment,
            .putAccelerateConfiguration:
            .missing(like: "s3:PutBucketPolicy")
        case .listAllMyBuckets, .createBucket, .deleteBucket, .getBucketLocation, .listBucket,
            .listBucketMultipartUploads, .getBucketPolicy, .putBucketPolicy, .deleteBucketPolicy,
            .getBucketPolicyStatus, .getBucketVersioning, .putBucketVersioning, .getBucketTagging,
            .putBucketTagging, .getLifecycleConfiguration, .putLifecycleConfiguration,
            .getBucketObjectLockConfiguration, .putBucketObjectLockConfiguration,
            .getReplicationConfiguration, .putReplicationConfiguration, .getEncryptionConfiguration,
            .putEncryptionConfiguration, .getBucketNotification, .putBucketNotification, .getObject,
            .putObject, .deleteObject, .getObjectAttributes, .abortMultipartUpload,
            .listMultipartUploadParts, .getObjectTagging, .putObjectTagging, .deleteObjectTagging,
            .getObjectRetention, .putObjectRetention, .getObjectLegalHold, .putObjectLegalHold,
            .bypassGovernanceRetention, .replicateObject, .replicateDelete, .replicateTags:
            .all([name])
        }
    }

    /// MinIO checks these on the bucket.
    static let objectACLs: Set<Self> = [
        .getObjectAcl, .getObjectVersionAcl, .putObjectAcl, .putObjectVersionAcl,
    ]

    var tagSource: Condition.TagSource {
        switch self {
        case .getObject, .getObjectVersion, .getObjectTagging, .getObjectVersionTagging,
            .deleteObjectTagging, .deleteObjectVersionTagging, .listObjectAnnotations:
            .object
        default: .request
        }
    }
}

extension SourcePolicy.Statement {
    /// Whether it names one of MinIO's actions.
    var actionMatcher: (String) -> Bool {
        let (included, excluded) = (Self.matcher(actions), Self.matcher(notActions))
        return { (actions.isEmpty || included($0)) && !excluded($0) }
    }

    /// The actions that it would apply to in a policy of `dstnode iam`.
    var namedActions: Set<PolicyAction> {
        (actions.isEmpty ? Set(PolicyAction.allCases) : Self.named(by: actions))
            .subtracting(Self.named(by: notActions))
    }

    private static func named(by entries: [String]) -> Set<PolicyAction> {
        Set(entries.flatMap(PolicyAction.matching))
    }

    /// The actions that it applies to here, by the names that MinIO checks.
    var localActions: Set<PolicyAction> {
        let names = actionMatcher
        let excepted = isDeny ? [] : Self.named(by: notActions)
        let isComplete = notActions.isEmpty && actions.contains { $0 == "*" || $0 == "s3:*" }
        return Set(PolicyAction.allCases).subtracting(excepted).filter { action in
            switch action.counterpart {
            case .all(let list) where !isDeny: list.allSatisfy(names)
            case .all(let list), .any(let list): list.contains(where: names)
            case .unlessDenied(let needed, let denied): names(needed) || isDeny && names(denied)
            case .missing(let similar): isDeny ? names(similar) : isComplete
            }
        }
    }

    /// Names are case-sensitive, and `s3:GetObjectVersion` includes `s3:GetObject`.
    private static func matcher(_ list: [String]) -> (String) -> Bool {
        let names = Set(list + (list.contains("s3:GetObjectVersion") ? ["s3:GetObject"] : []))
        let patterns = list.map { Pattern($0) }.filter(\.hasWildcards)
        return { name in
            let bytes = Array(name.utf8)
            return names.contains(name) || patterns.contains { $0.matches(bytes: bytes) }
        }
    }
}
