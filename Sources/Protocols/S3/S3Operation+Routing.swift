/// Maps a request to its operation.
///
/// At most one parameter names a sub-resource, and it must fit the method and the target. A read
/// ignores other parameters, unless they are another server's sub-resource. A write is
/// refused unless its operation takes every parameter, because an unknown one may be a
/// sub-resource, and the plain operation would overwrite or delete. Only a presigned URL of an
/// object may carry an application's own parameters, which unlike sub-resources have a value.
extension S3Operation {
    package static func of(
        _ head: S3RequestHead, target: S3Target, query: S3Query
    ) -> S3Operation {
        if head.isForS3Control { return .methodNotAllowed }
        let operation = route(head, target: target, query: query)
        if MinIOExtensions.isAdminRequest(head, target: target, as: operation) {
            return .notImplemented("MinIO's admin API")
        }
        guard let foreign = query.parameters.first(where: operation.isForeignSubresource) else {
            return operation
        }
        return .notImplemented("\(head.method) ?\(foreign.name)")
    }

    private static func route(
        _ head: S3RequestHead, target: S3Target, query: S3Query
    ) -> S3Operation {
        let method = head.method
        guard target.bucket != nil else {
            if method == "POST" || method == "GET" && query.has("Action") { return .securityToken }
            return method == "GET" ? .listBuckets : .methodNotAllowed
        }
        // It has the URL of the request that it asks about.
        if method == "OPTIONS" { return .preflight }
        var subresource: String?
        for parameter in query.parameters
        where !parameter.isOfSignature && subresources.contains(parameter.name) {
            if let subresource {
                return .notImplemented("\(method) ?\(subresource)&\(parameter.name)")
            }
            subresource = parameter.name
        }
        let operation =
            target.key == nil
            ? bucketOperation(method, subresource, query)
            : objectOperation(head, subresource, query)
        guard method != "GET", method != "HEAD", operation.isSupported,
            let stray = operation.strayParameter(
                in: query, beside: subresource,
                allowsOwn: target.key != nil && !head.headers.has("authorization")
                    && query.isPresigned)
        else { return operation }
        return .notImplemented("\(method) ?\(stray)")
    }

    package var isSupported: Bool {
        switch self {
        case .notImplemented, .methodNotAllowed: false
        default: true
        }
    }

    /// Every sub-resource of S3's buckets and objects, supported or not.
    private static let subresources = Set(
        BucketSetting.allCases.map(\.rawValue) + [
            "acl", "annotation", "append", "attributes", "cors", "delete", "encryption",
            "legal-hold", "lifecycle", "metadataAnnotationTable", "metadataConfiguration",
            "metadataInventoryTable", "metadataJournalTable", "metadataTable", "notification",
            "object-lock", "ownershipControls",
            "policy", "policyStatus", "publicAccessBlock", "renameObject", "restore", "retention",
            "select", "session", "tagging", "torrent", "uploadId", "uploads", "versioning",
            "versions", "website", "replication", ReplicaProtocol.parameter,
        ])

    private static func bucketOperation(
        _ method: String, _ subresource: String?, _ query: S3Query
    ) -> S3Operation {
        switch (method, subresource) {
        case ("GET", nil):
            guard let type = query["list-type"] else {
                if query.has("replication-metrics") { return .getReplicationMetrics }
                return query.has("events") ? .listenBucketNotification : .listObjects
            }
            return type == "2" ? .listObjectsV2 : .notImplemented("list-type=\(type)")
        case ("HEAD", nil): return .headBucket
        case ("PUT", nil): return .createBucket
        case ("DELETE", nil): return .deleteBucket
        case ("GET", "uploads"): return .listMultipartUploads
        case ("GET", "versions"): return .listObjectVersions
        case ("POST", "delete"): return .deleteObjects
        case ("POST", nil): return .postObject
        case ("GET", "policy"): return .getBucketPolicy
        case ("PUT", "policy"): return .putBucketPolicy
        case ("DELETE", "policy"): return .deleteBucketPolicy
        case ("GET", "policyStatus"): return .getBucketPolicyStatus
        case ("GET", "acl"): return .getBucketACL
        case ("PUT", "acl"): return .putBucketACL
        case ("GET", "ownershipControls"): return .getOwnershipControls
        case ("PUT", "ownershipControls"): return .putOwnershipControls
        case ("DELETE", "ownershipControls"): return .deleteOwnershipControls
        case ("GET", "publicAccessBlock"): return .getPublicAccessBlock
        case ("PUT", "publicAccessBlock"): return .putPublicAccessBlock
        case ("DELETE", "publicAccessBlock"): return .deletePublicAccessBlock
        case ("GET", "cors"): return .getBucketCORS
        case ("PUT", "cors"): return .putBucketCORS
        case ("DELETE", "cors"): return .deleteBucketCORS
        case ("GET", "website"): return .getBucketWebsite
        case ("PUT", "website"): return .putBucketWebsite
        case ("DELETE", "website"): return .deleteBucketWebsite
        case ("GET", "notification"): return .getBucketNotification
        case ("PUT", "notification"): return .putBucketNotification
        case ("GET", "versioning"): return .getBucketVersioning
        case ("PUT", "versioning"): return .putBucketVersioning
        case ("GET", "object-lock"): return .getObjectLockConfiguration
        case ("PUT", "object-lock"): return .putObjectLockConfiguration
        case ("GET", "lifecycle"): return .getBucketLifecycle
        case ("PUT", "lifecycle"): return .putBucketLifecycle
        case ("DELETE", "lifecycle"): return .deleteBucketLifecycle
        case ("GET", "tagging"): return .getBucketTagging
        case ("PUT", "tagging"): return .putBucketTagging
        case ("DELETE", "tagging"): return .deleteBucketTagging
        case ("GET", "encryption"): return .getBucketEncryption
        case ("PUT", "encryption"): return .putBucketEncryption
        case ("DELETE", "encryption"): return .deleteBucketEncryption
        case ("GET", "replication"): return .getBucketReplication
        case ("PUT", "replication"): return .putBucketReplication
        case ("DELETE", "replication"): return .deleteBucketReplication
        default: break
        }
        if let setting = subresource.flatMap(BucketSetting.init(rawValue:)) {
            if method == "GET", !setting.isList || !query.has("id") {
                return .getBucketSetting(setting)
            }
            if method == "PUT", setting.putAction != nil { return .putBucketSetting(setting) }
        }
        return unsupported(method, subresource)
    }

    private static func objectOperation(
        _ head: S3RequestHead, _ subresource: String?, _ query: S3Query
    ) -> S3Operation {
        switch (head.method, subresource) {
        case ("GET", nil): .getObject
        case ("HEAD", nil): .headObject
        case ("PUT", nil): head.headers.has("x-amz-copy-source") ? .copyObject : .putObject
        case ("DELETE", nil): .deleteObject
        case ("GET", "acl"): .getObjectACL
        case ("PUT", "acl"): .putObjectACL
        case ("GET", "tagging"): .getObjectTagging
        case ("PUT", "tagging"): .putObjectTagging
        case ("DELETE", "tagging"): .deleteObjectTagging
        case ("GET", "retention"): .getObjectRetention
        case ("PUT", "retention"): .putObjectRetention
        case ("GET", "legal-hold"): .getObjectLegalHold
        case ("PUT", "legal-hold"): .putObjectLegalHold
        case ("GET", "attributes"): .getObjectAttributes
        case ("GET", "annotation") where !query.has("annotationName"): .listObjectAnnotations
        case ("POST", ReplicaProtocol.parameter):
            ReplicaAction(rawValue: query[ReplicaProtocol.parameter] ?? "").map(Self.replicate)
                ?? unsupported(head.method, subresource)
        case ("POST", "uploads"): .createMultipartUpload
        case ("GET", "uploadId"): .listParts
        case ("POST", "uploadId"): .completeMultipartUpload
        case ("DELETE", "uploadId"): .abortMultipartUpload
        case ("PUT", "uploadId"):
            head.headers.has("x-amz-copy-source") ? .uploadPartCopy : .uploadPart
        default: unsupported(head.method, subresource)
        }
    }

    private static func unsupported(_ method: String, _ subresource: String?) -> S3Operation {
        subresource.map { .notImplemented("\(method) ?\($0)") } ?? .methodNotAllowed
    }

    /// Whether the client of this plain read expects something else, such as a stream of events.
    private func isForeignSubresource(_ parameter: S3Query.Parameter) -> Bool {
        switch self {
        case .getObject, .methodNotAllowed: parameter.name == "lambdaArn"
        case .listBuckets, .listObjects: Self.foreignSubresources.contains(parameter.name)
        default: false
        }
    }

    /// Those of MinIO and Ceph. Any other word is ignored, as in S3: it may be a cache buster.
    private static let foreignSubresources: Set<String> = [
        "events", "replication-check", "replication-metrics", "replication-reset",
        "replication-reset-status", "replication-reset-cancel", "minio-inventory", "qos",
        "qos-metrics", "layout", "mdsearch", "usage",
    ]

    /// The first parameter that this write does not take, or takes only once.
    private func strayParameter(
        in query: S3Query, beside subresource: String?, allowsOwn: Bool
    ) -> String? {
        var own: String? =
            switch self {
            case _ where takesVersion: "versionId"
            case .uploadPart, .uploadPartCopy: "partNumber"
            default: nil
            }
        for parameter in query.parameters
        where !parameter.isOfSignature && parameter.name != subresource {
            if parameter.name == own {
                own = nil
            } else if !Self.selectsNothing(parameter.name.lowercased()),
                !allowsOwn || !Self.isApplications(parameter)
            {
                return parameter.name
            }
        }
        return nil
    }

    /// Signatures, headers that presigners move into the query, and the `x-` names that S3 leaves
    /// to applications.
    private static func selectsNothing(_ name: String) -> Bool {
        name.hasPrefix("x-") && !name.hasPrefix(MinIOExtensions.prefix)
            || name.hasPrefix("response-") || presigned.contains(name)
    }

    private static func isApplications(_ parameter: S3Query.Parameter) -> Bool {
        let name = parameter.name.lowercased()
        return !parameter.value.isEmpty && !reserved.contains(name.filter(\.isLetter))
            && !name.hasPrefix(MinIOExtensions.prefix)
    }

    /// The lower-case letters of the names by which some server selects an operation or its
    /// subject, and of the conditions that would go unchecked.
    private static let reserved: Set<String> = Set(
        subresources.union(foreignSubresources).map { $0.lowercased().filter(\.isLetter) } + [
            "versionid", "partnumber", "annotationname", "selecttype", "lambdaarn", "position",
            "generation", "symlink", "compose", "comp", "ifmatch", "ifnonematch",
        ])

    private static let presigned: Set<String> = [
        "awsaccesskeyid", "signature", "expires", "cache-control", "content-disposition",
        "content-encoding", "content-language", "content-length", "content-md5", "content-type",
    ]
}
