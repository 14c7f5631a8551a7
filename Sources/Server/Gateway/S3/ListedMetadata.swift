import Messages
import ObjectStore
import S3

/// What MinIO's `metadata=true` adds to an entry of a listing.
struct ListedMetadata {
    /// Empty unless the caller could read the object's headers.
    var fields: [(name: String, value: String)] = []
    var tags = TagSet.empty

    /// Named as MinIO names them, since its clients compare names exactly.
    static func fields(of info: ObjectInfo) -> [(name: String, value: String)] {
        var fields = info.headers.map { (name: $0.name, value: $0.value) }
        if !fields.contains(where: { $0.name == "content-type" }) {
            fields.append(("content-type", "binary/octet-stream"))
        }
        for item in info.userMetadata {
            let words = item.name.split(separator: "-", omittingEmptySubsequences: false)
                .map { "\($0.prefix(1).uppercased())\($0.dropFirst())" }
            fields.append(("X-Amz-Meta-" + words.joined(separator: "-"), item.value))
        }
        return fields
    }

    func write(to xml: inout XMLWriter) {
        if !fields.isEmpty {
            xml.open("UserMetadata")
            for (name, value) in fields {
                // Go's parser refuses a whole page for one control character.
                let isText = value.utf8.allSatisfy { $0 >= 0x20 }
                xml.element(
                    Self.elementName(name), isText ? value : EncodedWords.encodeIfNeeded(value))
            }
            xml.close("UserMetadata")
        }
        if !tags.isEmpty { xml.element("UserTags", tags.header) }
    }

    /// Writes a byte that an element's name cannot have as `_x00HH_`.
    private static func elementName(_ name: String) -> String {
        name.utf8.map { byte in
            PercentCoding.isUnreserved(byte) && byte != UInt8(ascii: "~")
                ? String(Unicode.Scalar(byte))
                : "_x00\(byte < 16 ? "0" : "")\(String(byte, radix: 16, uppercase: true))_"
        }.joined()
    }
}
