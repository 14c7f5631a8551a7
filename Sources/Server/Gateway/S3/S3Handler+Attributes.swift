import HTTPServer
import HTTPTypes
import Messages
import ObjectStore
import S3

/// The sub-resources of an object that can be read.
extension S3Handler {
    /// No object has annotations.
    func listObjectAnnotations(_ request: S3Request) async throws -> Reply {
        let address = try request.address()
        _ = try await request.objects.info(of: address, authorize: request.objectCheck)
        var xml = XMLWriter()
        xml.openRoot("ListObjectAnnotationsOutput")
        xml.element("Annotations", "")
        xml.element("Bucket", address.bucket)
        xml.element("Key", utf8: address.key.bytes)
        xml.element("AnnotationCount", 0)
        xml.close("ListObjectAnnotationsOutput")
        return .xml(200, xml.bytes)
    }

    func objectAttributes(_ request: S3Request) async throws -> Reply {
        let wanted = try AttributeParameters(request.headers)
        let result = try await request.objects.attributes(
            of: try request.address(),
            conditions: ReadConditions(ReadConditionHeaders(request.headers)),
            after: wanted.partMarker, partLimit: wanted.has(.parts) ? wanted.partLimit : 0,
            withTags: request.checksTags, customerKey: request.customerKey,
            kmsKeys: wanted.has(.checksum) || wanted.has(.parts) ? kmsKeys(for: request) : nil,
            authorize: request.objectCheck)
        let info = result.info
        var xml = XMLWriter(capacity: 512 + result.parts.count * 128)
        xml.openRoot("GetObjectAttributesResponse")
        // Here alone S3 writes an ETag without quotes, and a checksum without its part count.
        if wanted.has(.etag) { xml.element("ETag", info.etag) }
        if wanted.has(.checksum), let checksum = info.checksum?.s3Value(partCount: info.partCount) {
            xml.open("Checksum")
            xml.element(checksum.algorithm.elementName, Base64.encode(checksum.bytes))
            xml.element("ChecksumType", checksum.typeName)
            xml.close("Checksum")
        }
        if wanted.has(.parts), info.partCount > 0 { Self.writeParts(result, wanted, to: &xml) }
        if wanted.has(.storageClass) {
            xml.element("StorageClass", StorageClass.shown(info.headers.storageClass))
        }
        if wanted.has(.size) { xml.element("ObjectSize", info.size) }
        xml.close("GetObjectAttributesResponse")
        var reply = Reply.xml(200, xml.bytes)
        reply.fields.append(HTTPField(name: .lastModified, value: HTTPDate.format(info.modified)))
        ObjectFields.addVersion(of: info, to: &reply.fields)
        return reply
    }

    private static func writeParts(
        _ result: AttributesResult, _ wanted: AttributeParameters, to xml: inout XMLWriter
    ) {
        xml.open("ObjectParts")
        xml.element("PartsCount", result.info.partCount)
        xml.element("PartNumberMarker", wanted.partMarker)
        xml.element("NextPartNumberMarker", result.parts.last?.number ?? 0)
        xml.element("MaxParts", wanted.partLimit)
        xml.element("IsTruncated", result.isTruncated)
        for part in result.parts {
            xml.open("Part")
            xml.element("PartNumber", part.number)
            xml.element("Size", part.size)
            if let checksum = result.info.checksum(of: part)?.s3Value(partCount: 0) {
                xml.element(checksum.algorithm.elementName, checksum.text)
            }
            xml.close("Part")
        }
        xml.close("ObjectParts")
    }
}
