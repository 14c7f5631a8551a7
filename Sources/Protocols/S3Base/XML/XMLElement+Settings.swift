/// Strict reading of a bucket's settings, where a misspelt element must not be ignored.
extension XMLElement {
    /// - Throws: `MalformedXML`.
    package init(settings document: [UInt8], root: String, bytesMax: Int) throws(S3Error) {
        // The elements of a valid document average more than 16 bytes.
        let bounds = XMLReader.Bounds(bytesMax: bytesMax, elementsMax: bytesMax / 16)
        self = try XMLReader.read(document, within: bounds)
        guard isRoot(root) else { throw S3Error(.malformedXML, "Expected a \(root) document.") }
    }

    /// Older SDKs name a document's root after its type in the API model.
    private static let rootAliases: [String: String] = [
        "CompletedMultipartUpload": "CompleteMultipartUpload",
        "CompleteMultipartUploadRequest": "CompleteMultipartUpload",
        "CreateBucketConstraint": "CreateBucketConfiguration",
        "BucketLifecycleConfiguration": "LifecycleConfiguration",
        "ObjectLockLegalHold": "LegalHold", "ObjectLockRetention": "Retention",
    ]

    /// MinIO's additions to S3's documents that are not supported, by their parent.
    private static let minIOElements: [String: [String]] = [
        "LifecycleConfiguration": ["ExpiryUpdatedAt"], "Rule": ["DelMarkerExpiration"],
        "Expiration": ["ExpiredObjectAllVersions"],
        "NoncurrentVersionExpiration": ["MaxNoncurrentVersions"],
        "VersioningConfiguration": ["ExcludedPrefixes", "ExcludeFolders"],
    ]

    /// Without the elements that MinIO's SDKs write for a value that is not set.
    package var withoutUnsetElements: XMLElement {
        removing { element in
            guard element.children.isEmpty else { return false }
            switch element.name {
            case "VersionId", "And", "Tag", "MfaDelete", "MFADelete", "ExcludedPrefixes",
                "DelMarkerExpiration":
                return element.trimmedText.isEmpty
            case "ExcludeFolders", "ExpiredObjectAllVersions":
                return ["", "false"].contains(element.trimmedText)
            default: return false
            }
        }
    }

    /// Whether it is the root of a request's document of this name.
    package func isRoot(_ root: String) -> Bool { name == root || Self.rootAliases[name] == root }

    /// Refuses any other child, and a second one with a name in `single`.
    package func expect(single: [String] = [], repeated: [String] = []) throws(S3Error) {
        var seen: Set<String> = []
        for child in children where !repeated.contains(child.name) {
            guard single.contains(child.name) else {
                if Self.minIOElements[name]?.contains(child.name) == true {
                    throw S3Error(
                        .notImplemented, "MinIO's element \(child.name) is not supported.")
                }
                throw S3Error(.malformedXML, "\(name) has the unknown element \(child.name).")
            }
            guard seen.insert(child.name).inserted else {
                throw S3Error(.malformedXML, "\(name) has more than one \(child.name).")
            }
        }
    }

    /// ``expect(single:repeated:)`` for an element whose children hold only text.
    package func expect(leaves: [String]) throws(S3Error) {
        try expect(single: leaves)
        for child in children { try child.expect() }
    }

    /// Without the white space around it.
    package var trimmedText: String {
        var rest = Substring(text).utf8
        while let byte = rest.first, " \t\r\n".utf8.contains(byte) { rest.removeFirst() }
        while let byte = rest.last, " \t\r\n".utf8.contains(byte) { rest.removeLast() }
        return String(decoding: rest, as: UTF8.self)
    }
}
