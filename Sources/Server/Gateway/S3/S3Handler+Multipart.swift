import Access
import HTTPServer
import Core
import HTTPTypes
import Messages
import ObjectStore
import S3

/// The operations on multipart uploads.
extension S3Handler {
    func createUpload(_ request: S3Request) async throws -> Reply {
        var create = CreateUploadRequest(try request.address(), owner: request.proof.accessKey)
        create.attributes = attributes(of: request)
        create.access = try newObjectAccess(request)
        create.tags = try newTags(request)
        create.protection = try newProtection(request)
        create.customerKey = request.customerKey
        create.kms = try request.kmsOptions()
        create.kmsKeys = kmsKeys(for: request)
        (create.initiator, create.policyHeaders) = (
            request.initiator, try headersToKeep(of: request)
        )
        let algorithm = try request.checksumAlgorithm()
        create.checksum = algorithm.map { ObjectChecksum.Algorithm($0) }
        create.checksumType = try request.checksumType()
        let result = try await request.objects.createUpload(create)
        request.audit?.created(result.upload)
        var xml = XMLWriter()
        xml.openRoot("InitiateMultipartUploadResult")
        xml.element("Bucket", create.address.bucket)
        xml.element("Key", utf8: create.address.key.bytes)
        xml.element("UploadId", result.upload.hex)
        xml.close("InitiateMultipartUploadResult")
        var reply = Reply.xml(200, xml.bytes)
        ObjectFields.addEncryption(
            request.customerKey, result.kms, withContext: true, to: &reply.fields)
        request.addAbortDate(initiated: result.initiated, to: &reply.fields)
        if let checksum = result.checksum {
            let name = checksum.s3Algorithm.rawValue
            reply.fields.append(HTTPField(name: .checksumAlgorithm, value: name))
        }
        if let type = result.checksumType {
            reply.fields.append(HTTPField(name: .checksumType, value: type.name))
        }
        return reply
    }

    func uploadPart(_ request: S3Request) async throws -> Reply {
        let protection = try BodyProtection(request.headers, payload: request.proof.payload)
        try request.checkSize(protection.bytes)
        var put = PutPartRequest(
            try request.upload(), number: try request.partNumber(), length: protection.bytes)
        put.customerKey = request.customerKey
        put.kmsKeys = kmsKeys(for: request)
        put.contentMD5 = protection.md5
        put.checksum = protection.algorithm.map { ObjectChecksum.Algorithm($0) }
        put.declaredChecksum = protection.checksum.map { ObjectChecksum($0) }
        let part = try await request.objects.putPart(
            put, body: RequestBodySource(request.exchange, request.proof, protection))
        var reply = Reply(200)
        reply.fields.append(HTTPField(name: .eTag, value: ETag.quoted(part.etag)))
        ObjectFields.addEncryption(request.customerKey, part.kms, to: &reply.fields)
        ObjectFields.add(part.checksum, partCount: 0, to: &reply.fields, withType: false)
        return reply
    }

    func copyPart(_ request: S3Request) async throws -> Reply {
        var copy = CopyPartRequest(
            try request.upload(), number: try request.partNumber(),
            source: try request.copySource())
        copy.customerKey = request.customerKey
        copy.kmsKeys = kmsKeys(for: request)
        copy.sourceKey = request.encryption.sourceKey
        copy.authorizeSource = request.objectCheck
        copy.sourceConditions = ReadConditions(
            ReadConditionHeaders(copySourceOf: request.headers))
        if let text = request.headers["x-amz-copy-source-range"] {
            guard case .between(let first, let last) = try CopySource.range(text) else {
                throw S3Error(.invalidArgument)
            }
            copy.sourceRange = first...last
        }
        copy.checkAccess = { [grant = request.grant] in try await grant.checkBeforeCommit() }
        let part = try await request.exchange.sendingKeepAlives(
            every: configuration.keepAliveInterval, failingBy: .brokenConnection
        ) {
            try await request.objects.copyPart(copy)
        }
        var reply = Reply.xml(
            200,
            CopyDocuments.result(
                "CopyPartResult", etag: part.etag, modified: part.modified,
                checksum: part.checksum?.s3Value(partCount: 0), withType: false))
        reply.fields[.sourceVersionID] = part.sourceVersion?.description
        ObjectFields.addEncryption(request.customerKey, part.kms, to: &reply.fields)
        return reply
    }

    func completeUpload(_ request: S3Request) async throws -> Reply {
        let address = try request.upload()
        let conditions = try await conditions(ofCompletion: request)
        let declared = try request.declaredChecksum()
        let type = try request.checksumType()
        let document = try CompleteDocument(
            try await document(of: request, checksumCoversBody: false))
        if let declared, declared.isComposite, declared.compositePartCount != document.parts.count {
            throw ObjectStoreError.badDigest(declared: declared.algorithm.rawValue)
        }
        var complete = CompleteUploadRequest(
            address,
            parts: document.parts.map {
                CompleteUploadRequest.Part(
                    number: $0.number, etag: $0.etag,
                    checksum: $0.checksum.map { ObjectChecksum($0) })
            })
        complete.customerKey = request.customerKey
        complete.kmsKeys = kmsKeys(for: request)
        complete.blocksCustomerKeys = try request.blocksCustomerKeys
        complete.conditions = conditions
        complete.declaredChecksum = declared.map { ObjectChecksum($0) }
        complete.declaredType = type
        complete.declaredSize = try request.declaredObjectSize()
        let info = try await request.exchange.sendingKeepAlives(
            every: configuration.keepAliveInterval, failingBy: .document
        ) {
            try await request.objects.completeUpload(complete)
        }
        var xml = XMLWriter()
        xml.openRoot("CompleteMultipartUploadResult")
        xml.element("Location", request.exchange.location)
        xml.element("Bucket", address.object.bucket)
        xml.element("Key", utf8: address.object.key.bytes)
        xml.element("ETag", ETag.quoted(info.etag))
        if let checksum = info.checksum?.s3Value(partCount: info.partCount) {
            xml.element(checksum.algorithm.elementName, checksum.text)
            xml.element("ChecksumType", checksum.typeName)
        }
        xml.close("CompleteMultipartUploadResult")
        var reply = Reply.xml(200, xml.bytes)
        ObjectFields.addVersion(written: info, to: &reply.fields)
        request.addExpiration(of: info, to: &reply.fields)
        if info.hasCustomerKey, request.customerKey == nil {
            reply.fields.append(HTTPField(name: .customerAlgorithm, value: "AES256"))
        } else {
            ObjectFields.addEncryption(request.customerKey, info.kms, to: &reply.fields)
        }
        return reply
    }

    func abortUpload(_ request: S3Request) async throws -> Reply {
        let name = "x-amz-if-match-initiated-time"
        let initiated = try WriteConditionHeaders.time(request.headers[name], name: name)
        try await request.objects.abortUpload(try request.upload(), ifInitiated: initiated)
        return Reply(204)
    }

    func listParts(_ request: S3Request) async throws -> Reply {
        var list = ListPartsRequest(try request.upload())
        list.customerKey = request.customerKey
        list.kmsKeys = kmsKeys(for: request)
        list.limit = try ListParameters.limit(request.query, "max-parts")
        let marker = "part-number-marker"
        list.after = try ListParameters.number(request.query[marker], named: marker) ?? 0
        let page = try await request.objects.listParts(list)
        let isURLEncoded = request.query["encoding-type"] == "url"
        let key = list.address.object.key.bytes
        var xml = XMLWriter(capacity: 512 + page.parts.count * 160)
        xml.openRoot("ListPartsResult")
        xml.element("Bucket", list.address.object.bucket)
        if isURLEncoded { xml.element("EncodingType", "url") }
        xml.element(
            "Key", utf8: isURLEncoded ? PercentCoding.encode(key, keepsSlash: true) : key)
        xml.element("UploadId", list.address.upload.hex)
        try Self.writeOwners(page.upload, in: try request.bucketAccess(), to: &xml)
        xml.element("StorageClass", StorageClass.shown(page.upload.storageClass))
        xml.element("PartNumberMarker", list.after)
        xml.element("NextPartNumberMarker", page.nextAfter)
        xml.element("MaxParts", list.limit)
        xml.element("IsTruncated", page.isTruncated)
        Self.writeChecksum(page.upload, to: &xml)
        for part in page.parts { Self.write(part, to: &xml) }
        xml.close("ListPartsResult")
        var reply = Reply.xml(200, xml.bytes)
        request.addAbortDate(initiated: page.upload.initiated, to: &reply.fields)
        return reply
    }

    private static func write(_ part: PartInfo, to xml: inout XMLWriter) {
        xml.open("Part")
        xml.element("PartNumber", part.number)
        xml.element("LastModified", ISODate.format(part.modified))
        xml.element("ETag", ETag.quoted(part.etag))
        xml.element("Size", part.size)
        if let checksum = part.checksum?.s3Value(partCount: 0) {
            xml.element(checksum.algorithm.elementName, checksum.text)
        }
        xml.close("Part")
    }

    private static func writeOwners(
        _ upload: UploadInfo, in bucket: BucketAccess, to xml: inout XMLWriter
    ) throws(S3Error) {
        xml.owner(upload.initiator, element: "Initiator")
        let isEnforced = try bucket.ownership == .bucketOwnerEnforced
        xml.owner(isEnforced ? bucket.owner : upload.access?.owner ?? bucket.owner)
    }

    private static func writeChecksum(_ upload: UploadInfo, to xml: inout XMLWriter) {
        if let algorithm = upload.checksum {
            xml.element("ChecksumAlgorithm", algorithm.s3Algorithm.rawValue)
        }
        if let type = upload.checksumType { xml.element("ChecksumType", type.name) }
    }

    func listUploads(_ request: S3Request) async throws -> Reply {
        let parameters = try ListParameters(request.query, limitName: "max-uploads")
        let bucket = try request.bucketAccess()
        var list = ListUploadsRequest(bucket: bucket.info)
        list.prefix = Array(parameters.prefix.utf8)
        list.delimiter = Array(parameters.delimiter.utf8)
        list.limit = parameters.limit
        let keyMarker = request.query["key-marker"] ?? ""
        let uploadMarker = request.query["upload-id-marker"] ?? ""
        list.keyMarker = Array(keyMarker.utf8)
        if !keyMarker.isEmpty && !uploadMarker.isEmpty {
            guard let marker = UploadID(hex: uploadMarker) else {
                throw S3Error.invalidArgument(
                    "upload-id-marker", uploadMarker, "Invalid uploadId marker")
            }
            list.uploadMarker = marker
        }
        let page = try await request.objects.listUploads(list)
        let listingLock = try await lockForLongListing(
            keys: page.uploads.map(\.key.bytes) + page.commonPrefixes, for: request)
        defer { listingLock?.shrink(to: 0) }
        var xml = XMLWriter(capacity: 512 + page.uploads.count * 320)
        xml.openRoot("ListMultipartUploadsResult")
        xml.element("Bucket", list.bucket)
        xml.element("KeyMarker", utf8: parameters.shown(keyMarker.utf8))
        xml.element("UploadIdMarker", uploadMarker)
        if page.isTruncated {
            xml.element("NextKeyMarker", utf8: parameters.shown(page.nextKeyMarker))
            xml.element("NextUploadIdMarker", page.nextUploadMarker?.hex ?? "")
        }
        xml.element("Prefix", utf8: parameters.shown(parameters.prefix.utf8))
        if !parameters.delimiter.isEmpty {
            xml.element("Delimiter", utf8: parameters.shown(parameters.delimiter.utf8))
        }
        if parameters.isURLEncoded { xml.element("EncodingType", "url") }
        xml.element("MaxUploads", parameters.limit)
        xml.element("IsTruncated", page.isTruncated)
        for upload in page.uploads { try Self.write(upload, in: bucket, parameters, to: &xml) }
        for prefix in page.commonPrefixes {
            xml.open("CommonPrefixes")
            xml.element("Prefix", utf8: parameters.shown(prefix))
            xml.close("CommonPrefixes")
        }
        xml.close("ListMultipartUploadsResult")
        return .xml(200, xml.bytes)
    }

    private static func write(
        _ upload: UploadInfo, in bucket: BucketAccess, _ parameters: ListParameters,
        to xml: inout XMLWriter
    ) throws(S3Error) {
        xml.open("Upload")
        xml.element("Key", utf8: parameters.shown(upload.key.bytes))
        xml.element("UploadId", upload.upload.hex)
        try writeOwners(upload, in: bucket, to: &xml)
        xml.element("StorageClass", StorageClass.shown(upload.storageClass))
        xml.element("Initiated", ISODate.format(upload.initiated))
        writeChecksum(upload, to: &xml)
        xml.close("Upload")
    }
}

extension ChecksumType {
    var name: String {
        switch self {
        case .composite: "COMPOSITE"
        case .fullObject: "FULL_OBJECT"
        }
    }
}

extension S3Request {
    /// `x-amz-checksum-type`: how a multipart object's checksum derives from those of its parts.
    func checksumType() throws(S3Error) -> ChecksumType? {
        switch headers["x-amz-checksum-type"]?.uppercased() {
        case nil: return nil
        case "COMPOSITE": return .composite
        case "FULL_OBJECT": return .fullObject
        default: throw S3Error(.invalidRequest, "Value for x-amz-checksum-type header is invalid.")
        }
    }

    /// The `x-amz-checksum-…` header of a completion. It covers the whole object, not this
    /// request's body.
    func declaredChecksum() throws(S3Error) -> ChecksumValue? { try ChecksumValue(in: headers) }

    func declaredObjectSize() throws(S3Error) -> Int? {
        guard let text = headers["x-amz-mp-object-size"] else { return nil }
        guard let size = Int(text), size >= 0 else {
            throw .invalidArgument("x-amz-mp-object-size", text, "The size is not a number.")
        }
        return size
    }
}
