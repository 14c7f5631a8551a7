extension S3ErrorCode {
    /// The HTTP status that S3 sends with the code.
    package var status: Int { entry.status }
    /// S3's default message, for an error without a more specific one.
    package var message: String { entry.message }

    private var entry: (status: Int, message: String) {
        switch self {
        case .accessDenied, .invalidAccessKeyID, .requestTimeTooSkewed, .signatureDoesNotMatch:
            (403, forbidden)
        case .noSuchAccessKey, .noSuchBucket, .noSuchBucketPolicy, .noSuchCORSConfiguration,
            .noSuchKey, .noSuchLifecycleConfiguration, .noSuchPublicAccessBlock, .noSuchTagSet,
            .noSuchUpload, .noSuchWebsiteConfiguration, .objectLockConfigurationNotFound,
            .ownershipControlsNotFound, .replicationConfigurationNotFound:
            (404, notFound)
        case .bucketAlreadyExists, .bucketAlreadyOwnedByYou, .bucketNotEmpty,
            .conditionalRequestConflict:
            (409, conflict)
        case .noSuchEntity: (404, "The IAM entity does not exist.")
        case .entityAlreadyExists: (409, "An IAM entity of that name exists already.")
        case .deleteConflict: (409, "The IAM entity is still in use.")
        case .limitExceeded: (409, "The request would exceed a limit of IAM.")
        case .invalidInput: (400, "A parameter has an invalid value.")
        case .notModified: (304, "Not Modified")
        case .methodNotAllowed:
            (405, "The specified method is not allowed against this resource.")
        case .migrationLoop: (409, "A cluster cannot be the source of its own migration.")
        case .missingContentLength: (411, "You must provide the Content-Length HTTP header.")
        case .preconditionFailed:
            (412, "At least one of the pre-conditions you specified did not hold")
        case .invalidRange: (416, "The requested range is not satisfiable")
        case .invalidPartNumber: (416, "The requested partnumber is not satisfiable")
        case .internalError: (500, "We encountered an internal error. Please try again.")
        case .notImplemented:
            (501, "A header you provided implies functionality that is not implemented")
        case .serviceUnavailable: (503, "Service is unable to handle request.")
        case .slowDown: (503, "Please reduce your request rate.")
        default: accessEntry ?? versionsEntry ?? (400, invalidInput)
        }
    }

    /// Versions, object lock, tags and encryption.
    private var versionsEntry: (status: Int, message: String)? {
        switch self {
        case .noSuchVersion: (404, "The specified version does not exist.")
        case .illegalVersioningConfiguration:
            (400, "The versioning configuration specified in the request is not valid.")
        case .invalidBucketState:
            (409, "The request is not valid for the current state of the bucket.")
        case .noSuchObjectLockConfiguration:
            (404, "The specified object does not have a ObjectLock configuration")
        case .invalidRetentionPeriod: (400, "The default retention period is not valid.")
        case .invalidTag: (400, "The tag provided was not a valid tag.")
        case .invalidEncryptionAlgorithm:
            (400, "The encryption request that you specified is not valid. Use AES256.")
        default: nil
        }
    }

    /// Users, policies, ACLs, browser uploads and temporary credentials.
    private var accessEntry: (status: Int, message: String)? {
        switch self {
        case .malformedPolicy: (400, "The policy is not valid.")
        case .malformedACL:
            (400, "The ACL that you provided was not well formed or did not validate.")
        case .accessControlListNotSupported: (400, "The bucket does not allow ACLs")
        case .invalidBucketACLWithObjectOwnership:
            (400, "Bucket cannot have ACLs set with ObjectOwnership's BucketOwnerEnforced setting")
        case .unresolvableGrantByEmailAddress:
            (400, "The email address that you provided does not match any account on record.")
        case .unexpectedContent: (400, "This request does not support content.")
        case .expiredToken: (400, "The provided token has expired.")
        case .invalidPolicyDocument: (400, "The policy document of the form is not valid.")
        case .malformedPOSTRequest:
            (400, "The body of your POST request is not well-formed multipart/form-data.")
        case .incorrectNumberOfFilesInPOSTRequest:
            (400, "POST requires exactly one file upload per request.")
        case .maxPostPreDataLengthExceeded:
            (400, "Your POST request fields preceding the upload file were too large.")
        case .maxMessageLengthExceeded: (400, "Your request was too large.")
        case .userKeyMustBeSpecified:
            (400, "The bucket POST must contain a field named 'key', before the file.")
        case .invalidRedirectLocation:
            (400, "The website redirect location must start with '/', 'http://' or 'https://'.")
        case .badRequest: (400, "Bad Request")
        case .accessForbidden: (403, "This CORS request is not allowed.")
        case .quotaExceeded: (403, "The bucket's quota is exceeded.")
        case .noSuchUser: (404, "There is no such user.")
        case .operationAborted:
            (409, "A conflicting operation is in progress against this resource. Try again.")
        case .malformedPolicyDocument: (400, "The session policy is not valid.")
        case .validationError: (400, "A parameter does not satisfy its constraints.")
        case .invalidAction: (400, "The requested action is not valid.")
        case .missingAction: (400, "The request has no Action parameter.")
        case .invalidParameterValue: (400, "The value of a parameter is not valid.")
        case .expiredIdentityToken: (400, "The identity token has expired.")
        case .invalidIdentityToken: (400, "The identity token is not valid.")
        case .idpCommunicationError: (400, "The identity provider is unavailable.")
        case .idpRejectedClaim: (403, "The identity provider refused the sign-in.")
        case .invalidClientTokenID: (403, "The security token included in the request is invalid.")
        case .missingAuthenticationToken: (403, "The request is not signed.")
        default: nil
        }
    }

    private var forbidden: String {
        switch self {
        case .invalidAccessKeyID:
            "The AWS Access Key Id you provided does not exist in our records."
        case .requestTimeTooSkewed:
            "The difference between the request time and the current time is too large."
        case .signatureDoesNotMatch:
            "The request signature we calculated does not match the signature you provided. "
                + "Check your key and signing method."
        default: "Access Denied"
        }
    }

    private var notFound: String {
        switch self {
        case .noSuchAccessKey: "There is no such access key."
        case .noSuchBucket: "The specified bucket does not exist"
        case .noSuchBucketPolicy: "The bucket policy does not exist"
        case .noSuchCORSConfiguration: "The CORS configuration does not exist"
        case .noSuchKey: "The specified key does not exist."
        case .noSuchLifecycleConfiguration: "The lifecycle configuration does not exist"
        case .noSuchPublicAccessBlock: "The public access block configuration was not found"
        case .noSuchTagSet: "The TagSet does not exist"
        case .noSuchUpload:
            "The specified upload does not exist. The upload ID may be invalid, or the upload may "
                + "have been aborted or completed."
        case .noSuchWebsiteConfiguration:
            "The specified bucket does not have a website configuration"
        case .objectLockConfigurationNotFound:
            "Object Lock configuration does not exist for this bucket"
        case .ownershipControlsNotFound: "The bucket ownership controls were not found"
        default: "The replication configuration was not found"
        }
    }

    private var conflict: String {
        switch self {
        case .bucketAlreadyExists: "The requested bucket name is not available."
        case .bucketAlreadyOwnedByYou:
            "Your previous request to create the named bucket succeeded and you already own it."
        case .bucketNotEmpty: "The bucket you tried to delete is not empty"
        default: "The conditional request cannot succeed due to a conflicting operation."
        }
    }

    private var invalidInput: String {
        switch self {
        case .authorizationHeaderMalformed:
            "The authorization header that you provided is not valid."
        case .authorizationQueryParametersError:
            "The authorization query parameters that you provided are not valid."
        case .badDigest:
            "The Content-MD5 or checksum value that you specified did not match what the server "
                + "received."
        case .entityTooLarge: "Your proposed upload exceeds the maximum allowed object size."
        case .entityTooSmall:
            "Your proposed upload is smaller than the minimum allowed object size."
        case .incompleteBody:
            "You did not provide the number of bytes specified by the Content-Length HTTP header."
        case .illegalLocationConstraint, .invalidLocationConstraint:
            "The specified location-constraint is not valid"
        case .invalidBucketName: "The specified bucket is not valid."
        case .invalidChunkSize: "Chunk size is not valid"
        case .invalidDigest: "The Content-MD5 or checksum value that you specified is not valid."
        case .invalidPart, .invalidPartOrder: partMessage
        case .invalidToken: "The provided token is malformed or otherwise not valid."
        case .invalidURI: "Couldn't parse the specified URI."
        case .keyTooLong: "Your key is too long."
        case .kmsInvalidState: "The KMS key cannot be used for this request."
        case .kmsNotFound: "The KMS key does not exist."
        case .malformedTrailer: "The request contained trailing data that was not well-formed."
        case .malformedXML:
            "The XML you provided was not well-formed or did not validate against our published "
                + "schema"
        case .metadataTooLarge:
            "Your metadata headers exceed the maximum allowed metadata size."
        case .requestHeaderSectionTooLarge:
            "The request header section exceeds the maximum allowed size."
        case .requestTimeout:
            "Your socket connection to the server was not read from or written to within the "
                + "timeout period."
        case .tooManyBuckets: "You have attempted to create more buckets than allowed"
        case .contentSHA256Mismatch:
            "The provided 'x-amz-content-sha256' header does not match what was computed."
        case .missingSecurityHeader: "Your request is missing a required header."
        case .invalidStorageClass: "The storage class you specified is not valid"
        default: "Invalid Request"
        }
    }

    private var partMessage: String {
        switch self {
        case .invalidPartOrder:
            "The list of parts was not in ascending order. The parts list must be specified in "
                + "order by part number."
        default:
            "One or more of the specified parts could not be found. The part may not have been "
                + "uploaded, or the specified entity tag may not match the part's entity tag."
        }
    }
}
