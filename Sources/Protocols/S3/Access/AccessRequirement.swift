/// The permission that an operation needs.
package struct AccessRequirement: Equatable, Sendable {
    /// What the action is performed on.
    package enum Subject: Equatable, Sendable {
        /// The requester's own buckets: listing them, or creating one.
        case account
        /// The bucket or one of its settings.
        case bucket
        /// A list of the bucket's objects or uploads.
        case listing
        /// A key that is written or deleted, whatever it holds.
        case key
        /// An existing object, whose owner and ACL may decide.
        case object
        /// A multipart upload in progress.
        case upload
        /// Every key in the request's body, separately.
        case eachKey
    }

    package let action: PolicyAction
    package let subject: Subject

    init(_ action: PolicyAction, on subject: Subject) {
        self.action = action
        self.subject = subject
    }
}

extension S3Operation {
    /// `nil` for a request that is refused, or that reads and changes no bucket. The switch has no
    /// default, so a new operation does not compile without its entry.
    package var requirement: AccessRequirement? {
        switch self {
        case .listBuckets: .init(.listAllMyBuckets, on: .account)
        case .createBucket: .init(.createBucket, on: .account)
        case .headBucket: .init(.listBucket, on: .bucket)
        case .deleteBucket: .init(.deleteBucket, on: .bucket)
        case .getBucketSetting(let setting): .init(setting.readAction, on: .bucket)
        case .putBucketSetting(let setting): setting.putAction.map { .init($0, on: .bucket) }
        case .getBucketReplication, .getReplicationMetrics:
            .init(.getReplicationConfiguration, on: .bucket)
        case .putBucketReplication, .deleteBucketReplication:
            .init(.putReplicationConfiguration, on: .bucket)
        case .getBucketPolicy: .init(.getBucketPolicy, on: .bucket)
        case .putBucketPolicy: .init(.putBucketPolicy, on: .bucket)
        case .deleteBucketPolicy: .init(.deleteBucketPolicy, on: .bucket)
        case .getBucketPolicyStatus: .init(.getBucketPolicyStatus, on: .bucket)
        case .getBucketACL: .init(.getBucketAcl, on: .bucket)
        case .putBucketACL: .init(.putBucketAcl, on: .bucket)
        case .getOwnershipControls: .init(.getBucketOwnershipControls, on: .bucket)
        case .putOwnershipControls, .deleteOwnershipControls:
            .init(.putBucketOwnershipControls, on: .bucket)
        case .getPublicAccessBlock: .init(.getBucketPublicAccessBlock, on: .bucket)
        case .putPublicAccessBlock, .deletePublicAccessBlock:
            .init(.putBucketPublicAccessBlock, on: .bucket)
        case .getBucketCORS: .init(.getBucketCORS, on: .bucket)
        case .putBucketCORS, .deleteBucketCORS: .init(.putBucketCORS, on: .bucket)
        case .getBucketWebsite: .init(.getBucketWebsite, on: .bucket)
        case .putBucketWebsite: .init(.putBucketWebsite, on: .bucket)
        case .deleteBucketWebsite: .init(.deleteBucketWebsite, on: .bucket)
        case .getBucketNotification: .init(.getBucketNotification, on: .bucket)
        case .putBucketNotification: .init(.putBucketNotification, on: .bucket)
        case .listenBucketNotification: .init(.listenBucketNotification, on: .bucket)
        case .getBucketVersioning: .init(.getBucketVersioning, on: .bucket)
        case .putBucketVersioning: .init(.putBucketVersioning, on: .bucket)
        case .getObjectLockConfiguration: .init(.getBucketObjectLockConfiguration, on: .bucket)
        case .putObjectLockConfiguration: .init(.putBucketObjectLockConfiguration, on: .bucket)
        case .getBucketLifecycle: .init(.getLifecycleConfiguration, on: .bucket)
        case .putBucketLifecycle, .deleteBucketLifecycle:
            .init(.putLifecycleConfiguration, on: .bucket)
        case .getBucketTagging: .init(.getBucketTagging, on: .bucket)
        case .putBucketTagging, .deleteBucketTagging: .init(.putBucketTagging, on: .bucket)
        case .getBucketEncryption: .init(.getEncryptionConfiguration, on: .bucket)
        case .putBucketEncryption, .deleteBucketEncryption:
            .init(.putEncryptionConfiguration, on: .bucket)
        case .listObjects, .listObjectsV2: .init(.listBucket, on: .listing)
        case .listObjectVersions: .init(.listBucketVersions, on: .listing)
        case .listMultipartUploads: .init(.listBucketMultipartUploads, on: .listing)
        case .deleteObjects: .init(.deleteObject, on: .eachKey)
        case .getObject, .headObject: .init(.getObject, on: .object)
        case .getObjectAttributes: .init(.getObjectAttributes, on: .object)
        case .getObjectACL: .init(.getObjectAcl, on: .object)
        case .putObjectACL: .init(.putObjectAcl, on: .object)
        case .getObjectTagging: .init(.getObjectTagging, on: .object)
        case .putObjectTagging: .init(.putObjectTagging, on: .object)
        case .deleteObjectTagging: .init(.deleteObjectTagging, on: .object)
        case .getObjectRetention: .init(.getObjectRetention, on: .object)
        case .putObjectRetention: .init(.putObjectRetention, on: .object)
        case .getObjectLegalHold: .init(.getObjectLegalHold, on: .object)
        case .putObjectLegalHold: .init(.putObjectLegalHold, on: .object)
        case .listObjectAnnotations: .init(.listObjectAnnotations, on: .object)
        case .putObject, .postObject, .copyObject, .createMultipartUpload:
            .init(.putObject, on: .key)
        case .deleteObject: .init(.deleteObject, on: .key)
        case .uploadPart, .uploadPartCopy, .completeMultipartUpload: .init(.putObject, on: .upload)
        case .abortMultipartUpload: .init(.abortMultipartUpload, on: .upload)
        case .listParts: .init(.listMultipartUploadParts, on: .upload)
        case .replicate(.marker), .replicate(.delete): .init(.replicateDelete, on: .key)
        case .replicate: .init(.replicateObject, on: .key)
        case .preflight, .securityToken, .notImplemented, .methodNotAllowed: nil
        }
    }

    /// What the request needs on the same resource beside the action of its ``requirement``.
    ///
    /// - Parameter owner: Of the bucket. An ACL that names no one else needs no permission.
    package func additionalActions(_ headers: S3Headers, owner: String) -> [PolicyAction] {
        switch self {
        case .getObjectAttributes: return [.getObject]
        case .putObject, .postObject, .copyObject, .createMultipartUpload:
            var actions: [PolicyAction] = Self.shares(headers, beyond: owner) ? [.putObjectAcl] : []
            if setsTags(headers) { actions.append(.putObjectTagging) }
            if headers["x-amz-object-lock-mode"]?.isEmpty == false {
                actions.append(.putObjectRetention)
            }
            if headers["x-amz-object-lock-legal-hold"]?.isEmpty == false {
                actions.append(.putObjectLegalHold)
            }
            return actions
        case .createBucket:
            let setsOwnership = headers["x-amz-object-ownership"]?.isEmpty == false
            var actions: [PolicyAction] = Self.shares(headers, beyond: owner) ? [.putBucketAcl] : []
            if setsOwnership { actions.append(.putBucketOwnershipControls) }
            if (try? ObjectLockHeaders.enablesLock(headers)) == true {
                actions += [.putBucketObjectLockConfiguration, .putBucketVersioning]
            }
            return actions
        default: return []
        }
    }

    /// The new object gets the tags of the copy's source, and not those of `x-amz-tagging`.
    package func copiesTags(_ headers: S3Headers) -> Bool {
        self == .copyObject && (try? TagSet.replacement(forCopy: headers)) == nil
    }

    private func setsTags(_ headers: S3Headers) -> Bool {
        headers["x-amz-tagging"]?.isEmpty == false && !copiesTags(headers)
    }

    /// The most that its body may have, if policies can have conditions on what the body sets.
    package var conditionalDocumentBytesMax: Int? {
        switch self {
        case .putObjectTagging, .putObjectRetention, .putObjectLegalHold: TagSet.bytesMax
        default: nil
        }
    }

    /// A write on condition of an ETag reveals that ETag, so it needs `s3:GetObject` too.
    package func comparesETag(_ headers: S3Headers) -> Bool {
        takesConditions
            && headers.contains {
                WriteConditionHeaders.isOnETag($0.name) && $0.value.trimmingSpaces != "*"
            }
    }

    /// It is a write that evaluates `If-Match` and `If-None-Match`. Those of CreateMultipartUpload
    /// are evaluated when the upload is completed.
    var takesConditions: Bool {
        switch self {
        case .putObject, .postObject, .copyObject, .createMultipartUpload,
            .completeMultipartUpload, .deleteObject:
            true
        default: false
        }
    }

    /// It reads the object that `x-amz-copy-source` names, which needs `s3:GetObject`.
    package var hasCopySource: Bool { self == .copyObject || self == .uploadPartCopy }

    /// For `s3:ObjectCreationOperation`.
    package var isObjectCreation: Bool? {
        switch self {
        case .putObject, .postObject, .copyObject, .completeMultipartUpload: true
        case .createMultipartUpload, .uploadPart, .uploadPartCopy: false
        case .replicate(let action) where action.writesData: action != .open
        default: nil
        }
    }

    /// Whether a header of CreateMultipartUpload stands in for the later requests of the upload,
    /// which cannot carry it, when their conditions are evaluated.
    package static func isInheritedByParts(header name: String) -> Bool {
        HeaderRules.aclHeaders.contains(name) || name == "x-amz-server-side-encryption"
            || name == CustomerKey.HeaderNames.object.algorithm || name == KMSOptions.keyIDHeader
            || name == "x-amz-storage-class" || name == HeaderRules.redirectHeader
            || name == "x-amz-tagging" || ObjectLockHeaders.names.contains(name)
    }

    private static func shares(_ headers: S3Headers, beyond owner: String) -> Bool {
        headers.contains { name, text in
            guard HeaderRules.aclHeaders.contains(name) else { return false }
            let harmless =
                name == "x-amz-acl"
                ? ["", "private", "bucket-owner-read", "bucket-owner-full-control"]
                : ["", "id=\(owner)", "id=\"\(owner)\""]
            return !harmless.contains(String(text.trimmingSpaces))
        }
    }
}

extension BucketSetting {
    fileprivate var readAction: PolicyAction {
        switch self {
        case .location: .getBucketLocation
        case .logging: .getBucketLogging
        case .requestPayment: .getBucketRequestPayment
        case .accelerate: .getAccelerateConfiguration
        case .abac: .getBucketAbac
        case .analytics: .getAnalyticsConfiguration
        case .inventory: .getInventoryConfiguration
        case .metrics: .getMetricsConfiguration
        case .intelligentTiering: .getIntelligentTieringConfiguration
        }
    }

    /// `nil` for a setting that has no document which leaves it off.
    var putAction: PolicyAction? {
        switch self {
        case .location, .analytics, .inventory, .metrics, .intelligentTiering: nil
        case .logging: .putBucketLogging
        case .requestPayment: .putBucketRequestPayment
        case .accelerate: .putAccelerateConfiguration
        case .abac: .putBucketAbac
        }
    }
}
