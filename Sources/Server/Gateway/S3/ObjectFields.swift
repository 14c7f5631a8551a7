import Core
import HTTPTypes
import ObjectStore
import Replication
import S3

/// Builds the response header fields that describe an object.
enum ObjectFields {
    /// - Parameter query: That of a GET or HEAD. Its `response-content-type` and similar parameters
    ///   replace the stored values.
    static func of(_ info: ObjectInfo, query: S3Query) -> HTTPFields {
        var fields = HTTPFields()
        fields.reserveCapacity(12)
        addValidators(info, to: &fields)
        fields.append(HTTPField(name: .acceptRanges, value: "bytes"))
        addStored(info, query, to: &fields)
        if info.head.hasReplication, let status = info.head.replication.header {
            fields.append(HTTPField(name: .replicationStatus, value: status))
        }
        for item in info.userMetadata {
            guard let name = HTTPField.Name("x-amz-meta-" + item.name) else { continue }
            let value = EncodedWords.encodeIfNeeded(item.value)
            fields.append(HTTPField(name: name, value: value))
            if item.name.utf8.starts(with: MinIOExtensions.metadataPrefix.utf8),
                let own = HTTPField.Name(item.name)
            {
                fields.append(HTTPField(name: own, value: value))
            }
        }
        return fields
    }

    /// A 304 repeats the fields of the 200 that caches depend on (RFC 9110 section 15.4.5).
    static func addNotModified(_ info: ObjectInfo, query: S3Query?, to fields: inout HTTPFields) {
        addValidators(info, to: &fields)
        var stored = HTTPFields()
        addStored(info, query, to: &stored)
        fields.append(contentsOf: stored.filter { $0.name == .cacheControl || $0.name == .expires })
    }

    private static func addValidators(_ info: ObjectInfo, to fields: inout HTTPFields) {
        fields.append(HTTPField(name: .eTag, value: ETag.quoted(info.etag)))
        fields.append(HTTPField(name: .lastModified, value: HTTPDate.format(info.modified)))
        addVersion(of: info, to: &fields)
    }

    /// Adds nothing in a bucket that has never been versioned.
    static func addVersion(of info: ObjectInfo, to fields: inout HTTPFields) {
        guard let version = info.version else { return }
        fields.append(HTTPField(name: .versionID, value: version.description))
    }

    /// As in S3, the response to a write does not name the null version.
    static func addVersion(written info: ObjectInfo, to fields: inout HTTPFields) {
        if info.version != .null { addVersion(of: info, to: &fields) }
    }

    static func add(
        _ checksum: ObjectChecksum?, partCount: Int, to fields: inout HTTPFields,
        withType: Bool = true
    ) {
        guard let value = checksum?.s3Value(partCount: partCount) else { return }
        fields.append(HTTPField(name: name(of: value.algorithm), value: value.text))
        if withType { fields.append(HTTPField(name: .checksumType, value: value.typeName)) }
    }

    private static func name(of algorithm: ChecksumAlgorithm) -> HTTPField.Name {
        switch algorithm {
        case .crc32: .checksumCRC32
        case .crc32c: .checksumCRC32C
        case .crc64nvme: .checksumCRC64NVME
        case .sha1: .checksumSHA1
        case .sha256: .checksumSHA256
        case .sha512: .checksumSHA512
        case .md5: .checksumMD5
        case .xxhash64: .checksumXXHASH64
        case .xxhash3: .checksumXXHASH3
        case .xxhash128: .checksumXXHASH128
        }
    }

    private static let overrides: [(parameter: String, name: HTTPField.Name)] = [
        ("response-content-type", .contentType), ("response-cache-control", .cacheControl),
        ("response-content-disposition", .contentDisposition),
        ("response-content-encoding", .contentEncoding),
        ("response-content-language", .contentLanguage), ("response-expires", .expires),
    ]

    static func isOverridden(by query: S3Query) -> Bool {
        overrides.contains { query.has($0.parameter) }
    }

    private static func addStored(
        _ info: ObjectInfo, _ query: S3Query?, to fields: inout HTTPFields
    ) {
        var hasType = false
        for item in info.headers {
            guard let name = HTTPField.Name.stored(item.name) else { continue }
            if name == .contentType { hasType = true }
            fields.append(HTTPField(name: name, value: item.value))
        }
        if !hasType {
            fields.append(HTTPField(name: .contentType, value: "binary/octet-stream"))
        }
        guard let query, !query.isEmpty else { return }
        for (parameter, name) in overrides {
            if let value = query[parameter] { fields[name] = value }
        }
    }
}
