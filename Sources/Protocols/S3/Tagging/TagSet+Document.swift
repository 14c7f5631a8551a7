/// The `Tagging` document.
extension TagSet {
    /// Holds a bucket's 50 longest tags with every character as a reference.
    package static let bytesMax = 192 << 10

    /// - Throws: `MalformedXML`, `InvalidTag`.
    package init(document: [UInt8], of scope: Scope) throws(S3Error) {
        let root = try XMLElement(settings: document, root: "Tagging", bytesMax: Self.bytesMax)
        try root.expect(single: ["TagSet"])
        guard let set = root.child("TagSet") else {
            throw S3Error(.malformedXML, "Tagging has no TagSet.")
        }
        try self.init(list: set, of: scope)
    }

    /// - Parameter list: The parent of the `Tag` elements.
    init(list: XMLElement, of scope: Scope) throws(S3Error) {
        try list.expect(repeated: ["Tag"])
        var tags: [Tag] = []
        for element in list.children {
            try element.expect(leaves: ["Key", "Value"])
            guard let key = element.text(of: "Key"), let value = element.text(of: "Value") else {
                throw S3Error(.malformedXML, "A Tag needs a Key and a Value.")
            }
            tags.append(Tag(key: key, value: value))
        }
        try self.init(tags, of: scope)
    }

    package var document: [UInt8] {
        var xml = XMLWriter()
        xml.openRoot("Tagging")
        xml.open("TagSet")
        for tag in tags {
            xml.open("Tag")
            xml.element("Key", tag.key)
            xml.element("Value", tag.value)
            xml.close("Tag")
        }
        xml.close("TagSet")
        xml.close("Tagging")
        return xml.bytes
    }
}
