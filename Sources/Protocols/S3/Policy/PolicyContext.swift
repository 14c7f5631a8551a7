import Core

/// The bucket or object that an action is performed on.
package struct PolicyResource: Equatable, Sendable, CustomStringConvertible {
    /// The ARN after `arn:aws:s3:::`.
    let path: [UInt8]

    /// For `s3:ListAllMyBuckets`: only `*` matches it.
    package static let service = PolicyResource(bucket: "")

    package init(bucket: String) { path = Array(bucket.utf8) }

    package init(bucket: String, key: [UInt8]) {
        var path: [UInt8] = []
        path.reserveCapacity(bucket.utf8.count + 1 + key.count)
        path.append(contentsOf: bucket.utf8)
        path.append(UInt8(ascii: "/"))
        path.append(contentsOf: key)
        self.path = path
    }

    /// The ARN.
    package var description: String {
        "arn:aws:s3:::" + (path.isEmpty ? "*" : String(decoding: path, as: UTF8.self))
    }
}

/// The raw facts of a request. The value of a ``ConditionKey`` is derived from them only when a
/// statement that otherwise applies asks for it.
package struct PolicyContext: Sendable {
    package struct Signature: Equatable, Sendable {
        package enum Place: String, Sendable {
            case header = "REST-HEADER"
            case query = "REST-QUERY-STRING"
            case form = "POST"
        }

        let place: Place
        let isVersion4: Bool
        let signedAt: WallTime?

        package init(place: Place, isVersion4: Bool, signedAt: WallTime?) {
            self.place = place
            self.isVersion4 = isVersion4
            self.signedAt = signedAt
        }
    }

    package var principal: PolicyPrincipal
    package var requestTime: WallTime
    package var sourceIP: IPAddress?
    package var isSecureTransport = false
    /// `1.2` or `1.3`, where the gateway terminates the client's TLS itself.
    package var tlsVersion: String?
    package var headers = S3Headers()
    package var query: S3Query?
    package var signature: Signature?
    /// Of temporary credentials.
    package var tokenIssueTime: WallTime?
    /// The account of the bucket or the role.
    package var resourceOwner: String?
    package var region: String?
    /// From the body of CreateBucket.
    package var locationConstraint: String?
    /// For `s3:PutObject`: false for the steps of a multipart upload before its completion.
    package var isObjectCreation: Bool?
    /// What the request sets, whether by its headers or by its body.
    package var requestTags: TagSet?
    package var retention: Retention?
    package var legalHold: LegalHold?
    /// Of the object that the action is performed on.
    package var existingTags: TagSet?
    /// Values that replace the derived ones.
    package var overrides: [ConditionKey: String] = [:]
    /// The keys of a request to another service, by name, such as `sts:ExternalId`.
    package var serviceKeys: [String: [String]] = [:]
    /// Keys whose values for `s3:PutObject` are not known. A condition on one of them is assumed to
    /// hold in an `Allow` and to fail in a `Deny`, so this must never authorize a write.
    package var unknownKeys: Set<ConditionKey> = []
    /// See ``MinIOReading``.
    var readsAsMinIO: Bool = false

    package init(principal: PolicyPrincipal, now: WallTime) {
        self.principal = principal
        requestTime = now
    }

    /// - Parameter action: `nil` for one of another service.
    /// - Returns: `nil` if the request does not have the key.
    func value(
        of key: ConditionKey, tag: String? = nil, for action: PolicyAction?,
        inResourcePolicy: Bool = false
    ) -> String? {
        if readsAsMinIO, MinIOReading.keys.contains(key) { return minIOValue(of: key, tag: tag) }
        if !overrides.isEmpty, let value = overrides[key] { return value }
        switch key {
        case .foreign: return variable(named: tag ?? "", hidesForeign: inResourcePolicy)
        case .requestedRegion: return region
        case .currentTime: return ISODate.format(requestTime)
        case .epochTime: return String(requestTime.milliseconds / 1000)
        case .tokenIssueTime: return tokenIssueTime.map(ISODate.format)
        case .userName: return userName(inResourcePolicy: inResourcePolicy)
        case .userID: return principal.iamPrincipal?.userID ?? principal.account ?? "anonymous"
        case .principalAccount: return principal.account ?? "anonymous"
        case .principalARN: return principalARN
        case .principalType: return principal.typeName
        case .principalIsAWSService, .viaAWSService: return principal == .anonymous ? nil : "false"
        case .resourceAccount, .s3ResourceAccount: return resourceOwner
        case .sourceIP: return sourceIP?.description
        case .secureTransport: return String(isSecureTransport)
        case .tlsVersion: return tlsVersion
        case .authType: return signature?.place.rawValue
        case .signatureVersion: return signature.map { $0.isVersion4 ? "AWS4-HMAC-SHA256" : "AWS" }
        case .signatureAge:
            return signature?.signedAt.map {
                String(max(0, requestTime.milliseconds - $0.milliseconds))
            }
        case .locationConstraint: return locationConstraint
        case .objectCreationOperation: return isObjectCreation.map { String($0) }
        case .versionID:
            // It belongs to one object of the request, so it comes with each decision.
            return nil
        case .existingObjectTag:
            return action?.seesExistingTags == true ? Self.value(ofTag: tag, in: existingTags) : nil
        case .requestObjectTag, .requestTag:
            return Self.value(ofTag: tag, in: requestTags(seenBy: key, for: action))
        case .requestObjectTagKeys, .tagKeys:
            let keys = requestTags(seenBy: key, for: action)?.tags.map(\.key) ?? []
            return keys.isEmpty ? nil : keys.joined(separator: ", ")
        case .lockMode: return retention?.mode.rawValue
        case .retainUntilDate: return retention?.untilText
        case .remainingRetentionDays:
            return retention.map { String($0.remainingDays(at: requestTime)) }
        case .legalHold: return legalHold?.rawValue
        case .prefix: return listParameter("prefix", for: action)
        case .delimiter: return listParameter("delimiter", for: action)
        case .maxKeys:
            // ListMultipartUploads ignores the parameter, so it must not satisfy a condition.
            return action == .listBucketMultipartUploads
                ? nil : listParameter("max-keys", for: action)
        case .referer: return headers["referer"]
        case .userAgent: return headers["user-agent"]
        case .copySource: return copySource
        case .ifNoneMatch where action == .putObject:
            // AWS takes only `*` here. A list of ETags permits overwriting, so it must not satisfy
            // a policy that demands the header.
            return ReadConditionHeaders.tags(headers["if-none-match"]).contains("*") ? "*" : nil
        case .grantFullControl, .grantRead, .grantReadACP, .grantWrite, .grantWriteACP:
            let name = Self.headerName(key)
            let values = headers.filter { $0.name == name }.map(\.value)
            return values.isEmpty ? nil : values.joined(separator: ",")
        case .ifMatch, .ifNoneMatch, .acl, .contentSHA256, .metadataDirective, .objectOwnership,
            .encryption, .encryptionKMSKeyID, .encryptionCustomerAlgorithm, .storageClass,
            .websiteRedirectLocation, .annotationDirective, .bucketNamespace:
            // An empty header asks for nothing, so it does not count as present.
            return headers[Self.headerName(key)].flatMap { $0.isEmpty ? nil : $0 }
        }
    }

    /// An empty value would make `${jwt:team}*` match everything.
    private func variable(named name: String, hidesForeign: Bool) -> String? {
        let values = values(named: name, hidesForeign: hidesForeign)
        return values.count == 1 && !values[0].isEmpty ? values[0] : nil
    }

    private var principalARN: String? {
        principal.iamPrincipal.map { $0.entityARN(in: AccountID.of($0.account)) }
            ?? principal.account.map { "arn:aws:iam::\($0):root" }
    }

    /// The `aws:` keys see the tags of a bucket, and the `s3:` keys those of an object.
    func requestTags(seenBy key: ConditionKey, for action: PolicyAction?) -> TagSet? {
        if readsAsMinIO { return minIORequestTags }
        return (key == .requestTag || key == .tagKeys) == (action?.scope == .bucket)
            ? requestTags : nil
    }

    /// `aws:SourceIp`, without the detour through text.
    var sourceAddress: IPAddress? {
        overrides.isEmpty ? sourceIP : overrides[.sourceIP].flatMap { IPAddress($0) } ?? sourceIP
    }

    /// As in AWS, the name of a condition key ignores case. An exact match goes first.
    private static func value(ofTag key: String?, in tags: TagSet?) -> String? {
        guard let key, let tags else { return nil }
        if let value = tags[key] { return value }
        let folded = key.lowercased()
        return tags.tags.first { $0.key.lowercased() == folded }?.value
    }

    private static func headerName(_ key: ConditionKey) -> String {
        String(decoding: key.rawValue.utf8.dropFirst("s3:".utf8.count), as: UTF8.self)
    }

    private func listParameter(_ name: String, for action: PolicyAction?) -> String? {
        switch action {
        case .listBucket, .listBucketVersions, .listBucketMultipartUploads,
            .listenBucketNotification:
            query?[name]
        default: nil
        }
    }

    /// `bucket/key`, decoded, so that another spelling of the same source cannot evade a `Deny`.
    private var copySource: String? {
        guard let header = headers["x-amz-copy-source"] else { return nil }
        guard let source = try? CopySource(header) else { return header }
        return source.bucket + "/" + String(decoding: source.key, as: UTF8.self)
    }
}
