/// Which headers a request may carry. A header that asks for a guarantee this server does not give
/// is refused; any other is ignored, including those that future SDKs will add.
package enum HeaderRules {
    /// Headers with a ``guaranteeWords`` word that are honoured, or that waive a guarantee.
    private static let honoured: Set<String> = [
        "x-amz-sdk-checksum-algorithm", "x-amz-checksum-algorithm", "x-amz-checksum-type",
        "x-amz-checksum-mode", "x-amz-copy-source-if-match", "x-amz-copy-source-if-none-match",
        "x-amz-copy-source-if-modified-since", "x-amz-copy-source-if-unmodified-since",
        "x-amz-if-match-size", "x-amz-if-match-last-modified-time",
        "x-amz-expected-bucket-owner", "x-amz-source-expected-bucket-owner",
        "x-amz-bypass-governance-retention", "x-amz-server-side-encryption-bucket-key-enabled",
    ]

    /// Words that mark a name as asking for a guarantee of any request: a condition, integrity,
    /// encryption, a second factor, or a write that is not a plain replacement.
    private static let guaranteeWords: Set<Substring> = [
        "if", "expected", "checksum", "encryption", "kms", "mfa", "offset", "append", "rename",
    ]

    /// Words that mark a name as a property of what a PUT or POST creates.
    private static let propertyWords: Set<Substring> = [
        "acl", "grant", "ownership", "lock", "retention", "retain", "hold", "tagging", "annotation",
        "class", "redirect", "namespace", "replication", "expiration",
    ]

    /// Values, in lower case, that ask for no more than every object and bucket has.
    private static let defaults: [String: [String]] = [
        "x-amz-acl": ["private", "bucket-owner-read", "bucket-owner-full-control"],
        "x-amz-storage-class": ["standard"],
        "x-amz-server-side-encryption": ["aes256"],
        "x-amz-tagging-directive": ["copy", "replace"],
        "x-amz-object-annotation-directive": ["copy", "exclude"],
        "x-amz-annotation-directive": ["copy", "exclude"],
        "x-amz-object-ownership": ["bucketownerenforced"],
        "x-amz-bucket-namespace": ["global"],
    ]

    static let aclHeaders: Set<String> = [
        "x-amz-acl", "x-amz-grant-read", "x-amz-grant-write", "x-amz-grant-read-acp",
        "x-amz-grant-write-acp", "x-amz-grant-full-control",
    ]
    static let redirectHeader = "x-amz-website-redirect-location"

    /// - Throws: `NotImplemented`, naming the header; `InvalidStorageClass`; `InvalidRequest`.
    package static func check(
        _ headers: S3Headers, of operation: S3Operation, method: String
    ) throws(S3Error) {
        try checkGuarantees(headers, of: operation, method: method)
        try MinIOExtensions.check(headers, of: operation)
        if method != "GET", method != "HEAD" { try check(headers, fit: operation) }
    }

    /// Whether the operation's handler reads the header, and checks its value.
    private static func isTaken(_ name: String, by operation: S3Operation) -> Bool {
        switch operation {
        case .putObject, .postObject, .copyObject, .createMultipartUpload:
            aclHeaders.contains(name) || name == redirectHeader || name == "x-amz-tagging"
                || ObjectLockHeaders.names.contains(name)
                || name == "x-amz-tagging-directive" && operation == .copyObject
        case .createBucket:
            aclHeaders.contains(name) || name == "x-amz-object-ownership"
                || name == "x-amz-bucket-object-lock-enabled"
        case .putObjectLockConfiguration, .putBucketReplication:
            name == "x-amz-bucket-object-lock-token"
        case .abortMultipartUpload: name == "x-amz-if-match-initiated-time"
        case .putBucketACL, .putObjectACL: aclHeaders.contains(name)
        default: false
        }
    }

    private static func checkGuarantees(
        _ headers: S3Headers, of operation: S3Operation, method: String
    ) throws(S3Error) {
        let creates = method == "PUT" || method == "POST"
        for field in headers where field.name.utf8.starts(with: "x-amz-".utf8) {
            let name = field.name
            if name == "x-amz-date" || name == "x-amz-content-sha256" { continue }
            if honoured.contains(name) || name.utf8.starts(with: "x-amz-meta-".utf8) { continue }
            if ChecksumAlgorithm(headerName: name) != nil || isTaken(name, by: operation) {
                continue
            }
            if EncryptionHeaders.isTaken(name, by: operation) { continue }
            if name == StorageClass.headerName, operation.isObjectCreation != nil,
                StorageClass(rawValue: field.value) != nil
            {
                continue
            }
            let words = name.split(separator: "-")
            guard
                words.contains(where: guaranteeWords.contains)
                    || creates && words.contains(where: propertyWords.contains)
            else { continue }
            let value = field.value.lowercased().trimmingSpaces
            let isOff = ["", "false", "off"].contains(value) && !words.contains("if")
            if isOff || defaults[name]?.contains(value) == true { continue }
            if name == StorageClass.headerName, StorageClass(rawValue: field.value) == nil,
                !unsupportedClasses.contains(field.value)
            {
                throw S3Error(.invalidStorageClass)
            }
            // Not the value: it may be a customer's key.
            throw .notImplemented(name)
        }
    }

    private static let unsupportedClasses = [
        "GLACIER", "DEEP_ARCHIVE", "OUTPOSTS", "SNOW", "EXPRESS_ONEZONE", "FSX_OPENZFS",
        "FSX_ONTAP", "AWS_BACKUP_WARM", "AWS_BACKUP_LOW_COST_WARM",
    ]

    /// Refuses a header that would narrow a write but belongs to another operation. Ignoring it
    /// would replace or delete more than the client meant.
    ///
    /// - Throws: `InvalidRequest`.
    private static func check(_ headers: S3Headers, fit operation: S3Operation) throws(S3Error) {
        var misplaced = operation.takesConditions ? [] : ["if-"]
        var refusesRanges = true
        switch operation {
        case .putObject, .uploadPart: misplaced += ["x-amz-copy-source-", "x-amz-if-"]
        case .copyObject: misplaced += ["x-amz-copy-source-range", "x-amz-if-"]
        case .uploadPartCopy, .completeMultipartUpload, .deleteBucket, .deleteObjects:
            misplaced += ["x-amz-if-"]
        case .replicate: misplaced += ["x-amz-if-", "x-amz-copy-source"]
        case .deleteObject: break
        case .abortMultipartUpload:
            misplaced += ["x-amz-if-match-size", "x-amz-if-match-last-modified-time"]
        case .postObject:
            misplaced = ["if-modified-since", "if-unmodified-since", "x-amz-if-"]
            refusesRanges = false
        default:
            misplaced += ["x-amz-if-"]
            refusesRanges = false
        }
        for (name, _) in headers
        where refusesRanges && (name == "content-range" || name == "range")
            || misplaced.contains(where: { name.utf8.starts(with: $0.utf8) })
        {
            throw S3Error(.invalidRequest, "\(operation.name) does not take \(name).")
        }
        let hasLength = headers.has("content-length") || headers.has("transfer-encoding")
        guard hasLength || !operation.takesObjectBody else { throw S3Error(.missingContentLength) }
    }

    /// The sizes that S3 limits.
    ///
    /// - Throws: `RequestHeaderSectionTooLarge`, `MetadataTooLarge`.
    package static func checkSizes(_ head: S3RequestHead) throws(S3Error) {
        var bytes = 0
        var metadataBytes = 0
        for field in head.headers {
            let fieldBytes = field.name.utf8.count + field.value.utf8.count
            bytes += fieldBytes
            if field.name.utf8.starts(with: "x-amz-meta-".utf8) {
                metadataBytes += fieldBytes - 11
            }
        }
        guard bytes <= S3Limits.headerBytesMax,
            head.headers.fields.count <= S3Limits.headerCountMax
        else {
            throw S3Error(
                .requestHeaderSectionTooLarge,
                details: [("MaxSizeAllowed", "\(S3Limits.headerBytesMax)")])
        }
        guard head.path.utf8.count + head.query.utf8.count <= S3Limits.targetBytesMax else {
            throw S3Error(.invalidURI, "The request's URI is too long.")
        }
        guard metadataBytes <= S3Limits.userMetadataBytesMax else {
            throw S3Error(
                .metadataTooLarge,
                details: [
                    ("Size", "\(metadataBytes)"),
                    ("MaxSizeAllowed", "\(S3Limits.userMetadataBytesMax)"),
                ])
        }
    }
}
