import Access
import HTTPServer
import Core
import ObjectStore
import S3

/// ListObjects, ListObjectsV2 and ListObjectVersions.
extension S3Handler {
    func listObjects(_ request: S3Request) async throws -> Reply {
        let parameters = try ListParameters(request.query, limitName: "max-keys")
        let marker = request.query["marker"] ?? ""
        let bucket = try request.bucketAccess()
        var list = try Self.list(bucket, parameters, withOwners: true)
        if !marker.isEmpty { list.start = .after(Array(marker.utf8)) }
        let page = try await request.objects.list(list)
        let listingLock = try await lockForLongListing(
            keys: page.objects.map(\.key.bytes) + page.commonPrefixes, for: request)
        var metadata = MetadataInsertions(for: request)
        var xml = XMLWriter(capacity: 512 + page.objects.count * 256)
        xml.openRoot("ListBucketResult")
        Self.writeHead(parameters, list.bucket, page.isTruncated, to: &xml)
        xml.element("Marker", utf8: parameters.shown(marker.utf8))
        // During a migration, a page may end after keys that are not listed.
        let endsAtLastKey = page.objects.last?.key.bytes == page.nextMarker
        if page.isTruncated, !parameters.delimiter.isEmpty || !endsAtLastKey {
            xml.element("NextMarker", utf8: parameters.shown(page.nextMarker))
        }
        Self.write(
            page, in: bucket.info, parameters, bucketOwner: bucket.owner, &metadata, to: &xml)
        xml.close("ListBucketResult")
        listingLock?.shrink(to: 0)
        return try await reply(xml.bytes, filling: metadata, request)
    }

    func listObjectsV2(_ request: S3Request) async throws -> Reply {
        let parameters = try ListParameters(request.query, limitName: "max-keys")
        let token = request.query["continuation-token"]
        let startAfter = request.query["start-after"]
        let bucket = try request.bucketAccess()
        let withOwners = request.query["fetch-owner"] == "true"
        var list = try Self.list(bucket, parameters, withOwners: withOwners)
        if let token, !token.isEmpty {
            list.start = .continuing(token: token)
        } else if let startAfter, !startAfter.isEmpty {
            list.start = .after(Array(startAfter.utf8))
        }
        let page = try await request.objects.list(list)
        let listingLock = try await lockForLongListing(
            keys: page.objects.map(\.key.bytes) + page.commonPrefixes, for: request)
        var metadata = MetadataInsertions(for: request)
        var xml = XMLWriter(capacity: 512 + page.objects.count * 256)
        xml.openRoot("ListBucketResult")
        Self.writeHead(parameters, list.bucket, page.isTruncated, to: &xml)
        xml.element("KeyCount", page.objects.count + page.commonPrefixes.count)
        if let token { xml.element("ContinuationToken", token) }
        if let next = page.continuationToken { xml.element("NextContinuationToken", next) }
        if let startAfter { xml.element("StartAfter", utf8: parameters.shown(startAfter.utf8)) }
        Self.write(
            page, in: bucket.info, parameters, bucketOwner: withOwners ? bucket.owner : nil,
            &metadata, to: &xml)
        xml.close("ListBucketResult")
        listingLock?.shrink(to: 0)
        return try await reply(xml.bytes, filling: metadata, request)
    }

    func listObjectVersions(_ request: S3Request) async throws -> Reply {
        let parameters = try ListParameters(request.query, limitName: "max-keys")
        let marker = request.query["key-marker"] ?? ""
        let version = request.query["version-id-marker"] ?? ""
        guard version.isEmpty || !marker.isEmpty else {
            throw S3Error.invalidArgument(
                "version-id-marker", version,
                "A version-id marker cannot be specified without a key marker.")
        }
        let bucket = try request.bucketAccess()
        var list = ListVersionsRequest(bucket: bucket.info)
        list.prefix = Array(parameters.prefix.utf8)
        list.delimiter = Array(parameters.delimiter.utf8)
        list.limit = parameters.limit
        list.keyMarker = Array(marker.utf8)
        list.versionMarker = try VersionID(
            requested: version.isEmpty ? nil : version, in: bucket.info, as: "version-id-marker")
        let page = try await request.objects.listVersions(list)
        let listingLock = try await lockForLongListing(
            keys: page.versions.map(\.object.key.bytes) + page.commonPrefixes, for: request)
        var metadata = MetadataInsertions(for: request)
        var xml = XMLWriter(capacity: 512 + page.versions.count * 384)
        xml.openRoot("ListVersionsResult")
        Self.writeHead(parameters, bucket.info.name, page.isTruncated, to: &xml)
        xml.element("KeyMarker", utf8: parameters.shown(marker.utf8))
        xml.element("VersionIdMarker", version)
        if page.isTruncated {
            xml.element("NextKeyMarker", utf8: parameters.shown(page.nextKeyMarker))
            if let next = page.nextVersionMarker {
                xml.element("NextVersionIdMarker", next.description)
            }
        }
        let isEnforced = try bucket.ownership == .bucketOwnerEnforced
        for entry in page.versions {
            let owner = isEnforced ? bucket.owner : entry.object.owner ?? bucket.owner
            Self.write(entry, in: bucket.info, parameters, owner: owner, &metadata, to: &xml)
        }
        Self.write(prefixes: page.commonPrefixes, parameters, to: &xml)
        xml.close("ListVersionsResult")
        listingLock?.shrink(to: 0)
        return try await reply(xml.bytes, filling: metadata, request)
    }

    private static func list(
        _ bucket: BucketAccess, _ parameters: ListParameters, withOwners: Bool
    ) throws(S3Error) -> ListRequest {
        var list = ListRequest(bucket: bucket.info)
        list.withOwners = try bucket.ownership != .bucketOwnerEnforced && withOwners
        list.prefix = Array(parameters.prefix.utf8)
        list.delimiter = Array(parameters.delimiter.utf8)
        list.limit = parameters.limit
        return list
    }

    private static func writeHead(
        _ parameters: ListParameters, _ bucket: String, _ isTruncated: Bool,
        to xml: inout XMLWriter
    ) {
        xml.element("Name", bucket)
        xml.element("Prefix", utf8: parameters.shown(parameters.prefix.utf8))
        if !parameters.delimiter.isEmpty {
            xml.element("Delimiter", utf8: parameters.shown(parameters.delimiter.utf8))
        }
        xml.element("MaxKeys", parameters.limit)
        if parameters.isURLEncoded { xml.element("EncodingType", "url") }
        xml.element("IsTruncated", isTruncated)
    }

    /// - Parameter bucketOwner: `nil` for a listing without owners.
    private static func write(
        _ page: ListPage, in bucket: BucketInfo, _ parameters: ListParameters, bucketOwner: String?,
        _ metadata: inout MetadataInsertions, to xml: inout XMLWriter
    ) {
        for object in page.objects {
            xml.open("Contents")
            write(key: object.key, parameters, to: &xml)
            write(object, in: bucket, owner: bucketOwner.map { object.owner ?? $0 }, to: &xml)
            metadata.add(ObjectAddress(bucket: bucket, key: object.key), at: xml.bytes.count)
            xml.close("Contents")
        }
        write(prefixes: page.commonPrefixes, parameters, to: &xml)
    }

    private static func write(
        _ entry: ListedVersion, in bucket: BucketInfo, _ parameters: ListParameters, owner: String,
        _ metadata: inout MetadataInsertions, to xml: inout XMLWriter
    ) {
        let name = entry.isDeleteMarker ? "DeleteMarker" : "Version"
        xml.open(name)
        write(key: entry.object.key, parameters, to: &xml)
        xml.element("VersionId", entry.version.description)
        xml.element("IsLatest", entry.isLatest)
        if entry.isDeleteMarker {
            xml.element("LastModified", listed(entry.object.modified, in: bucket))
            xml.owner(owner)
        } else {
            write(entry.object, in: bucket, owner: owner, to: &xml)
            metadata.add(
                ObjectAddress(bucket: bucket, key: entry.object.key, version: entry.version),
                at: xml.bytes.count)
        }
        xml.close(name)
    }

    private static func write(key: ObjectKey, _ parameters: ListParameters, to xml: inout XMLWriter)
    {
        if parameters.isURLEncoded {
            xml.element("Key", utf8: parameters.shown(key.bytes))
        } else {
            xml.element("Key", utf8: key.bytes)
        }
    }

    /// A migrated bucket lists milliseconds, because its clients may have recorded the source's.
    private static func listed(_ time: WallTime, in bucket: BucketInfo) -> String {
        let text = ISODate.format(time)
        guard bucket.allowsForeignVersions else { return text }
        let fraction = String(1_000 + time.milliseconds.magnitude % 1_000).dropFirst()
        return "\(text.dropLast("000Z".count))\(fraction)Z"
    }

    private static func write(
        _ object: ListedObject, in bucket: BucketInfo, owner: String?, to xml: inout XMLWriter
    ) {
        xml.element("LastModified", listed(object.modified, in: bucket))
        xml.element("ETag", ETag.quoted(object.etag))
        if let algorithm = object.checksumAlgorithm {
            xml.element("ChecksumAlgorithm", algorithm.s3Algorithm.rawValue)
            xml.element("ChecksumType", object.isChecksumComposite ? "COMPOSITE" : "FULL_OBJECT")
        }
        xml.element("Size", object.size)
        if let owner { xml.owner(owner) }
        xml.element("StorageClass", StorageClass.shown(object.storageClass))
    }

    private static func write(
        prefixes: [[UInt8]], _ parameters: ListParameters, to xml: inout XMLWriter
    ) {
        for prefix in prefixes {
            xml.open("CommonPrefixes")
            xml.element("Prefix", utf8: parameters.shown(prefix))
            xml.close("CommonPrefixes")
        }
    }
}
