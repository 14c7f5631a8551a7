import Core

/// The facts of a request that conditions and policy variables may name.
package enum ConditionKey: String, CaseIterable, Sendable {
    case currentTime = "aws:CurrentTime"
    case epochTime = "aws:EpochTime"
    case principalAccount = "aws:PrincipalAccount"
    case principalARN = "aws:PrincipalArn"
    case principalIsAWSService = "aws:PrincipalIsAWSService"
    case principalType = "aws:PrincipalType"
    case referer = "aws:Referer"
    case requestedRegion = "aws:RequestedRegion"
    case resourceAccount = "aws:ResourceAccount"
    case secureTransport = "aws:SecureTransport"
    case sourceIP = "aws:SourceIp"
    case tokenIssueTime = "aws:TokenIssueTime"
    case userAgent = "aws:UserAgent"
    case userID = "aws:userid"
    case userName = "aws:username"
    case viaAWSService = "aws:ViaAWSService"

    case authType = "s3:authType"
    case delimiter = "s3:delimiter"
    case ifMatch = "s3:if-match"
    case ifNoneMatch = "s3:if-none-match"
    case locationConstraint = "s3:LocationConstraint"
    case maxKeys = "s3:max-keys"
    case objectCreationOperation = "s3:ObjectCreationOperation"
    case prefix = "s3:prefix"
    case s3ResourceAccount = "s3:ResourceAccount"
    case signatureAge = "s3:signatureAge"
    case signatureVersion = "s3:signatureversion"
    case tlsVersion = "s3:TlsVersion"
    case versionID = "s3:VersionId"

    /// A tag's key follows the name of these two, after a slash.
    case existingObjectTag = "s3:ExistingObjectTag"
    case requestObjectTag = "s3:RequestObjectTag"
    case requestObjectTagKeys = "s3:RequestObjectTagKeys"
    /// The same for the tags that a request gives to a bucket.
    case requestTag = "aws:RequestTag"
    case tagKeys = "aws:TagKeys"

    case lockMode = "s3:object-lock-mode"
    case retainUntilDate = "s3:object-lock-retain-until-date"
    case remainingRetentionDays = "s3:object-lock-remaining-retention-days"
    case legalHold = "s3:object-lock-legal-hold"

    case acl = "s3:x-amz-acl"
    case annotationDirective = "s3:x-amz-object-annotation-directive"
    case bucketNamespace = "s3:x-amz-bucket-namespace"
    case contentSHA256 = "s3:x-amz-content-sha256"
    case copySource = "s3:x-amz-copy-source"
    case grantFullControl = "s3:x-amz-grant-full-control"
    case grantRead = "s3:x-amz-grant-read"
    case grantReadACP = "s3:x-amz-grant-read-acp"
    case grantWrite = "s3:x-amz-grant-write"
    case grantWriteACP = "s3:x-amz-grant-write-acp"
    case metadataDirective = "s3:x-amz-metadata-directive"
    case objectOwnership = "s3:x-amz-object-ownership"
    case encryption = "s3:x-amz-server-side-encryption"
    case encryptionKMSKeyID = "s3:x-amz-server-side-encryption-aws-kms-key-id"
    case encryptionCustomerAlgorithm = "s3:x-amz-server-side-encryption-customer-algorithm"
    case storageClass = "s3:x-amz-storage-class"
    case websiteRedirectLocation = "s3:x-amz-website-redirect-location"

    /// Stands for every key that is looked up by its name: the caller's tags and claims, keys of
    /// other services, and those that no request has here, such as `aws:SourceVpc`.
    case foreign

    static let named = allCases.filter { $0 != .foreign }

    /// In any case. The keys about tags are not among these: see ``parse(_:)``.
    package init?(name: String) {
        guard let (key, _) = Self.parse(name), !key.isAboutTags else { return nil }
        self = key
    }

    /// The key of a condition, and the tag that it names.
    package static func parse(_ name: String) -> (key: ConditionKey, tag: String?)? {
        let parts = name.utf8.split(
            separator: UInt8(ascii: "/"), maxSplits: 1, omittingEmptySubsequences: false
        ).map { String(decoding: $0, as: UTF8.self) }
        guard let key = byName[parts[0].lowercased()] else { return nil }
        guard key.takesTag else {
            return parts.count == 1 ? (key, nil) : nil
        }
        return parts.count == 2 && !parts[1].isEmpty ? (key, parts[1]) : nil
    }

    /// Whether a request can have this key in ``PolicyContext/serviceKeys``, or as a claim.
    package static func isOfService(_ name: String) -> Bool {
        let name = name.lowercased()
        guard name.hasPrefix("aws:") || name.hasPrefix("s3:") else {
            return ForeignNames.isConditionKey(name)
        }
        return name == "aws:tagkeys"
            || ["aws:requesttag/", "aws:resourcetag/"].contains(where: name.hasPrefix)
    }

    var takesTag: Bool { [.existingObjectTag, .requestObjectTag, .requestTag].contains(self) }

    var hasSeveralValues: Bool { self == .requestObjectTagKeys || self == .tagKeys }

    private var isAboutTags: Bool { takesTag || hasSeveralValues }

    /// Those that the later requests of a multipart upload take from CreateMultipartUpload.
    package static let inheritedByParts = inDocuments.union(
        named.filter { S3Operation.isInheritedByParts(header: String($0.rawValue.dropFirst(3))) })

    /// Those that describe how an object is uploaded, and not by whom, when or from where.
    static let chosenByUploader = inheritedByParts.union([
        .authType, .signatureAge, .signatureVersion, .ifMatch, .ifNoneMatch, .contentSHA256,
        .objectCreationOperation, .copySource, .metadataDirective, .annotationDirective,
        .encryptionKMSKeyID,
    ])

    /// Those whose value may be in the body of a request.
    package static let inDocuments: Set<ConditionKey> = [
        .requestObjectTag, .requestObjectTagKeys, .lockMode, .retainUntilDate,
        .remainingRetentionDays, .legalHold,
    ]

    private static let byName = Dictionary(
        uniqueKeysWithValues: named.map { ($0.rawValue.lowercased(), $0) })

    /// Whether its values can be compared that way. Every value is also a string.
    func suits(_ family: ConditionOperator.Family) -> Bool {
        switch family {
        case .string, .stringIgnoringCase, .stringLike, .binary, .null: true
        case .arn: self == .principalARN || self == .encryptionKMSKeyID
        case .address: self == .sourceIP
        case .numeric:
            [.epochTime, .maxKeys, .signatureAge, .tlsVersion, .remainingRetentionDays]
                .contains(self)
        case .date: [.currentTime, .epochTime, .tokenIssueTime, .retainUntilDate].contains(self)
        case .bool:
            [.secureTransport, .principalIsAWSService, .viaAWSService, .objectCreationOperation]
                .contains(self)
        }
    }

    /// Its value identifies the caller.
    package var namesCaller: Bool {
        [.principalAccount, .principalARN, .userID, .userName].contains(self)
    }

    /// A request may have more than one name for its value, such as an account's name and id.
    var hasAliases: Bool {
        switch self {
        case .principalAccount, .principalARN, .principalType, .userID, .userName, .resourceAccount,
            .s3ResourceAccount:
            true
        default: false
        }
    }

    /// Whether the text is a value that a request could have for this key.
    package func accepts(_ text: String) -> Bool {
        if suits(.address) { return IPAddress(text) != nil }
        if suits(.numeric) { return PolicyCondition.number(text) != nil }
        if suits(.date) { return PolicyCondition.seconds(text) != nil }
        return !suits(.bool) || Bool(text) != nil
    }
}
