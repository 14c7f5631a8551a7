import HTTPTypes
import ObjectStore
import S3

/// The names of the header fields that this server writes, each validated once.
extension HTTPField.Name {
    private static func named(_ name: String) -> HTTPField.Name {
        guard let name = HTTPField.Name(name) else { preconditionFailure("\(name) is a token") }
        return name
    }

    package static let accelBuffering = named("x-accel-buffering")
    package static let bucketRegion = named("x-amz-bucket-region")
    package static let serverSideEncryption = named("x-amz-server-side-encryption")
    package static let kmsKeyID = named(KMSOptions.keyIDHeader)
    package static let encryptionContext = named(KMSOptions.contextHeader)
    package static let bucketKeyEnabled = named(KMSOptions.bucketKeyHeader)
    package static let customerAlgorithm = named(CustomerKey.HeaderNames.object.algorithm)
    package static let customerKeyMD5 = named(CustomerKey.HeaderNames.object.md5)
    package static let websiteRedirect = named(ObjectAttributes.websiteRedirectName)
    package static let errorCode = named("x-amz-error-code")
    package static let errorMessage = named("x-amz-error-message")
    package static let versionID = named("x-amz-version-id")
    package static let sourceVersionID = named("x-amz-copy-source-version-id")
    package static let deleteMarker = named("x-amz-delete-marker")
    package static let checksumType = named("x-amz-checksum-type")
    package static let checksumAlgorithm = named("x-amz-checksum-algorithm")
    package static let partsCount = named("x-amz-mp-parts-count")
    package static let lockMode = named("x-amz-object-lock-mode")
    package static let retainUntilDate = named("x-amz-object-lock-retain-until-date")
    package static let legalHold = named("x-amz-object-lock-legal-hold")
    package static let replicationStatus = named("x-amz-replication-status")
    package static let taggingCount = named("x-amz-tagging-count")
    package static let expiration = named("x-amz-expiration")
    package static let abortDate = named("x-amz-abort-date")
    package static let abortRuleID = named("x-amz-abort-rule-id")
    package static let transitionMinimum = named("x-amz-transition-default-minimum-object-size")
    package static let checksumCRC32 = named("x-amz-checksum-crc32")
    package static let checksumCRC32C = named("x-amz-checksum-crc32c")
    package static let checksumCRC64NVME = named("x-amz-checksum-crc64nvme")
    package static let checksumSHA1 = named("x-amz-checksum-sha1")
    package static let checksumSHA256 = named("x-amz-checksum-sha256")
    package static let checksumSHA512 = named("x-amz-checksum-sha512")
    package static let checksumMD5 = named("x-amz-checksum-md5")
    package static let checksumXXHASH64 = named("x-amz-checksum-xxhash64")
    package static let checksumXXHASH3 = named("x-amz-checksum-xxhash3")
    package static let checksumXXHASH128 = named("x-amz-checksum-xxhash128")

    /// The name of a header stored with an object. Common names skip the library's table look-up.
    package static func stored(_ name: String) -> HTTPField.Name? {
        switch name {
        case "content-type": .contentType
        case "cache-control": .cacheControl
        case "content-disposition": .contentDisposition
        case "content-encoding": .contentEncoding
        case "content-language": .contentLanguage
        case "expires": .expires
        default: HTTPField.Name(name)
        }
    }
}
