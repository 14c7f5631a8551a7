import S3

/// Reads another store's documents, and writes them again without some of their elements.
extension XMLElement {
    private static let sourceBounds = XMLReader.Bounds(bytesMax: 4 << 20, elementsMax: 100_000)

    init(source document: [UInt8], root: String? = nil) throws(S3Error) {
        self = try XMLReader.read(document, within: Self.sourceBounds)
        if let root, name != root { throw S3Error(.malformedXML, "Expected a \(root) document.") }
    }

    var isBlank: Bool { trimmedText.isEmpty && children.allSatisfy(\.isBlank) }

    func document(dropping isDropped: (XMLElement) -> Bool) -> [UInt8] {
        var xml = XMLWriter()
        write(to: &xml, dropping: isDropped)
        return xml.bytes
    }

    /// The reader has limited the depth.
    func write(to xml: inout XMLWriter, dropping isDropped: (XMLElement) -> Bool = { _ in false }) {
        xml.open(name)
        xml.text(children.isEmpty ? text : trimmedText)
        for child in children where !isDropped(child) { child.write(to: &xml, dropping: isDropped) }
        xml.close(name)
    }
}
