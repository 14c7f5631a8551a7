extension PolicyAction {
    /// What can allow an action besides the bucket's ownership and policy.
    enum ACLRule {
        case none
        case bucket(ACL.Permission)
        case object(ACL.Permission)
        /// The bucket's WRITE permission, for an object that the request creates.
        case writer
        /// Having initiated the multipart upload.
        case initiator
    }

    /// Amazon S3 User Guide, "Mapping of ACL permissions and access policy permissions".
    var aclRule: ACLRule {
        switch self {
        case .listBucket, .listBucketVersions, .listBucketMultipartUploads: .bucket(.read)
        case .putObject, .deleteObject: .bucket(.write)
        case .getBucketAcl: .bucket(.readACP)
        case .putBucketAcl: .bucket(.writeACP)
        case .getObject, .getObjectVersion, .getObjectAttributes, .getObjectVersionAttributes:
            .object(.read)
        case .getObjectAcl, .getObjectVersionAcl: .object(.readACP)
        case .putObjectAcl, .putObjectVersionAcl: .object(.writeACP)
        case .putObjectTagging: .writer
        case .abortMultipartUpload, .listMultipartUploadParts: .initiator
        default: .none
        }
    }

    /// Whether it has `s3:ExistingObjectTag`. As in AWS, writing and deleting a key do not, and
    /// so a bypass, which goes with a deletion, does not either.
    package var seesExistingTags: Bool {
        switch self {
        case .putObject, .deleteObject, .deleteObjectVersion, .abortMultipartUpload,
            .listMultipartUploadParts, .bypassGovernanceRetention, .replicateObject,
            .replicateDelete, .replicateTags:
            false
        default: scope == .object
        }
    }

    /// The root key may do it to any bucket. Clients ask for the location before anything else.
    var repairsAccess: Bool {
        switch self {
        case .getBucketPolicy, .putBucketPolicy, .deleteBucketPolicy, .getBucketPolicyStatus,
            .getBucketAcl, .putBucketAcl, .getBucketOwnershipControls, .putBucketOwnershipControls,
            .getBucketPublicAccessBlock, .putBucketPublicAccessBlock, .getBucketLocation:
            true
        default: false
        }
    }

    /// The action that a request with `versionId` needs instead.
    package var withVersion: PolicyAction {
        switch self {
        case .getObject: .getObjectVersion
        case .deleteObject: .deleteObjectVersion
        case .getObjectAcl: .getObjectVersionAcl
        case .putObjectAcl: .putObjectVersionAcl
        case .getObjectAttributes: .getObjectVersionAttributes
        case .getObjectTagging: .getObjectVersionTagging
        case .putObjectTagging: .putObjectVersionTagging
        case .deleteObjectTagging: .deleteObjectVersionTagging
        default: self
        }
    }

    /// The inverse of ``withVersion``; `nil` for an action that names no version.
    var withoutVersion: PolicyAction? {
        switch self {
        case .getObjectVersion: .getObject
        case .deleteObjectVersion: .deleteObject
        case .getObjectVersionAcl: .getObjectAcl
        case .putObjectVersionAcl: .putObjectAcl
        case .getObjectVersionAttributes: .getObjectAttributes
        case .getObjectVersionTagging: .getObjectTagging
        case .putObjectVersionTagging: .putObjectTagging
        case .deleteObjectVersionTagging: .deleteObjectTagging
        default: nil
        }
    }
}
