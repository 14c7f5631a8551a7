/// A bucket's `PublicAccessBlockConfiguration`.
package struct PublicAccessBlock: Equatable, Sendable {
    /// Requests that set a public ACL are refused.
    package var blockPublicACLs = false
    /// Stored public grants give nothing.
    package var ignorePublicACLs = false
    /// A public bucket policy is refused.
    package var blockPublicPolicy = false
    /// A stored public bucket policy allows nothing to other users or anonymous clients.
    package var restrictPublicBuckets = false

    package static let off = PublicAccessBlock()
    package static let all = PublicAccessBlock(
        blockPublicACLs: true, ignorePublicACLs: true, blockPublicPolicy: true,
        restrictPublicBuckets: true)
}

extension PublicAccessBlock {
    private static let root = "PublicAccessBlockConfiguration"
    private static let bounds = XMLReader.Bounds(bytesMax: 4 << 10, elementsMax: 16)
    private static var settings: [(name: String, path: WritableKeyPath<Self, Bool>)] {
        [
            ("BlockPublicAcls", \.blockPublicACLs), ("IgnorePublicAcls", \.ignorePublicACLs),
            ("BlockPublicPolicy", \.blockPublicPolicy),
            ("RestrictPublicBuckets", \.restrictPublicBuckets),
        ]
    }

    /// A setting that the document leaves out is off.
    ///
    /// - Throws: `MalformedXML`; `InvalidRequest` if it has no setting at all.
    package init(document: [UInt8]) throws(S3Error) {
        let root = try XMLReader.read(document, within: Self.bounds)
        let names = Self.settings.map(\.name)
        guard root.name == Self.root, root.hasOnly(names) else {
            throw S3Error(
                .malformedXML,
                "Expected \(Self.root) with any of \(names.joined(separator: ", ")).")
        }
        guard !root.children.isEmpty else {
            throw S3Error(.invalidRequest, "Must specify at least one configuration.")
        }
        self = .off
        for (name, path) in Self.settings where root.child(name) != nil {
            guard let value = root.token(of: name).flatMap({ Bool($0.lowercased()) }) else {
                throw S3Error(.malformedXML, "\(name) must be true or false.")
            }
            self[keyPath: path] = value
        }
    }

    /// As it is returned and stored.
    package var document: [UInt8] {
        var xml = XMLWriter()
        xml.openRoot(Self.root)
        for (name, path) in Self.settings { xml.element(name, self[keyPath: path]) }
        xml.close(Self.root)
        return xml.bytes
    }
}
