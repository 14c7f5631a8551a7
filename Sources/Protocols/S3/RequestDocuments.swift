import Core

/// `CreateBucketConfiguration`
package struct CreateBucketDocument: Sendable {
    /// The region that the client wants; `nil` if it names none.
    package private(set) var locationConstraint: String?
    package private(set) var tags = TagSet.empty

    package init() {}

    package init(_ bytes: [UInt8]) throws(S3Error) {
        guard !bytes.isEmpty else { return }
        let root = try XMLReader.read(bytes)
        guard root.isRoot("CreateBucketConfiguration") else { throw XMLReader.malformed }
        let supported = ["LocationConstraint", "Tags"]
        let ofDirectoryBuckets = ["Location", "Bucket"]
        for child in root.children where !supported.contains(child.name) {
            guard ofDirectoryBuckets.contains(child.name), child.children.isEmpty,
                child.trimmedText.isEmpty
            else { throw .notImplemented("CreateBucketConfiguration/\(child.name)") }
        }
        try root.expect(single: supported + ofDirectoryBuckets)
        locationConstraint = root.text(of: "LocationConstraint").flatMap { $0.isEmpty ? nil : $0 }
        if let list = root.child("Tags") { tags = try TagSet(list: list, of: .bucket) }
    }
}

/// `VersioningConfiguration`: the document of PutBucketVersioning and GetBucketVersioning.
package struct VersioningConfiguration: Sendable {
    package enum Status: String, Sendable {
        case enabled = "Enabled"
        case suspended = "Suspended"
    }

    /// `nil` for a bucket whose versioning was never enabled or suspended.
    package let status: Status?
    /// It has `MfaDelete`, which can only be `Disabled`.
    package let namesMFADelete: Bool

    package static let bytesMax = 4 << 10

    package init(status: Status?, namesMFADelete: Bool) {
        self.status = status
        self.namesMFADelete = namesMFADelete
    }

    package init(document: [UInt8], isLenient: Bool = false) throws(S3Error) {
        var root = try XMLElement(
            settings: document, root: "VersioningConfiguration", bytesMax: Self.bytesMax)
        if isLenient { root = root.withoutUnsetElements }
        // SDKs spell the second one both ways.
        try root.expect(leaves: ["Status", "MfaDelete", "MFADelete"])
        for child in root.children where child.name != "Status" {
            if child.trimmedText == "Enabled" { throw .notImplemented("MfaDelete") }
            guard child.trimmedText == "Disabled" else { throw XMLReader.malformed }
        }
        guard let text = root.children.first(where: { $0.name == "Status" })?.trimmedText else {
            throw S3Error(
                .illegalVersioningConfiguration, "The Versioning element must be specified")
        }
        guard let status = Status(rawValue: text) else { throw XMLReader.malformed }
        self.init(status: status, namesMFADelete: root.children.count > 1)
    }

    package var document: [UInt8] {
        var xml = XMLWriter()
        xml.openRoot("VersioningConfiguration")
        if let status { xml.element("Status", status.rawValue) }
        if namesMFADelete { xml.element("MfaDelete", "Disabled") }
        xml.close("VersioningConfiguration")
        return xml.bytes
    }
}

/// `Delete`: the body of DeleteObjects.
package struct DeleteDocument: Equatable, Sendable {
    package struct Entry: Equatable, Sendable {
        /// An over-long key is cut, but stays over-long.
        package let key: [UInt8]
        /// ETag without quotes, or `*`; `nil`: no condition.
        package let ifMatch: String?
        /// The object must have this size; `nil`: no condition.
        package var size: Int?
        /// The object must have this time, in whole seconds; `nil`: no condition.
        package var modified: WallTime?
        /// As sent: it may be empty or otherwise invalid. `nil`: the current version.
        package var version: String?
    }

    package let entries: [Entry]
    /// The response lists only the failures.
    package let isQuiet: Bool

    package init(_ bytes: [UInt8], isLenient: Bool = false) throws(S3Error) {
        var root = try XMLReader.read(bytes)
        if isLenient { root = root.withoutUnsetElements }
        guard root.name == "Delete" else { throw XMLReader.malformed }
        var entries: [Entry] = []
        for child in root.children {
            switch child.name {
            case "Quiet": continue
            case "Object": entries.append(try Self.entry(child))
            default: throw XMLReader.malformed
            }
        }
        guard !entries.isEmpty, entries.count <= S3Limits.deleteCountMax else {
            throw XMLReader.malformed
        }
        self.entries = entries
        isQuiet = root.text(of: "Quiet")?.trimmingSpaces == "true"
    }

    private static func entry(_ element: XMLElement) throws(S3Error) -> Entry {
        guard let key = element.text(of: "Key"), !key.isEmpty else { throw XMLReader.malformed }
        let known = ["Key", "VersionId", "ETag", "Size", "LastModifiedTime"]
        for child in element.children where !known.contains(child.name) {
            throw .notImplemented("Delete/Object/\(child.name)")
        }
        try element.expect(leaves: known)
        return Entry(
            key: Array(key.utf8.prefix(Limits.objectKeyBytesMax + 1)),
            ifMatch: element.text(of: "ETag").map(ETag.withoutQuotes),
            size: try WriteConditionHeaders.size(element.text(of: "Size"), name: "Size"),
            modified: try WriteConditionHeaders.time(
                element.text(of: "LastModifiedTime"), name: "LastModifiedTime"),
            version: element.text(of: "VersionId")?.excerpt())
    }
}

/// `CompleteMultipartUpload`
package struct CompleteDocument: Equatable, Sendable {
    package struct Part: Equatable, Sendable {
        package let number: Int
        /// Without quotes.
        package let etag: String
        package let checksum: ChecksumValue?
    }

    /// One or more, in ascending order of number.
    package let parts: [Part]

    package init(_ bytes: [UInt8]) throws(S3Error) {
        let root = try XMLReader.read(bytes)
        guard root.isRoot("CompleteMultipartUpload"), !root.children.isEmpty,
            root.children.count <= Limits.partCountMax
        else { throw XMLReader.malformed }
        var parts: [Part] = []
        parts.reserveCapacity(root.children.count)
        for child in root.children {
            guard child.name == "Part" else { throw XMLReader.malformed }
            let part = try Self.part(child)
            if let last = parts.last, last.number >= part.number {
                throw S3Error(.invalidPartOrder)
            }
            parts.append(part)
        }
        self.parts = parts
    }

    private static func part(_ element: XMLElement) throws(S3Error) -> Part {
        guard let text = element.text(of: "PartNumber"), let number = Int(text.trimmingSpaces),
            let etag = element.text(of: "ETag")
        else { throw XMLReader.malformed }
        guard (1...Limits.partCountMax).contains(number) else {
            throw .invalidArgument(
                "PartNumber", text, "PartNumber must be >= 1 and <= \(Limits.partCountMax)")
        }
        var checksum: ChecksumValue?
        for child in element.children where child.name.hasPrefix("Checksum") {
            // Some clients write every checksum element, the unused ones empty.
            if child.text.isEmpty { continue }
            let algorithm = try ChecksumAlgorithm(requested: String(child.name.dropFirst(8)))
            guard checksum == nil else { throw XMLReader.malformed }
            checksum = ChecksumValue(algorithm: algorithm, text: child.text)
            guard checksum != nil else { throw XMLReader.malformed }
        }
        return Part(
            number: number, etag: ETag.withoutQuotes(etag.trimmingSpaces), checksum: checksum)
    }
}
