import Core
import S3

/// Writes the XML documents `CopyObjectResult` and `CopyPartResult`.
enum CopyDocuments {
    static func result(
        _ root: String, etag: String, modified: WallTime, checksum: ChecksumValue?,
        withType: Bool = true
    ) -> [UInt8] {
        var xml = XMLWriter()
        xml.openRoot(root)
        xml.element("LastModified", ISODate.format(modified))
        xml.element("ETag", ETag.quoted(etag))
        if let checksum {
            xml.element(checksum.algorithm.elementName, checksum.text)
            if withType { xml.element("ChecksumType", checksum.typeName) }
        }
        xml.close(root)
        return xml.bytes
    }
}
