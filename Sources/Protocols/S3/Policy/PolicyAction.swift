/// The actions that a policy may name (Service Authorization Reference, "Actions defined by Amazon
/// S3"). Each is either checked by the gateway or belongs to requests that it refuses.
///
/// A case is spelled as its action. Raw values are bit positions in memory and are never stored.
package enum PolicyAction: UInt8, CaseIterable, Sendable {
    case listAllMyBuckets

    // On a bucket.
    case createBucket, deleteBucket, getBucketLocation
    case listBucket, listBucketVersions, listBucketMultipartUploads
    case getBucketPolicy, putBucketPolicy, deleteBucketPolicy, getBucketPolicyStatus
    case getBucketAcl, putBucketAcl
    case getBucketOwnershipControls, putBucketOwnershipControls
    case getBucketPublicAccessBlock, putBucketPublicAccessBlock
    case getBucketCORS, putBucketCORS
    case getBucketWebsite, putBucketWebsite, deleteBucketWebsite
    case getBucketVersioning, putBucketVersioning, getBucketTagging, putBucketTagging
    case getLifecycleConfiguration, putLifecycleConfiguration
    case getBucketObjectLockConfiguration, putBucketObjectLockConfiguration
    case getReplicationConfiguration, putReplicationConfiguration
    case getEncryptionConfiguration, putEncryptionConfiguration
    case getBucketLogging, putBucketLogging, getBucketNotification, putBucketNotification
    /// MinIO's.
    case listenBucketNotification, forceDeleteBucket
    case getBucketRequestPayment, putBucketRequestPayment
    case getAccelerateConfiguration, putAccelerateConfiguration
    case getBucketAbac, putBucketAbac, tagResource
    case getAnalyticsConfiguration, getInventoryConfiguration, getMetricsConfiguration
    case getIntelligentTieringConfiguration

    // On an object: `getObject` and all that follow.
    case getObject, putObject, deleteObject, getObjectAcl, putObjectAcl, getObjectAttributes
    case abortMultipartUpload, listMultipartUploadParts
    case getObjectTagging, putObjectTagging, deleteObjectTagging, listObjectAnnotations
    case getObjectVersion, deleteObjectVersion, getObjectVersionAttributes
    case getObjectVersionAcl, putObjectVersionAcl
    case getObjectVersionTagging, putObjectVersionTagging, deleteObjectVersionTagging
    case getObjectRetention, putObjectRetention, getObjectLegalHold, putObjectLegalHold
    case bypassGovernanceRetention
    case replicateObject, replicateDelete, replicateTags

    /// The kind of resource that an action is performed on.
    package enum Scope: Sendable { case service, bucket, object }

    package var scope: Scope {
        if self == .listAllMyBuckets { return .service }
        return rawValue < Self.getObject.rawValue ? .bucket : .object
    }

    /// `s3:GetObject`
    package var name: String { Self.names[Int(rawValue)] }

    /// In any case, with or without `s3:`.
    package init?(name: String) {
        let name = name.lowercased()
        guard let action = Self.byName[name] ?? Self.byName["s3:" + name] else { return nil }
        self = action
    }

    private static let names = allCases.map { action in
        let word = String(describing: action)
        return "s3:" + word.prefix(1).uppercased() + String(word.dropFirst())
    }

    private static let byName = Dictionary(
        uniqueKeysWithValues: allCases.map { ($0.name.lowercased(), $0) })

    private static let lowercaseNames = names.map { Array($0.lowercased().utf8) }

    /// The actions that a value of `Action` names, such as `s3:Get*`.
    package static func matching(_ pattern: String) -> [PolicyAction] {
        let wildcard = Wildcard(pattern.lowercased())
        var budget = MatchBudget()
        return allCases.filter {
            wildcard.matches(lowercaseNames[Int($0.rawValue)], budget: &budget)
        }
    }
}

/// A set of actions as bits, so that evaluation skips most statements with one test.
struct PolicyActionSet: Sendable {
    private var bits: UInt128 = 0

    mutating func insert(_ action: PolicyAction) { bits |= 1 << UInt128(action.rawValue) }

    mutating func invert() { bits = ~bits }

    func contains(_ action: PolicyAction) -> Bool { bits & (1 << UInt128(action.rawValue)) != 0 }
}
