import HTTPTypes
import ObjectStore
import S3

/// The header fields this server writes, made once.
extension HTTPField.Name {
    private static func named(_ name: String) -> HTTPField.Name {
        guard let name = HTTPField.Name(name) else { preconditionFailure("\(name) is a token") }
        return name
    }

    static let requestID = named("x-amz-request-id")
    static let bucketRegion = named("x-amz-bucket-region")
    static let serverSideEncryption = named("x-amz-server-side-encryption")
    static let customerAlgorithm = named(CustomerKey.HeaderNames.object.algorithm)
    static let customerKeyMD5 = named(CustomerKey.HeaderNames.object.md5)
    static let websiteRedirect = named(ObjectAttributes.websiteRedirectName)
    static let errorCode = named("x-amz-error-code")
    static let errorMessage = named("x-amz-error-message")
    static let versionID = named("x-amz-version-id")
    static let sourceVersionID = named("x-amz-copy-source-version-id")
    static let deleteMarker = named("x-amz-delete-marker")
    static let checksumType = named("x-amz-checksum-type")
    static let checksumAlgorithm = named("x-amz-checksum-algorithm")
    static let partsCount = named("x-amz-mp-parts-count")
    static let lockMode = named("x-amz-object-lock-mode")
    static let retainUntilDate = named("x-amz-object-lock-retain-until-date")
    static let legalHold = named("x-amz-object-lock-legal-hold")
    static let taggingCount = named("x-amz-tagging-count")
    static let expiration = named("x-amz-expiration")
    static let abortDate = named("x-amz-abort-date")
    static let abortRuleID = named("x-amz-abort-rule-id")
    static let transitionMinimum = named("x-amz-transition-default-minimum-object-size")
    static let checksumCRC32 = named("x-amz-checksum-crc32")
    static let checksumCRC32C = named("x-amz-checksum-crc32c")
    static let checksumCRC64NVME = named("x-amz-checksum-crc64nvme")
    static let checksumSHA1 = named("x-amz-checksum-sha1")
    static let checksumSHA256 = named("x-amz-checksum-sha256")
    static let checksumSHA512 = named("x-amz-checksum-sha512")
    static let checksumMD5 = named("x-amz-checksum-md5")
    static let checksumXXHASH64 = named("x-amz-checksum-xxhash64")
    static let checksumXXHASH3 = named("x-amz-checksum-xxhash3")
    static let checksumXXHASH128 = named("x-amz-checksum-xxhash128")

    /// Names that objects carry often need no table look-up by the library.
    static func stored(_ name: String) -> HTTPField.Name? {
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
