import Core
import Messages
import ObjectStore
import S3

import struct Foundation.Data

/// One ListObjectVersions or ListObjectsV2 request.
package struct ListingQuery: Equatable {
    package var withVersions: Bool
    package var withOwner: Bool
    /// MinIO's extension.
    package var withMetadata: Bool
    package var prefix: [UInt8]
    package var delimiter: [UInt8]
    package var marker: [UInt8]
    package var versionMarker: String?
    package var token: String?
    package var limit: Int

    package init(
        withVersions: Bool, withOwner: Bool = false, withMetadata: Bool = false,
        prefix: [UInt8] = [], delimiter: [UInt8] = [], marker: [UInt8] = [],
        versionMarker: String? = nil, token: String? = nil, limit: Int
    ) {
        (self.withVersions, self.withOwner) = (withVersions, withOwner)
        (self.withMetadata, self.prefix, self.delimiter) = (withMetadata, prefix, delimiter)
        (self.marker, self.versionMarker) = (marker, versionMarker)
        (self.token, self.limit) = (token, limit)
    }
}

package struct ListingEntry: Equatable {
    package let name: [UInt8]
    /// `nil`: a common prefix.
    package var version: ProtoListedVersion?
    /// Cloud Storage: when it ceased to be current.
    package var deleted: WallTime?

    package init(name: [UInt8], version: ProtoListedVersion? = nil, deleted: WallTime? = nil) {
        (self.name, self.version, self.deleted) = (name, version, deleted)
    }
}

/// The response to a ``ListingQuery``.
package struct ListingDocument {
    package var hasVersions: Bool
    /// In the order of the document.
    package var entries: [ListingEntry]
    package var isTruncated: Bool
    package var nextMarker: [UInt8]?
    package var nextVersionMarker: String?
    var nextToken: String?

    package init(
        hasVersions: Bool, entries: [ListingEntry] = [], isTruncated: Bool = false,
        nextMarker: [UInt8]? = nil
    ) {
        (self.hasVersions, self.entries) = (hasVersions, entries)
        (self.isTruncated, self.nextMarker) = (isTruncated, nextMarker)
    }
}

extension ListingDocument {
    package static func root(of body: [UInt8]) throws(SourceError) -> XMLElement {
        let bounds = XMLReader.Bounds(
            bytesMax: SourceLimits.listingBytes, elementsMax: SourceLimits.listingElements)
        guard let root = try? XMLReader.read(body, within: bounds) else { throw .notAListing }
        return root
    }

    /// An entry that cannot be read fails the page, since a missing one would count as deleted.
    package init(_ root: XMLElement) throws(SourceError) {
        guard ["ListVersionsResult", "ListBucketResult"].contains(root.name) else {
            throw .notAListing
        }
        guard let isTruncated = Bool(root.text(of: "IsTruncated") ?? "") else {
            throw .malformedListing("IsTruncated")
        }
        self.init(hasVersions: root.name == "ListVersionsResult", isTruncated: isTruncated)
        let isEncoded = root.text(of: "EncodingType") == "url"
        func name(_ text: String?) throws(SourceError) -> [UInt8] {
            guard let text = text?.utf8, !text.isEmpty,
                let name = isEncoded ? PercentCoding.decode(text, plusIsSpace: true) : Array(text)
            else { throw .malformedListing("Key") }
            return name
        }
        for child in root.children {
            switch child.name {
            case "Contents", "Version", "DeleteMarker":
                let key = try name(child.text(of: "Key"))
                let deleted = child.text(of: "DeletedTime").flatMap(ISODate.parseWithMilliseconds)
                entries.append(
                    ListingEntry(
                        name: key, version: try Self.version(child, key: key), deleted: deleted))
            case "CommonPrefixes":
                for prefix in child.children {
                    entries.append(ListingEntry(name: try name(prefix.text)))
                }
            case "NextKeyMarker" where !child.text.isEmpty: nextMarker = try name(child.text)
            case "NextVersionIdMarker" where !child.text.isEmpty: nextVersionMarker = child.text
            case "NextContinuationToken" where !child.text.isEmpty: nextToken = child.text
            default: break
            }
        }
    }

    private static func version(_ element: XMLElement, key: [UInt8]) throws(SourceError)
        -> ProtoListedVersion
    {
        guard let id = VersionID(listed: element.text(of: "VersionId")) else {
            throw .malformedListing("VersionId of up to \(VersionID.foreignBytesMax) characters")
        }
        guard let modified = element.text(of: "LastModified").flatMap(ISODate.parseWithMilliseconds)
        else { throw .malformedListing("LastModified") }
        var version = ProtoListedVersion()
        version.key = Data(key)
        version.version = Data(id.bytes)
        version.modifiedMs = modified.milliseconds
        version.isLatest = element.name == "Contents" || element.text(of: "IsLatest") == "true"
        version.isMarker = element.name == "DeleteMarker"
        if version.isMarker { return version }
        guard let size = Int(element.text(of: "Size") ?? ""), size >= 0 else {
            throw .malformedListing("Size")
        }
        version.size = UInt64(size)
        version.storageClass = StorageClass.stored(element.text(of: "StorageClass")) ?? ""
        version.etag = ETag.withoutQuotes(element.text(of: "ETag") ?? "")
        if let algorithm = element.text(of: "ChecksumAlgorithm").flatMap(
            ChecksumAlgorithm.init(rawValue:))
        {
            version.checksumAlgorithm = ObjectChecksum.Algorithm(algorithm).proto
            version.checksumIsComposite = element.text(of: "ChecksumType") == "COMPOSITE"
        }
        version.origin.fingerprint = MinIOMetadata.fingerprint(of: element)
        return version
    }
}

extension VersionID {
    /// Stores name the null version, or leave its id empty or out.
    package init?(listed text: String?) {
        self.init(anyText: text.flatMap { $0.isEmpty ? nil : $0 } ?? "null")
    }
}

extension SourceError {
    package static let notAListing = SourceError.refused(
        "the source's response is not an S3 listing: check that the URL is its S3 API, and not "
            + "a console, a website or one bucket's host")
    package static let historyChanged = SourceError.unavailable(
        "the versions of a key changed at the source while they were listed")
    package static let listingStuck = SourceError.refused(
        "the source's listing does not advance from one page to the next")

    package static func malformedListing(_ element: String) -> SourceError {
        .refused("the source's listing lacks a valid \(element)")
    }
}
