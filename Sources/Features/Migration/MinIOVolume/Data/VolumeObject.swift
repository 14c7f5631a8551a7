import Access
import Core
import Foundation
import Messages
import Migration
import ObjectStore
import S3

/// A version as clients see it, after decryption and decompression. Pure.
struct VolumeObject {
    private static let checksumFlags: [Int: ChecksumAlgorithm] = [
        0x2: .sha256, 0x4: .sha1, 0x8: .crc32, 0x10: .crc32c, 0x100: .crc64nvme,
    ]
    private static let multipartFlag = 0x40
    private static let fullObjectFlag = 0x200
    private static let replicaHeader = "x-amz-replication-status"
    /// The start of 2022, when releases from before 2021-02-24 had gone out of use.
    private static let plainETagsSince = WallTime(milliseconds: 1_640_995_200_000)

    let version: StoredVersion
    let layout: StoredVersion.Layout
    private(set) var parts: [SourcePart] = []
    private(set) var etag: String
    /// Why it cannot be read. Its size and ETag are then as accurate as the metadata allows.
    private(set) var fault: VolumeFault?
    private var objectKey: [UInt8]?

    var size: Int { parts.reduce(0) { $0 + $1.size } }
    private var compression: String? { version[internal: "compression"]?.text }

    /// - Returns: `nil` for a delete marker.
    init?(_ version: StoredVersion, bucket: String, key: [UInt8], staticKey: StaticKey) throws {
        guard let layout = version.layout else { return nil }
        (self.version, self.layout, fault) = (version, layout, version.fault)
        etag = (version.metadata["etag"] ?? version.metadata["md5sum"])?.text ?? ""
        let isEncrypted = version.isEncrypted
        readSizes(isEncrypted: isEncrypted)
        if let compression, !CompressedPart.schemes.contains(compression) {
            fault = VolumeFault("it has the unknown compression \(compression.printable)")
        }
        if version[internal: "transition-status"]?.text == "complete",
            version.metadata["x-amz-restore"]?.text.contains("expiry-date") != true
        {
            let tier = version[internal: "transition-tier"]?.text ?? ""
            fault = VolumeFault("MinIO has moved its data to the tier \(tier.printable)")
        }
        guard isEncrypted else { return }
        let encryptedETag = etag.utf8.count > 32 ? Hex.decode(etag) : nil
        if encryptedETag != nil { etag = String(etag.suffix(32)) }
        do {
            objectKey = try staticKey.objectKey(of: version, bucket: bucket, key: key)
            if let encryptedETag, !version.isKMS {
                etag = Hex.encode(try decrypted(encryptedETag, purpose: "SSE-etag"))
            }
        } catch let error as VolumeFault {
            fault = error
        }
    }

    private mutating func readSizes(isEncrypted: Bool) {
        var sizes = layout.parts.map(\.storedSize)
        if compression != nil {
            let total = version[internal: "actual-size"].flatMap { Int($0.text) }
                .flatMap { VolumeLimits.sizes.contains($0) ? $0 : nil }
            sizes = layout.parts.map(\.actualSize)
            if let total, sizes.count == 1 { sizes = [total] }
            if sizes.contains(where: { $0 < 0 }) || total != nil && total != sizes.reduce(0, +) {
                fault = VolumeFault("its size before compression is unknown")
            }
        } else if isEncrypted {
            sizes = sizes.map(EncryptedPart.plainSize)
        }
        parts = zip(layout.parts, sizes).map { SourcePart(number: $0.number, size: max(0, $1)) }
    }

    private func decrypted(_ bytes: [UInt8], purpose: String) throws -> [UInt8] {
        guard let objectKey else { return bytes }
        return try EncryptedPart.decrypt(bytes, key: HMACSHA256.of(purpose.utf8, key: objectKey))
    }

    /// The content of the part at `index`, given its stored bytes.
    func content(ofPart index: Int, stored: any ByteRanges) throws -> any ByteRanges {
        var bytes = stored
        if var key = objectKey {
            if version[internal: "encrypted-multipart"] != nil {
                let number = UInt32(parts[index].number).littleEndian
                key = HMACSHA256.of(withUnsafeBytes(of: number, Array.init), key: key)
            }
            bytes = EncryptedPart(stored, key: key)
        }
        guard compression != nil else { return bytes }
        let table = version.partIndexes.count == parts.count ? version.partIndexes[index] : []
        return CompressedPart(
            bytes, count: parts[index].size,
            index: try decrypted(table, purpose: "compression-index"))
    }

    /// Goes through the headers that MinIO would send, to agree with a migration over the network.
    func described(checksETag: Bool) throws -> SourceObject {
        var headers = S3Headers([
            ("etag", etag), ("last-modified", HTTPDate.format(version.time)),
            ("content-length", "\(size)"), ("x-amz-version-id", version.id.description),
        ])
        for (name, bytes) in version.metadata where Self.isHeader(name, isEmpty: bytes.isEmpty) {
            // A form upload can store line breaks.
            let line = bytes.map { $0 == 0x0A || $0 == 0x0D ? 0x20 : $0 }
            // Browsers and Python send headers in Latin-1.
            let value =
                String(validating: line, as: UTF8.self)
                ?? String(String.UnicodeScalarView(line.map(Unicode.Scalar.init)))
            let date = name == "expires" ? ISODate.parse(value) : nil
            headers.append(name, date.map(HTTPDate.format) ?? value)
        }
        if objectKey != nil {
            headers.append("x-amz-server-side-encryption", version.isKMS ? "aws:kms" : "AES256")
            headers.append(KMSOptions.keyIDHeader, version[encryption: "s3-kms-key-id"]?.text ?? "")
        }
        try addChecksum(to: &headers)
        var object = try SourceObject(minIOHeaders: headers)
        // The bitrot hashes cover each shard, but only the ETag shows that they are in order.
        if !checksETag || !hasDigestETag { object.isETagDigest = false }
        let tags = try tags()
        (object.tags, object.head.tagCount) = (tags, UInt32(tags.count))
        return object
    }

    /// A replica keeps its source's ETag. Encrypted data is authenticated instead. A file may have
    /// been replaced without its `fs.json`.
    ///
    /// Compressed data has checksums, and its ETag can be that of the stored bytes: in early
    /// releases, and in parts that MinIO has moved to another pool.
    private var hasDigestETag: Bool {
        let status = version[internal: "replica-status"] ?? version.metadata[Self.replicaHeader]
        let mayCoverStoredBytes =
            compression != nil && (etag.contains("-") || version.time < Self.plainETagsSince)
        return status?.text != "REPLICA" && objectKey == nil && !mayCoverStoredBytes
            && version.shard.directory != "legacy" && version.fileStamp == nil
    }

    private static func isHeader(_ name: String, isEmpty: Bool) -> Bool {
        // MinIO withholds these, which reveal the plaintext of client-side encryption.
        if name.hasPrefix("x-amz-meta-x-amz-unencrypted-content-") { return false }
        if name.hasPrefix("x-amz-meta-") || name.hasPrefix(SourceObject.minIOMetadataPrefix) {
            return true
        }
        return !isEmpty
            && (name.hasPrefix("x-amz-object-lock-") || name == StorageClass.headerName
                || ObjectAttributes.headerNames.contains(name))
    }

    private func tags() throws -> [ProtoTag] {
        guard let query = try? S3Query(version.metadata[TagSet.headerName]?.text ?? "") else {
            throw VolumeFault.invalid("tags")
        }
        return TagSet(stored: query.parameters.map { .init(key: $0.name, value: $0.value) }).stored
    }

    /// It is stored as flags, the value, and for a multipart upload the number of parts.
    private func addChecksum(to headers: inout S3Headers) throws {
        // A copy that changes the encryption can keep the checksum under the earlier key. MinIO
        // then serves the object without one.
        guard let stored = version[internal: "crc"],
            let bytes = try? decrypted(stored, purpose: "object-checksum")
        else { return }
        var cursor = ByteCursor(bytes[...])
        guard let flags = try? cursor.varint(),
            let algorithm = Self.checksumFlags[flags & Self.checksumFlags.keys.reduce(0, |)]
        else { return }
        var value = Base64.encode(Array(try cursor.take(algorithm.byteCount)))
        let isComposite =
            flags & (Self.multipartFlag | Self.fullObjectFlag) == Self.multipartFlag
            && algorithm != .crc64nvme
        if isComposite { value += "-\(try cursor.varint())" }
        headers.append(algorithm.headerName, value)
        headers.append("x-amz-checksum-type", isComposite ? "COMPOSITE" : "FULL_OBJECT")
    }
}
