import Access
import HTTPServer
import HTTPTypes
import Messages
import ObjectStore
import S3

/// ListBuckets, CreateBucket, HeadBucket and DeleteBucket.
extension S3Handler {
    func listBuckets(_ request: S3Request) async throws -> Reply {
        guard let user = request.user else { throw S3Error(.accessDenied) }
        let limit = try ListParameters.limit(request.query, "max-buckets", max: 10_000)
        guard limit > 0 else {
            throw S3Error.invalidArgument(
                "max-buckets", "0", "Argument max-buckets must be an integer between 1 and 10000")
        }
        if let wanted = request.query["bucket-region"], !configuration.isRegion(wanted) {
            return .xml(
                200, Self.document(of: [], owner: user, next: nil, prefix: nil, region: nil))
        }
        let prefix = request.query["prefix"]
        let after = request.query["continuation-token"] ?? ""
        let page: (buckets: [BucketInfo], nextAfter: String?)
        if let visible = request.visibleBuckets {
            let rest = visible.filter { $0.name.hasPrefix(prefix ?? "") && $0.name > after }
            page = (Array(rest.prefix(limit)), rest.count > limit ? rest[limit - 1].name : nil)
        } else {
            try await features.directories?.synchronize()
            let all = try await request.objects.listBuckets(
                owner: user, prefix: prefix ?? "", after: after, limit: limit)
            page = (all.buckets, all.nextAfter)
        }
        let isFiltered = ["max-buckets", "prefix", "continuation-token", "bucket-region"]
            .contains(where: request.query.has)
        let region = isFiltered ? request.query["bucket-region"] ?? configuration.location : nil
        return .xml(
            200,
            Self.document(
                of: page.buckets, owner: user, next: page.nextAfter, prefix: prefix, region: region)
        )
    }

    private static func document(
        of buckets: [BucketInfo], owner: String, next: String?, prefix: String?, region: String?
    ) -> [UInt8] {
        var xml = XMLWriter(capacity: 256 + buckets.count * 128)
        xml.openRoot("ListAllMyBucketsResult")
        xml.owner(owner)
        xml.open("Buckets")
        for bucket in buckets {
            xml.open("Bucket")
            xml.element("Name", bucket.name)
            xml.element("CreationDate", ISODate.format(bucket.created))
            if let region { xml.element("BucketRegion", region) }
            xml.close("Bucket")
        }
        xml.close("Buckets")
        if let prefix { xml.element("Prefix", prefix) }
        if let next { xml.element("ContinuationToken", next) }
        xml.close("ListAllMyBucketsResult")
        return xml.bytes
    }

    /// AWS reserves these names. MinIO does not, so its buckets can have them.
    private func isReserved(bucketName name: String) -> Bool {
        guard !configuration.isLenient else { return false }
        return ["xn--", "sthree-", "amzn-s3-demo-"].contains(where: name.hasPrefix)
            || ["-s3alias", "--ol-s3", ".mrap", "--x-s3", "--table-s3"]
                .contains(where: name.hasSuffix)
    }

    func createBucket(_ request: S3Request) async throws -> Reply {
        guard let user = request.user else { throw S3Error(.accessDenied) }
        let name = try request.bucket()
        guard BucketName.isValid(name), !isReserved(bucketName: name) else {
            throw S3Error(.invalidBucketName, details: [("BucketName", name)])
        }
        if let wanted = request.newBucket.locationConstraint, !configuration.isRegion(wanted) {
            throw S3Error(
                .illegalLocationConstraint,
                "The \(wanted) location constraint is incompatible for the region specific "
                    + "endpoint this request was sent to.")
        }
        try await create(name, owner: user, request)
        var reply = Reply(200)
        reply.fields.append(HTTPField(name: .location, value: "/\(name)"))
        return reply
    }

    private func create(_ name: String, owner: String, _ request: S3Request) async throws {
        var documents = try newBucketDocuments(request, owner: owner)
        if !request.newBucket.tags.isEmpty {
            documents += DocumentChange.put(.tagging, request.newBucket.tags.document).documents
        }
        let namesACL = try ACLRequest.parse(request.headers) != nil
        // DEFAULT_OBJECT_OWNERSHIP is not something that a repeated request asks for.
        let namesOwnership = try ObjectOwnership.parse(request.headers) != nil
        let requested = documents.filter { namesOwnership || $0.kind != .ownershipControls }
        let withLock = try ObjectLockHeaders.enablesLock(request.headers)
        let bucket: BucketInfo
        do {
            bucket = try await request.objects.createBucket(
                name, owner: owner, documents: documents, withObjectLock: withLock)
        } catch {
            // S3 returns 200 for a repeated CreateBucket only in this region, and MinIO in none.
            // Swift 6.3.1 crashes on this as a catch pattern.
            guard error == .bucketAlreadyOwnedByYou, configuration.location == "us-east-1",
                !configuration.isLenient,
                try await bucketHas(requested, namesACL: namesACL, name: name)
            else { throw error }
            if withLock, try await !request.objects.settings(of: name).isLockEnabled { throw error }
            return
        }
        // A gateway that still knew an earlier bucket of this name would deny anonymous clients.
        if !documents.isEmpty {
            try await access.waitForGateways(toApply: bucket.documentsRevision)
        }
    }

    /// A repeated CreateBucket changes nothing, so it must not succeed with other settings.
    private func bucketHas(
        _ documents: [ProtoDocument], namesACL: Bool, name: String
    ) async throws -> Bool {
        guard namesACL || !documents.isEmpty else { return true }
        let bucket = try await access.bucket(named: name, isCurrent: true)
        // A private ACL is not stored.
        let wantsPrivate = namesACL && !documents.contains { $0.kind == .acl }
        if wantsPrivate, bucket?.content(of: .acl) != nil { return false }
        return documents.allSatisfy { bucket?.content(of: $0.kind) == Array($0.content) }
    }

    /// Authorization has found the bucket in the catalogue.
    func headBucket() -> Reply {
        var reply = Reply(200)
        reply.fields.append(HTTPField(name: .bucketRegion, value: configuration.location))
        return reply
    }

    func deleteBucket(_ request: S3Request) async throws -> Reply {
        let bucket = try request.bucketAccess().info
        let isForced = try MinIOExtensions.forcesDelete(request.headers)
        if isForced {
            try request.grant.require(.init(.forceDeleteBucket, on: try request.bucketAccess()))
        }
        // A directory that is first seen after the deletion would create the bucket again.
        try await features.directories?.synchronize()
        do {
            try await request.objects.deleteBucket(bucket)
        } catch {
            // Any other obstacle must be reported while the objects still exist.
            guard isForced, error == .bucketNotEmpty else { throw error }
            try await purge(request)
            try await request.objects.deleteBucket(bucket)
        }
        try await features.directories?.synchronize(deleted: bucket.name)
        return Reply(204)
    }
}
