/// An S3 error response: the error code, which determines the HTTP status, and a message.
package struct S3Error: Error, Hashable, Sendable {
    package let code: S3ErrorCode
    package let message: String
    /// Further elements of the error document, in order.
    package let details: [Detail]

    package struct Detail: Hashable, Sendable {
        package let name: String
        package let value: String

        package init(name: String, value: String) {
            self.name = name
            self.value = value
        }
    }

    package init(_ code: S3ErrorCode, _ message: String? = nil, details: [(String, String)] = []) {
        self.code = code
        self.message = message?.excerpt(ifOver: S3Limits.errorMessageBytesMax) ?? code.message
        // A client needs the whole canonical request to find its mistake.
        let bytesMax =
            code == .signatureDoesNotMatch ? S3Limits.headerBytesMax : S3Limits.errorDetailBytesMax
        self.details = details.map { Detail(name: $0.0, value: $0.1.excerpt(ifOver: bytesMax)) }
    }

    package var status: Int { code.status }

    /// The error document of the S3 REST API.
    ///
    /// - Parameter resource: The path as the client sent it.
    package func document(resource: String, requestID: String) -> [UInt8] {
        var xml = XMLWriter()
        xml.open("Error")
        xml.element("Code", code.rawValue)
        xml.element("Message", message)
        for detail in details { xml.element(detail.name, detail.value) }
        let bytesMax = code == .keyTooLong ? S3Limits.errorDetailBytesMax : S3Limits.pathBytesMax
        xml.element("Resource", resource.excerpt(ifOver: bytesMax))
        xml.element("RequestId", requestID)
        xml.close("Error")
        return xml.bytes
    }

    /// The error for a header or parameter that asks for an unsupported feature.
    package static func notImplemented(_ what: String) -> S3Error {
        S3Error(
            .notImplemented,
            "A header or parameter you provided implies functionality that is not implemented: "
                + what, details: [("Header", what)])
    }

    package static func invalidArgument(_ name: String, _ value: String, _ message: String)
        -> S3Error
    {
        S3Error(
            .invalidArgument, message, details: [("ArgumentName", name), ("ArgumentValue", value)])
    }
}

/// The error codes that this server returns (S3 API Reference, "Error responses").
package enum S3ErrorCode: String, Sendable, CaseIterable {
    case accessControlListNotSupported = "AccessControlListNotSupported"
    case accessDenied = "AccessDenied"
    case accessForbidden = "AccessForbidden"
    case authorizationHeaderMalformed = "AuthorizationHeaderMalformed"
    case authorizationQueryParametersError = "AuthorizationQueryParametersError"
    case badDigest = "BadDigest"
    case badRequest = "BadRequest"
    case bucketAlreadyExists = "BucketAlreadyExists"
    case bucketAlreadyOwnedByYou = "BucketAlreadyOwnedByYou"
    case bucketNotEmpty = "BucketNotEmpty"
    case conditionalRequestConflict = "ConditionalRequestConflict"
    case deleteConflict = "DeleteConflict"
    case entityAlreadyExists = "EntityAlreadyExists"
    case entityTooLarge = "EntityTooLarge"
    case entityTooSmall = "EntityTooSmall"
    case expiredToken = "ExpiredToken"
    case expiredIdentityToken = "ExpiredTokenException"
    case idpCommunicationError = "IDPCommunicationError"
    case idpRejectedClaim = "IDPRejectedClaim"
    case illegalLocationConstraint = "IllegalLocationConstraintException"
    case illegalVersioningConfiguration = "IllegalVersioningConfigurationException"
    case incompleteBody = "IncompleteBody"
    case incorrectNumberOfFilesInPOSTRequest = "IncorrectNumberOfFilesInPostRequest"
    case internalError = "InternalError"
    case invalidAccessKeyID = "InvalidAccessKeyId"
    case invalidAction = "InvalidAction"
    case invalidArgument = "InvalidArgument"
    case invalidBucketACLWithObjectOwnership = "InvalidBucketAclWithObjectOwnership"
    case invalidBucketName = "InvalidBucketName"
    case invalidBucketState = "InvalidBucketState"
    case invalidChunkSize = "InvalidChunkSizeError"
    case invalidClientTokenID = "InvalidClientTokenId"
    case invalidDigest = "InvalidDigest"
    case invalidIdentityToken = "InvalidIdentityToken"
    case invalidEncryptionAlgorithm = "InvalidEncryptionAlgorithmError"
    case invalidLocationConstraint = "InvalidLocationConstraint"
    case invalidInput = "InvalidInput"
    case invalidParameterValue = "InvalidParameterValue"
    case invalidPart = "InvalidPart"
    case invalidPartNumber = "InvalidPartNumber"
    case invalidPartOrder = "InvalidPartOrder"
    case invalidPolicyDocument = "InvalidPolicyDocument"
    case invalidRange = "InvalidRange"
    case invalidRedirectLocation = "InvalidRedirectLocation"
    case invalidRequest = "InvalidRequest"
    case invalidRetentionPeriod = "InvalidRetentionPeriod"
    case invalidStorageClass = "InvalidStorageClass"
    case invalidTag = "InvalidTag"
    case invalidToken = "InvalidToken"
    case invalidURI = "InvalidURI"
    case keyTooLong = "KeyTooLongError"
    case kmsInvalidState = "KMS.KMSInvalidStateException"
    case kmsNotFound = "KMS.NotFoundException"
    case malformedACL = "MalformedACLError"
    case limitExceeded = "LimitExceeded"
    case malformedPolicy = "MalformedPolicy"
    case malformedPolicyDocument = "MalformedPolicyDocument"
    case malformedPOSTRequest = "MalformedPOSTRequest"
    case malformedTrailer = "MalformedTrailerError"
    case malformedXML = "MalformedXML"
    case maxMessageLengthExceeded = "MaxMessageLengthExceeded"
    case maxPostPreDataLengthExceeded = "MaxPostPreDataLengthExceededError"
    case metadataTooLarge = "MetadataTooLarge"
    case methodNotAllowed = "MethodNotAllowed"
    case migrationLoop = "MigrationLoop"
    case missingAction = "MissingAction"
    case missingAuthenticationToken = "MissingAuthenticationToken"
    case missingContentLength = "MissingContentLength"
    case missingSecurityHeader = "MissingSecurityHeader"
    case noSuchAccessKey = "NoSuchAccessKey"
    case noSuchBucket = "NoSuchBucket"
    case noSuchBucketPolicy = "NoSuchBucketPolicy"
    case noSuchCORSConfiguration = "NoSuchCORSConfiguration"
    case noSuchEntity = "NoSuchEntity"
    case noSuchKey = "NoSuchKey"
    case noSuchLifecycleConfiguration = "NoSuchLifecycleConfiguration"
    case noSuchObjectLockConfiguration = "NoSuchObjectLockConfiguration"
    case noSuchPublicAccessBlock = "NoSuchPublicAccessBlockConfiguration"
    case noSuchTagSet = "NoSuchTagSet"
    case noSuchUpload = "NoSuchUpload"
    case noSuchUser = "NoSuchUser"
    case noSuchVersion = "NoSuchVersion"
    case noSuchWebsiteConfiguration = "NoSuchWebsiteConfiguration"
    case notImplemented = "NotImplemented"
    case notModified = "NotModified"
    case objectLockConfigurationNotFound = "ObjectLockConfigurationNotFoundError"
    case operationAborted = "OperationAborted"
    case ownershipControlsNotFound = "OwnershipControlsNotFoundError"
    case preconditionFailed = "PreconditionFailed"
    case quotaExceeded = "QuotaExceeded"
    case replicationConfigurationNotFound = "ReplicationConfigurationNotFoundError"
    case requestHeaderSectionTooLarge = "RequestHeaderSectionTooLarge"
    case requestTimeout = "RequestTimeout"
    case requestTimeTooSkewed = "RequestTimeTooSkewed"
    case serviceUnavailable = "ServiceUnavailable"
    case signatureDoesNotMatch = "SignatureDoesNotMatch"
    case slowDown = "SlowDown"
    case tooManyBuckets = "TooManyBuckets"
    case unexpectedContent = "UnexpectedContent"
    case unresolvableGrantByEmailAddress = "UnresolvableGrantByEmailAddress"
    case userKeyMustBeSpecified = "UserKeyMustBeSpecified"
    case validationError = "ValidationError"
    case contentSHA256Mismatch = "XAmzContentSHA256Mismatch"
}
