/// `AccessControlPolicy`: the response of GetBucketAcl and GetObjectAcl, and the stored form of a
/// bucket's ACL.
extension ACL {
    package var document: [UInt8] {
        var xml = XMLWriter(capacity: 256 + grants.count * 256)
        xml.openRoot("AccessControlPolicy")
        xml.owner(owner)
        xml.open("AccessControlList")
        for grant in grants {
            xml.open("Grant")
            Self.write(grant.grantee, to: &xml)
            xml.element("Permission", grant.permission.rawValue)
            xml.close("Grant")
        }
        xml.close("AccessControlList")
        xml.close("AccessControlPolicy")
        return xml.bytes
    }

    /// Reads what ``document`` wrote. Its users may have been deleted since.
    package init(stored: [UInt8]) throws(S3Error) {
        let (owner, grants) = try ACLDocument.read(stored)
        let anyUser = UserDirectory(exists: { _ in true }, userWithEmail: { _ in nil })
        self.init(owner: owner, grants: try anyUser.resolve(grants))
    }

    private static func write(_ grantee: Grantee, to xml: inout XMLWriter) {
        let type = " xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\" xsi:type="
        if let uri = grantee.uri {
            xml.open("Grantee", attributes: type + "\"Group\"")
            xml.element("URI", uri)
        } else {
            xml.open("Grantee", attributes: type + "\"CanonicalUser\"")
            xml.element("ID", grantee.description)
            xml.element("DisplayName", grantee.description)
        }
        xml.close("Grantee")
    }
}

/// Reads an `AccessControlPolicy`.
enum ACLDocument {
    static let bounds = XMLReader.Bounds(bytesMax: 128 << 10, elementsMax: 1000)

    /// - Throws: `MalformedACLError`.
    static func read(_ bytes: [UInt8]) throws(S3Error) -> (owner: String, [RequestedGrant]) {
        guard let root = try? XMLReader.read(bytes, within: bounds) else {
            throw malformed(
                "it is not well-formed XML of at most \(bounds.bytesMax >> 10) KiB and "
                    + "\(bounds.elementsMax) elements")
        }
        guard root.name == "AccessControlPolicy", root.hasOnly(["Owner", "AccessControlList"])
        else { throw malformed("expected AccessControlPolicy with Owner and AccessControlList") }
        guard let owner = root.child("Owner"), owner.hasOnly(["ID", "DisplayName"]),
            let id = owner.token(of: "ID")
        else { throw malformed("expected an Owner with an ID") }
        let grants = root.child("AccessControlList")?.children ?? []
        guard grants.count <= ACL.grantsMax else { throw tooManyGrants }
        return (id, try grants.map(grant))
    }

    static let tooManyGrants = malformed("it has more than \(ACL.grantsMax) grants")

    private static func grant(_ element: XMLElement) throws(S3Error) -> RequestedGrant {
        guard element.name == "Grant", element.hasOnly(["Grantee", "Permission"]),
            let grantee = element.child("Grantee"), let name = element.token(of: "Permission")
        else { throw malformed("expected a Grant with a Grantee and a Permission") }
        guard let permission = ACL.Permission(rawValue: name) else {
            let names = ACL.Permission.allCases.map(\.rawValue).joined(separator: ", ")
            throw malformed("a Permission must be one of \(names)")
        }
        // The attribute `xsi:type` only repeats which element is there. Some clients write the
        // others empty, or the type as an element.
        let named = RequestedGrant.Kind.allCases.compactMap { kind in
            grantee.token(of: kind.rawValue).map {
                RequestedGrant(kind: kind, name: $0, permission: permission)
            }
        }
        guard named.count == 1,
            grantee.hasOnly(["ID", "EmailAddress", "URI", "DisplayName", "Type"])
        else { throw malformed("a Grantee must have exactly one of ID, EmailAddress and URI") }
        return named[0]
    }

    private static func malformed(_ reason: String) -> S3Error {
        S3Error(.malformedACL, "The ACL is malformed: \(reason).")
    }
}

extension XMLElement {
    /// Whether every child has one of these names, and no two have the same.
    func hasOnly(_ names: [String]) -> Bool {
        children.count == names.count(where: { child($0) != nil })
    }

    /// A child's text without the white space around it; `nil` if it is missing or empty.
    func token(of name: String) -> String? {
        child(name).map(\.trimmedText).flatMap { $0.isEmpty ? nil : $0 }
    }
}
