/// The operation that a request selects by its method, its target and the names of its parameters.
///
/// Each supported operation of the S3 API has a case. All others are ``notImplemented(_:)``.
package enum S3Operation: Equatable, Sendable {
    case listBuckets
    case createBucket, headBucket, deleteBucket
    /// A setting of the bucket that is read and has S3's default, since it cannot be changed.
    case getBucketSetting(BucketSetting)
    /// Succeeds for a document that leaves the feature off.
    case putBucketSetting(BucketSetting)
    case getBucketReplication, putBucketReplication, deleteBucketReplication
    /// MinIO's `?replication-metrics`.
    case getReplicationMetrics
    case getBucketPolicy, putBucketPolicy, deleteBucketPolicy, getBucketPolicyStatus
    case getBucketACL, putBucketACL
    case getOwnershipControls, putOwnershipControls, deleteOwnershipControls
    case getPublicAccessBlock, putPublicAccessBlock, deletePublicAccessBlock
    case getBucketCORS, putBucketCORS, deleteBucketCORS
    case getBucketWebsite, putBucketWebsite, deleteBucketWebsite
    case getBucketNotification, putBucketNotification
    /// MinIO's stream of a bucket's events.
    case listenBucketNotification
    case getBucketVersioning, putBucketVersioning
    case getObjectLockConfiguration, putObjectLockConfiguration
    case getBucketLifecycle, putBucketLifecycle, deleteBucketLifecycle
    case getBucketTagging, putBucketTagging, deleteBucketTagging
    case getBucketEncryption, putBucketEncryption, deleteBucketEncryption
    case listObjects, listObjectsV2, listObjectVersions
    case deleteObjects
    case listMultipartUploads
    case getObject, headObject, putObject, copyObject, deleteObject
    case getObjectACL, putObjectACL, getObjectAttributes, listObjectAnnotations
    case getObjectTagging, putObjectTagging, deleteObjectTagging
    case getObjectRetention, putObjectRetention, getObjectLegalHold, putObjectLegalHold
    case createMultipartUpload, uploadPart, uploadPartCopy
    case completeMultipartUpload, abortMultipartUpload, listParts
    /// Not part of S3: a change that another cluster replicates to this one.
    case replicate(ReplicaAction)
    /// An upload by an HTML form, which carries its signature in its body.
    case postObject
    /// A CORS preflight request, which browsers send without credentials.
    case preflight
    /// An action of the Security Token Service, which is named in the query or the body.
    case securityToken
    /// An operation of S3 that this server does not support. The name is for the error and the
    /// metrics.
    case notImplemented(String)
    /// Not part of S3.
    case methodNotAllowed

    /// The name in the S3 API reference, for logs and metrics. The set of names is bounded.
    package var name: String {
        switch self {
        case .listBuckets: "ListBuckets"
        case .createBucket: "CreateBucket"
        case .headBucket: "HeadBucket"
        case .deleteBucket: "DeleteBucket"
        case .getBucketSetting(let setting): setting.getOperationName
        case .putBucketSetting: "PutBucketSetting"
        case .getBucketReplication: "GetBucketReplication"
        case .getReplicationMetrics: "GetBucketReplicationMetrics"
        case .putBucketReplication: "PutBucketReplication"
        case .deleteBucketReplication: "DeleteBucketReplication"
        case .getBucketPolicy: "GetBucketPolicy"
        case .putBucketPolicy: "PutBucketPolicy"
        case .deleteBucketPolicy: "DeleteBucketPolicy"
        case .getBucketPolicyStatus: "GetBucketPolicyStatus"
        case .getBucketACL: "GetBucketAcl"
        case .putBucketACL: "PutBucketAcl"
        case .getOwnershipControls: "GetBucketOwnershipControls"
        case .putOwnershipControls: "PutBucketOwnershipControls"
        case .deleteOwnershipControls: "DeleteBucketOwnershipControls"
        case .getPublicAccessBlock: "GetPublicAccessBlock"
        case .putPublicAccessBlock: "PutPublicAccessBlock"
        case .deletePublicAccessBlock: "DeletePublicAccessBlock"
        case .getBucketCORS: "GetBucketCors"
        case .putBucketCORS: "PutBucketCors"
        case .deleteBucketCORS: "DeleteBucketCors"
        case .getBucketWebsite: "GetBucketWebsite"
        case .putBucketWebsite: "PutBucketWebsite"
        case .deleteBucketWebsite: "DeleteBucketWebsite"
        case .getBucketNotification: "GetBucketNotificationConfiguration"
        case .putBucketNotification: "PutBucketNotificationConfiguration"
        case .listenBucketNotification: "ListenBucketNotification"
        case .getBucketVersioning: "GetBucketVersioning"
        case .putBucketVersioning: "PutBucketVersioning"
        case .getObjectLockConfiguration: "GetObjectLockConfiguration"
        case .putObjectLockConfiguration: "PutObjectLockConfiguration"
        case .getBucketLifecycle: "GetBucketLifecycleConfiguration"
        case .putBucketLifecycle: "PutBucketLifecycleConfiguration"
        case .deleteBucketLifecycle: "DeleteBucketLifecycle"
        case .getBucketTagging: "GetBucketTagging"
        case .putBucketTagging: "PutBucketTagging"
        case .deleteBucketTagging: "DeleteBucketTagging"
        case .getBucketEncryption: "GetBucketEncryption"
        case .putBucketEncryption: "PutBucketEncryption"
        case .deleteBucketEncryption: "DeleteBucketEncryption"
        case .listObjects: "ListObjects"
        case .listObjectsV2: "ListObjectsV2"
        case .listObjectVersions: "ListObjectVersions"
        case .deleteObjects: "DeleteObjects"
        case .listMultipartUploads: "ListMultipartUploads"
        case .getObject: "GetObject"
        case .headObject: "HeadObject"
        case .putObject: "PutObject"
        case .copyObject: "CopyObject"
        case .deleteObject: "DeleteObject"
        case .getObjectACL: "GetObjectAcl"
        case .putObjectACL: "PutObjectAcl"
        case .getObjectTagging: "GetObjectTagging"
        case .putObjectTagging: "PutObjectTagging"
        case .deleteObjectTagging: "DeleteObjectTagging"
        case .getObjectRetention: "GetObjectRetention"
        case .putObjectRetention: "PutObjectRetention"
        case .getObjectLegalHold: "GetObjectLegalHold"
        case .putObjectLegalHold: "PutObjectLegalHold"
        case .getObjectAttributes: "GetObjectAttributes"
        case .listObjectAnnotations: "ListObjectAnnotations"
        case .createMultipartUpload: "CreateMultipartUpload"
        case .uploadPart: "UploadPart"
        case .uploadPartCopy: "UploadPartCopy"
        case .completeMultipartUpload: "CompleteMultipartUpload"
        case .abortMultipartUpload: "AbortMultipartUpload"
        case .listParts: "ListParts"
        case .replicate(let action): action.operationName
        case .postObject: "PostObject"
        case .preflight: "OptionsObject"
        case .securityToken: "STS"
        case .notImplemented: "NotImplemented"
        case .methodNotAllowed: "MethodNotAllowed"
        }
    }

    /// The request's body carries the bytes of an object.
    package var takesObjectBody: Bool { self == .putObject || self == .uploadPart }

    /// It applies to the version that `versionId` names.
    package var takesVersion: Bool {
        if case .replicate = self { return true }
        return self == .deleteObject || requirement?.subject == .object
    }
}

/// The bucket settings of S3 that this server does not implement, and reports with their default
/// values.
package enum BucketSetting: String, Sendable, CaseIterable {
    case location, logging, requestPayment, accelerate, abac
    /// Lists of configurations, which are always empty.
    case analytics, inventory, metrics, intelligentTiering = "intelligent-tiering"

    var getOperationName: String { self == .location ? "GetBucketLocation" : "GetBucketSetting" }
}
