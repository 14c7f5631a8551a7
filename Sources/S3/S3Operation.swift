/// What a request asks for, by its method, what it names and the names of its parameters.
///
/// A case per operation of the S3 API that is answered; everything else that S3 has is
/// ``notImplemented(_:)``.
package enum S3Operation: Equatable, Sendable {
    case listBuckets
    case createBucket, headBucket, deleteBucket
    /// A setting of the bucket that is read and has S3's default, since it cannot be changed.
    case getBucketSetting(BucketSetting)
    /// Removes a setting that cannot be there.
    case deleteBucketSetting(BucketSetting)
    case listObjects, listObjectsV2, listObjectVersions
    case deleteObjects
    case listMultipartUploads
    case getObject, headObject, putObject, copyObject, deleteObject
    case getObjectACL, getObjectTagging, getObjectAttributes, listObjectAnnotations
    case createMultipartUpload, uploadPart, uploadPartCopy
    case completeMultipartUpload, abortMultipartUpload, listParts
    /// Part of S3, not of this server. The name is for the error and the metrics.
    case notImplemented(String)
    /// Not part of S3.
    case methodNotAllowed

    /// As in the S3 API reference: for logs and metrics; a bounded set.
    package var name: String {
        switch self {
        case .listBuckets: "ListBuckets"
        case .createBucket: "CreateBucket"
        case .headBucket: "HeadBucket"
        case .deleteBucket: "DeleteBucket"
        case .getBucketSetting(let setting): setting.getOperationName
        case .deleteBucketSetting: "DeleteBucketSetting"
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
        case .getObjectTagging: "GetObjectTagging"
        case .getObjectAttributes: "GetObjectAttributes"
        case .listObjectAnnotations: "ListObjectAnnotations"
        case .createMultipartUpload: "CreateMultipartUpload"
        case .uploadPart: "UploadPart"
        case .uploadPartCopy: "UploadPartCopy"
        case .completeMultipartUpload: "CompleteMultipartUpload"
        case .abortMultipartUpload: "AbortMultipartUpload"
        case .listParts: "ListParts"
        case .notImplemented: "NotImplemented"
        case .methodNotAllowed: "MethodNotAllowed"
        }
    }

    /// The request's body carries the bytes of an object.
    package var takesObjectBody: Bool { self == .putObject || self == .uploadPart }
}

/// Settings of a bucket that S3 has and this server reads out as they are by default.
package enum BucketSetting: String, Sendable, CaseIterable {
    case location, versioning, acl, policy, policyStatus, cors, lifecycle, tagging, website
    case logging, notification, encryption, replication, requestPayment, accelerate
    case objectLock = "object-lock"
    case ownershipControls, publicAccessBlock

    var getOperationName: String {
        switch self {
        case .location: "GetBucketLocation"
        case .versioning: "GetBucketVersioning"
        case .acl: "GetBucketAcl"
        default: "GetBucketSetting"
        }
    }

    /// Deleting it leaves the bucket as it is, because there is none.
    var isDeletable: Bool {
        switch self {
        case .policy, .cors, .lifecycle, .tagging, .website, .replication: true
        default: false
        }
    }
}
