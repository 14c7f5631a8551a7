import Core
import Messages
import S3

extension S3Error {
    /// Maps a failed operation to the error that the client receives. The switch has no default, so
    /// a new case does not compile until it is mapped.
    package init(storeError error: ObjectStoreError) {
        switch error {
        case .noSuchBucket: self.init(.noSuchBucket)
        case .noSuchKey: self.init(.noSuchKey)
        case .noSuchVersion: self.init(.noSuchVersion)
        case .deleteMarker(_, _, isNamed: false): self.init(.noSuchKey)
        case .deleteMarker(_, _, isNamed: true):
            self.init(.methodNotAllowed, details: [("ResourceType", "DeleteMarker")])
        case .invalidVersionID:
            self.init(
                .invalidArgument, "Invalid version id specified",
                details: [("ArgumentName", "versionId")])
        case .objectLocked:
            self.init(.accessDenied, "Access Denied because object protected by object lock.")
        case .objectLockNotEnabled:
            self.init(.invalidRequest, "Bucket is missing Object Lock Configuration")
        case .invalidBucketState(let text): self.init(.invalidBucketState, text)
        case .neverVersioned: self.init(.invalidBucketState, CatalogueDetail.neverVersioned)
        case .noSuchUpload: self.init(.noSuchUpload)
        case .accessDenied: self.init(.accessDenied)
        case .quotaExceeded(let text), .accountQuotaExceeded(let text):
            self.init(.quotaExceeded, text)
        case .bucketAlreadyExists: self.init(.bucketAlreadyExists)
        case .bucketAlreadyOwnedByYou: self.init(.bucketAlreadyOwnedByYou)
        case .bucketNotEmpty: self.init(.bucketNotEmpty)
        case .tooManyBuckets: self.init(.tooManyBuckets)
        case .preconditionFailed(let condition):
            self.init(.preconditionFailed, details: [("Condition", condition)])
        case .conditionalConflict: self.init(.conditionalRequestConflict)
        case .notModified: self.init(.notModified)
        case .invalidRange(let size):
            self.init(.invalidRange, details: [("ActualObjectSize", "\(size)")])
        case .invalidPartNumber: self.init(.invalidPartNumber)
        case .invalidPart(let number):
            self.init(.invalidPart, details: [("PartNumber", "\(number)")])
        case .invalidPartOrder: self.init(.invalidPartOrder)
        case .entityTooSmall(let part, let size):
            self.init(
                .entityTooSmall, details: [("PartNumber", "\(part)"), ("ProposedSize", "\(size)")])
        case .entityTooLarge(let bytesMax):
            self.init(.entityTooLarge, details: [("MaxSizeAllowed", "\(bytesMax)")])
        case .keyTooLong(let bytes): self.init(.keyTooLong, details: [("Size", "\(bytes)")])
        case .invalidKey: self.init(.invalidURI)
        case .invalidRedirectLocation: self.init(.invalidRedirectLocation)
        case .badDigest(let declared):
            self.init(.badDigest, "The \(declared) you specified did not match what we received.")
        case .incompleteBody: self.init(.incompleteBody)
        case .invalidRequest(let text): self.init(.invalidRequest, text)
        case .invalidArgument(let text): self.init(.invalidArgument, text)
        case .kms(let error): self = error
        case .slowDown(let cause):
            switch cause {
            case .clusterFull, .coordinatorsFull: self.init(.slowDown, cause.summary)
            case .source: self.init(.serviceUnavailable, cause.summary)
            default: self.init(.slowDown)
            }
        case .uncertain, .damaged: self.init(.internalError)
        }
    }
}

extension ObjectStoreError {
    /// The text to log for a server error, and whether it reports damaged data; `nil` for a client
    /// error.
    package var logEntry: (text: String, isDamage: Bool)? {
        switch self {
        case .slowDown(let cause): (cause.description, false)
        case .uncertain(let text): (text, false)
        case .damaged(let text): (text, true)
        default: nil
        }
    }
}
