/// A bucket's ownership controls: who owns a new object, and whether ACLs count.
package enum ObjectOwnership: String, CaseIterable, Sendable {
    /// ACLs are disabled, and the bucket's owner owns every object.
    case bucketOwnerEnforced = "BucketOwnerEnforced"
    /// The bucket's owner owns what is written with `bucket-owner-full-control`.
    case bucketOwnerPreferred = "BucketOwnerPreferred"
    case objectWriter = "ObjectWriter"

    private static let header = "x-amz-object-ownership"
    private static let bounds = XMLReader.Bounds(bytesMax: 4 << 10, elementsMax: 16)
    private static let names = allCases.map(\.rawValue).joined(separator: ", ")

    /// From the headers of CreateBucket.
    package static func parse(_ headers: S3Headers) throws(S3Error) -> ObjectOwnership? {
        guard let name = try headers.onlyValue(of: header) else { return nil }
        guard let ownership = ObjectOwnership(rawValue: name) else {
            throw .invalidArgument(header, name, "The object ownership must be one of \(names).")
        }
        return ownership
    }

    /// - Throws: `MalformedXML`.
    package init(document: [UInt8]) throws(S3Error) {
        let root = try XMLReader.read(document, within: Self.bounds)
        guard root.name == "OwnershipControls", root.hasOnly(["Rule"]),
            let rule = root.child("Rule"), rule.hasOnly(["ObjectOwnership"]),
            let ownership = rule.token(of: "ObjectOwnership").flatMap(Self.init(rawValue:))
        else {
            throw S3Error(
                .malformedXML,
                "Expected OwnershipControls with one Rule, whose ObjectOwnership is one of "
                    + "\(Self.names).")
        }
        self = ownership
    }

    /// `OwnershipControls`, as it is returned and stored.
    package var document: [UInt8] {
        var xml = XMLWriter()
        xml.openRoot("OwnershipControls")
        xml.open("Rule")
        xml.element("ObjectOwnership", rawValue)
        xml.close("Rule")
        xml.close("OwnershipControls")
        return xml.bytes
    }

    /// ACLs cannot be disabled while the bucket's own ACL is in use.
    ///
    /// - Throws: `InvalidBucketAclWithObjectOwnership`.
    package func check(fits bucketACL: ACL) throws(S3Error) {
        guard self == .bucketOwnerEnforced, !bucketACL.grantsNothing(beyond: bucketACL.owner)
        else { return }
        throw S3Error(.invalidBucketACLWithObjectOwnership)
    }
}
