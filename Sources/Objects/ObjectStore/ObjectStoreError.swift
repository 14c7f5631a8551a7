import Core
import S3

/// Why an operation of ``ObjectService`` failed. Each case documents the HTTP status and S3 error
/// code that it maps to in `S3Error+ObjectStore.swift`.
///
/// An operation that consumes a ``ByteSource`` can also rethrow that source's own error.
package enum ObjectStoreError: Error, Hashable, Sendable {
    // MARK: Client errors
    /// 404 NoSuchBucket.
    case noSuchBucket
    /// 404 NoSuchKey.
    case noSuchKey
    /// 404 NoSuchVersion.
    case noSuchVersion
    /// The version is a delete marker: 405 MethodNotAllowed if the request has a version id
    /// (`isNamed`), else 404 NoSuchKey.
    case deleteMarker(VersionID, modified: WallTime, isNamed: Bool)
    /// 400 InvalidArgument.
    case invalidVersionID
    /// 403 AccessDenied: a retention or a legal hold protects the version. The text says which.
    case objectLocked(String)
    /// 400 InvalidRequest: a retention or legal hold in a bucket without object lock.
    case objectLockNotEnabled
    /// 409 InvalidBucketState with this message.
    case invalidBucketState(String)
    /// 409 InvalidBucketState: an import has a version that the bucket cannot hold yet.
    case neverVersioned
    /// 404 NoSuchUpload.
    case noSuchUpload
    /// 403 AccessDenied: an ``ObjectAuthorizer`` refused, or the user has just been deleted.
    case accessDenied
    /// 403 QuotaExceeded with this message.
    case quotaExceeded(String)
    /// The same for the quota of the bucket owner's account.
    case accountQuotaExceeded(String)
    /// 409 BucketAlreadyExists: the bucket has another owner.
    case bucketAlreadyExists
    /// 409 BucketAlreadyOwnedByYou.
    case bucketAlreadyOwnedByYou
    /// 409 BucketNotEmpty.
    case bucketNotEmpty
    /// 400 TooManyBuckets.
    case tooManyBuckets
    /// 412 PreconditionFailed, with the header that failed (`If-Match`, …) if it is known.
    case preconditionFailed(condition: String)
    /// 409 ConditionalRequestConflict: a conditional write kept losing races with other writes to
    /// the key.
    case conditionalConflict
    /// 304, with the object's headers, no body.
    case notModified(ObjectInfo)
    /// 416 InvalidRange, `Content-Range: bytes */size`.
    case invalidRange(size: Int)
    /// 416 InvalidPartNumber.
    case invalidPartNumber
    /// 400 InvalidPart.
    case invalidPart(number: Int)
    /// 400 InvalidPartOrder.
    case invalidPartOrder
    /// 400 EntityTooSmall: a part other than the last is below 5 MiB.
    case entityTooSmall(part: Int, size: Int)
    /// 400 EntityTooLarge.
    case entityTooLarge(bytesMax: Int)
    /// 400 KeyTooLongError.
    case keyTooLong(bytes: Int)
    /// 400 InvalidArgument / InvalidURI: an empty key, or one that is not UTF-8.
    case invalidKey
    /// 400 InvalidRedirectLocation.
    case invalidRedirectLocation
    /// 400 BadDigest: the bytes received do not match the declared Content-MD5 or checksum.
    case badDigest(declared: String)
    /// 400 IncompleteBody: the body has fewer or more bytes than declared.
    case incompleteBody
    /// 400 InvalidRequest with this message.
    case invalidRequest(String)
    /// 400 InvalidArgument with this message.
    case invalidArgument(String)

    /// The SSE-KMS key is denied or unavailable. This does not mean that the stored data is
    /// damaged.
    case kms(S3Error)

    // MARK: Server errors
    /// 503 SlowDown: a transient failure such as overload, no quorum, or a node that failed during
    /// the request. Either nothing was committed or a retry is harmless.
    case slowDown(SlowDownCause)
    /// 500 InternalError: the operation may or may not have been committed, and the client retries.
    /// The text is for the log.
    case uncertain(String)
    /// 500 InternalError: no good copy of the object's bytes could be read, or a stored record is
    /// invalid. The text is logged at error level.
    case damaged(String)

    /// A compare-and-swap failed: the version changed after it was read. The operation reads it
    /// again.
    package static let versionChanged = Self.preconditionFailed(
        condition: "the version as it was read")
}
