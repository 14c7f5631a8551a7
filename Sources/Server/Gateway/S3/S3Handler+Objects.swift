import HTTPServer
import Core
import HTTPTypes
import Messages
import NIOCore
import ObjectStore
import S3

/// GetObject, HeadObject, PutObject and CopyObject.
extension S3Handler {
    func getObject(_ request: S3Request) async throws -> Reply {
        try request.checkOverrides()
        var get = GetRequest(try request.address())
        get.authorize = request.objectCheck
        get.withTags = request.checksTags || request.lifecycleNeedsTags
        get.customerKey = request.customerKey
        get.kmsKeys = kmsKeys(for: request)
        get.range = request.range
        get.partNumber = try request.readPartNumber()
        get.conditions = ReadConditions(ReadConditionHeaders(request.headers))
        let result = try await request.objects.get(get)
        return Self.read(
            request, result.info, result.range, isPartial: result.isPartial,
            partNumber: get.partNumber, partChecksum: result.partChecksum,
            body: .object(result.body))
    }

    func headObject(_ request: S3Request) async throws -> Reply {
        try request.checkOverrides()
        var head = HeadRequest(try request.address())
        head.authorize = request.objectCheck
        head.withTags = request.checksTags || request.lifecycleNeedsTags
        head.customerKey = request.customerKey
        if request.wantsChecksum { head.kmsKeys = kmsKeys(for: request) }
        head.range = request.range
        head.partNumber = try request.readPartNumber()
        head.conditions = ReadConditions(ReadConditionHeaders(request.headers))
        let result = try await request.objects.head(head)
        return Self.read(
            request, result.info, result.range, isPartial: result.isPartial,
            partNumber: head.partNumber, partChecksum: result.partChecksum,
            body: .omitted(length: result.range.count))
    }

    private static func read(
        _ request: S3Request, _ info: ObjectInfo, _ range: Range<Int>, isPartial: Bool,
        partNumber: Int?, partChecksum: ObjectChecksum?, body: Reply.Body
    ) -> Reply {
        // A 206 needs a Content-Range, which cannot be empty. So an empty part gets a 200.
        let hasContentRange = isPartial && !range.isEmpty
        var reply = Reply(
            hasContentRange ? 206 : 200,
            fields: ObjectFields.of(info, query: request.query),
            body: body)
        request.addExpiration(of: info, to: &reply.fields)
        ObjectFields.addEncryption(request.customerKey, info.kms, to: &reply.fields)
        ObjectFields.addLockAndTags(of: info, grant: request.grant, to: &reply.fields)
        if request.wantsChecksum {
            if let partChecksum, let whole = info.checksum?.s3Value(partCount: info.partCount) {
                ObjectFields.add(partChecksum, partCount: 0, to: &reply.fields, withType: false)
                reply.fields.append(HTTPField(name: .checksumType, value: whole.typeName))
            } else if !isPartial {
                // The whole object's checksum cannot verify a range of it.
                ObjectFields.add(info.checksum, partCount: info.partCount, to: &reply.fields)
            }
        }
        if hasContentRange {
            let text = RangeHeader.contentRange(range, size: info.size)
            reply.fields.append(HTTPField(name: .contentRange, value: text))
        }
        if partNumber != nil, info.partCount > 0 {
            reply.fields.append(HTTPField(name: .partsCount, value: "\(info.partCount)"))
        }
        return reply
    }

    /// The write that a request's headers describe: the object's address, attributes, owner and
    /// grants, and its conditions and checksums.
    func putRequest(
        _ request: S3Request, length: Int?, protectedBy protection: BodyProtection
    ) throws -> PutRequest {
        var put = PutRequest(try request.address(), length: length)
        put.attributes = attributes(of: request)
        put.access = try newObjectAccess(request)
        put.tags = try newTags(request)
        put.protection = try newProtection(request)
        put.conditions = WriteConditions(try WriteConditionHeaders(request.headers))
        put.customerKey = request.customerKey
        put.kms = try request.kmsOptions()
        put.kmsKeys = kmsKeys(for: request)
        put.contentMD5 = protection.md5
        put.checksum = ObjectChecksum.Algorithm(
            try protection.algorithm ?? request.checksumAlgorithm() ?? .crc64nvme)
        put.declaredChecksum = protection.checksum.map { ObjectChecksum($0) }
        return put
    }

    func attributes(of request: S3Request) -> ObjectAttributes {
        var attributes = ObjectAttributes(request.headers)
        attributes.headers.storageClass = StorageClass.stored(
            request.headers[StorageClass.headerName])
        return attributes
    }

    func putObject(_ request: S3Request) async throws -> Reply {
        let protection = try BodyProtection(request.headers, payload: request.proof.payload)
        try request.checkSize(protection.bytes)
        let put = try putRequest(request, length: protection.bytes, protectedBy: protection)
        let info = try await request.objects.put(
            put, body: RequestBodySource(request.exchange, request.proof, protection))
        var reply = Reply(200)
        Self.describe(stored: info, in: &reply.fields)
        ObjectFields.addEncryption(
            request.customerKey, info.kms, withContext: true, to: &reply.fields)
        request.addExpiration(of: info, to: &reply.fields)
        return reply
    }

    static func describe(stored info: ObjectInfo, in fields: inout HTTPFields) {
        fields.append(HTTPField(name: .eTag, value: ETag.quoted(info.etag)))
        ObjectFields.add(info.checksum, partCount: 0, to: &fields)
        ObjectFields.addVersion(written: info, to: &fields)
    }

    func copyObject(_ request: S3Request) async throws -> Reply {
        let destination = try request.address()
        let source = try request.copySource()
        var copy = CopyRequest(from: source, to: destination)
        let attributes = attributes(of: request)
        copy.authorizeSource = request.objectCheck
        copy.access = try newObjectAccess(request)
        copy.tags = try copyTags(request)
        copy.protection = try newProtection(request)
        copy.customerKey = request.customerKey
        copy.kms = try request.kmsOptions()
        copy.kmsKeys = kmsKeys(for: request)
        copy.sourceKey = request.encryption.sourceKey
        copy.websiteRedirect = attributes.websiteRedirect
        copy.storageClass = attributes.headers.storageClass
        copy.sourceConditions = ReadConditions(
            ReadConditionHeaders(copySourceOf: request.headers))
        copy.conditions = WriteConditions(try WriteConditionHeaders(request.headers))
        let directive = request.headers["x-amz-metadata-directive"]?.uppercased() ?? "COPY"
        switch directive {
        case "COPY": break
        case "REPLACE": copy.replacement = attributes
        default:
            throw S3Error.invalidArgument(
                "x-amz-metadata-directive", directive, "Unknown metadata directive.")
        }
        copy.checksum = try request.checksumAlgorithm().map { ObjectChecksum.Algorithm($0) }
        copy.setsStorage =
            request.headers.has(StorageClass.headerName)
            || request.headers.has("x-amz-server-side-encryption")
        copy.checkAccess = { [grant = request.grant] in try await grant.checkBeforeCommit() }
        let info = try await request.exchange.sendingKeepAlives(
            every: configuration.keepAliveInterval, failingBy: .brokenConnection
        ) {
            try await request.objects.copy(copy)
        }
        var reply = Reply.xml(
            200,
            CopyDocuments.result(
                "CopyObjectResult", etag: info.etag, modified: info.modified,
                checksum: info.checksum?.s3Value(partCount: info.partCount)))
        ObjectFields.addVersion(written: info, to: &reply.fields)
        request.addExpiration(of: info, to: &reply.fields)
        reply.fields[.sourceVersionID] = info.sourceVersion?.description
        ObjectFields.addEncryption(
            request.customerKey, info.kms, withContext: true, to: &reply.fields)
        return reply
    }
}

extension S3Request {
    var wantsChecksum: Bool { headers["x-amz-checksum-mode"]?.uppercased() == "ENABLED" }

    var range: ByteRange? {
        headers["range"].flatMap { RangeHeader($0) }.map { ByteRange($0) }
    }

    func readPartNumber() throws -> Int? {
        guard query.has("partNumber") else { return nil }
        guard !headers.has("range") else {
            throw S3Error(
                .invalidRequest, "Cannot specify both Range header and partNumber query parameter")
        }
        return try partNumber()
    }

    /// Refused before a byte of the body is read.
    func checkSize(_ bytes: Int?) throws(S3Error) {
        if let bytes, bytes > Limits.partBytesMax {
            throw S3Error(
                .entityTooLarge,
                details: [
                    ("ProposedSize", "\(bytes)"), ("MaxSizeAllowed", "\(Limits.partBytesMax)"),
                ])
        }
    }

    func copySource() throws -> ObjectAddress {
        guard let source else { throw S3Error(.invalidArgument) }
        return ObjectAddress(
            bucket: source.bucket.info, key: try ObjectKey(source.object.key),
            version: try VersionID(requested: source.object.version, in: source.bucket.info))
    }

    /// Otherwise anyone could link to a public file and have it served as, say, `text/html`.
    func checkOverrides() throws(S3Error) {
        guard user == nil, ObjectFields.isOverridden(by: query) else { return }
        throw S3Error(
            .invalidRequest,
            "Request specific response headers cannot be used for anonymous GET requests.")
    }

    /// `x-amz-checksum-algorithm`: what to compute for an upload or a copy.
    func checksumAlgorithm() throws(S3Error) -> ChecksumAlgorithm? {
        guard let text = headers["x-amz-checksum-algorithm"] else { return nil }
        return try ChecksumAlgorithm(requested: text)
    }
}
