import Access
import Core
import Foundation
import Messages
import ObjectStore
import S3

/// The bytes that a response carries, and the size of the whole object.
struct ContentExtent {
    let range: Range<Int>
    let size: Int

    init(_ headers: S3Headers) throws(SourceError) {
        guard let text = headers["content-range"] else {
            guard let length = Int(headers["content-length"] ?? ""), length >= 0 else {
                throw .malformedObject("Content-Length")
            }
            (range, size) = (0..<length, length)
            return
        }
        let numbers = text.split { " -/".contains($0) }.compactMap { Int($0) }
        guard numbers.count == 3, numbers[0] <= numbers[1], numbers[1] < numbers[2] else {
            throw .malformedObject("Content-Range")
        }
        (range, size) = (numbers[0]..<numbers[1] + 1, numbers[2])
    }
}

extension SourceObject {
    private static let metadataPrefix = "x-amz-meta-"
    /// MinIO stores such headers too. Their copies are user metadata under the whole name.
    package static let minIOMetadataPrefix = MinIOExtensions.metadataPrefix

    package init(minIOHeaders headers: S3Headers) throws(SourceError) {
        try self.init(headers, from: .minIO)
    }

    /// From the response to a GET or HEAD. Headers, metadata and tags are sorted by name.
    init(_ headers: S3Headers, from product: SourceProduct?) throws(SourceError) {
        // MinIO's releases before April 2018 have none for a file that they did not write.
        let absentETag = product == .minIO ? String(repeating: "0", count: 32) + "-1" : nil
        guard let etag = headers["etag"] ?? absentETag,
            let modified = headers["last-modified"].flatMap(HTTPDate.parse)
        else { throw .unavailable("the source's response lacks an ETag or Last-Modified") }
        guard let version = VersionID(listed: headers["x-amz-version-id"]) else {
            throw .malformedObject("version id")
        }
        let extent = try ContentExtent(headers)
        self.init(head: ProtoObjectHead())
        head.version = Data(version.bytes)
        head.size = UInt64(extent.size)
        head.etag = ETag.withoutQuotes(etag)
        head.modifiedMs = modified.milliseconds
        readETag(headers, from: product)
        readAttributes(headers)
        storageClass = headers[StorageClass.headerName]
        head.headers.storageClass = StorageClass.stored(storageClass)
        // A range may come with the checksum of a part.
        if !headers.has("content-range") { readChecksum(headers) }
        try readLock(headers)
        head.tagCount = headers["x-amz-tagging-count"].flatMap { UInt32($0) } ?? 0
        if head.tagCount == 0 {
            // Other stores leave out the count if the key may not read tags.
            if product != nil || headers["x-amz-tagging-count"] == "0" { tags = [] }
        } else if let sent = try? TagSet.parse(headers), sent.count == head.tagCount {
            tags = sent.stored
        }
    }

    /// Whether they can be stored is checked later.
    static func tags(document: [UInt8]) throws(SourceError) -> [ProtoTag] {
        guard let root = try? XMLReader.read(document), root.name == "Tagging" else {
            throw .malformedObject("tag set")
        }
        let tags = (root.child("TagSet")?.children ?? []).map {
            TagSet.Tag(key: $0.text(of: "Key") ?? "", value: $0.text(of: "Value") ?? "")
        }
        return TagSet(stored: tags).stored
    }

    private mutating func readETag(_ headers: S3Headers, from product: SourceProduct?) {
        let fields = head.etag.split(separator: "-", omittingEmptySubsequences: false)
        if fields.count == 2, let count = UInt32(fields[1]), count <= Limits.partCountMax {
            head.partCount = count
        }
        let encryption = headers["x-amz-server-side-encryption"]
        if encryption?.hasPrefix("aws:kms") == true {
            kmsKey = headers[KMSOptions.keyIDHeader] ?? ""
        }
        // Depending on its release, MinIO derives this one from the parts' encrypted ETags.
        // Its random ones, which releases of 2019 and 2020 wrote by default, end in `-1`.
        let isOpaque =
            product == .minIO && (encryption != nil && head.partCount > 0 || head.partCount == 1)
        isETagDigest =
            Hex.decode(fields[0])?.count == 16 && (fields.count == 1 || head.partCount > 0)
            && kmsKey == nil && !isOpaque
    }

    private mutating func readAttributes(_ headers: S3Headers) {
        let kept: [(String, String)] = headers.compactMap { name, value in
            if name.hasPrefix(Self.minIOMetadataPrefix), !headers.has(Self.metadataPrefix + name) {
                return (Self.metadataPrefix + name, value)
            }
            return name.hasPrefix(Self.metadataPrefix)
                || ObjectAttributes.headerNames.contains(name)
                ? (name, value) : nil
        }
        let joined = Dictionary(kept) { $0 + "," + $1 }
        for (name, value) in joined.sorted(by: { $0.key < $1.key }) {
            var pair = ProtoNameValue()
            (pair.name, pair.value) = (name, value)
            if name.hasPrefix(Self.metadataPrefix) {
                pair.name.removeFirst(Self.metadataPrefix.count)
                head.userMetadata.append(pair)
            } else {
                head.headers.append(pair)
            }
        }
    }

    private mutating func readChecksum(_ headers: S3Headers) {
        for field in headers where field.name.hasPrefix("x-amz-checksum-") {
            guard let named = ChecksumAlgorithm(headerName: field.name),
                let value = ChecksumValue(algorithm: named, text: field.value)
            else { continue }
            // MinIO's CopyObject joins the parts, but keeps the checksum that described them.
            if value.isComposite, head.partCount == 0 { continue }
            // Garage sends neither the type nor the part count, so S3's default applies.
            let isComposite =
                headers["x-amz-checksum-type"].map { $0 == "COMPOSITE" } ?? (named != .crc64nvme)
            head.checksum = ObjectChecksum(value).proto
            head.checksum.isComposite = value.isComposite || isComposite && head.partCount > 0
            return
        }
    }

    private mutating func readLock(_ headers: S3Headers) throws(SourceError) {
        try head.setRetention(
            mode: headers["x-amz-object-lock-mode"],
            until: headers["x-amz-object-lock-retain-until-date"])
        switch headers["x-amz-object-lock-legal-hold"]?.uppercased() {
        case nil, "": break
        case "ON": head.legalHold = .on
        case "OFF": head.legalHold = .off
        default: throw .malformedObject("legal hold")
        }
    }
}

extension ProtoObjectHead {
    mutating func setRetention(mode: String?, until: String?) throws(SourceError) {
        guard let mode, !mode.isEmpty else { return }
        guard let mode = RetentionMode(rawValue: mode.uppercased()),
            let until = until.flatMap(ISODate.parseWithMilliseconds)
        else { throw .malformedObject("retention") }
        retention = Retention(mode: mode, until: until).stored
    }
}

extension SourceError {
    static func malformedObject(_ field: String) -> SourceError {
        .unreadable("the source sent no valid \(field) for it")
    }
}
