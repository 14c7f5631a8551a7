import Core
import Foundation
import Messages

/// The key of an object: UTF-8 bytes, compared, ordered and hashed as bytes. It is not a `String`,
/// which would treat different but canonically equivalent Unicode names as equal.
package struct ObjectKey: Hashable, Sendable, Comparable, CustomStringConvertible {
    package let bytes: [UInt8]

    /// - Throws: ``ObjectStoreError/keyTooLong(bytes:)`` or ``ObjectStoreError/invalidKey`` unless
    ///   `bytes` are 1...1,024 bytes of valid UTF-8.
    package init(_ bytes: some Sequence<UInt8>) throws(ObjectStoreError) {
        let bytes = Array(bytes)
        guard bytes.count <= Limits.objectKeyBytesMax else {
            throw .keyTooLong(bytes: bytes.count)
        }
        guard !bytes.isEmpty, String(validating: bytes, as: UTF8.self) != nil else {
            throw .invalidKey
        }
        self.bytes = bytes
    }

    package init(_ text: String) throws(ObjectStoreError) { try self.init(text.utf8) }

    /// For a key from the catalogue, which was validated when it was written.
    package init(stored data: Data) { bytes = Array(data) }

    package var data: Data { Data(bytes) }

    package var description: String { String(decoding: bytes, as: UTF8.self) }

    package static func < (left: Self, right: Self) -> Bool {
        left.bytes.lexicographicallyPrecedes(right.bytes)
    }
}

/// Identifies an object, and optionally one of its versions.
package struct ObjectAddress: Hashable, Sendable {
    package let reference: BucketReference
    package let key: ObjectKey
    /// `nil` means the current version. Writes of new objects ignore it.
    package let version: VersionID?
    package init(bucket: some BucketReferring, key: ObjectKey, version: VersionID? = nil) {
        reference = bucket.bucketReference
        self.key = key
        self.version = version
    }

    /// The bucket's name.
    package var bucket: String { reference.name }
}

/// A bucket's record in the catalogue's system range.
package struct BucketInfo: Hashable, Sendable {
    package let id: BucketID
    package let name: String
    package let created: WallTime
    /// The owner in its stored form; see ``user``.
    package let owner: String
    /// The revision at which its policy or other documents last changed, or at which it was
    /// created.
    package let documentsRevision: UInt64
    /// Whether the bucket is being, or has been, migrated from another S3 store.
    package var migration = ProtoBucketMigration.none
    /// Whether bucket replication has stored versions whose ids have another store's format.
    var hasForeignReplicas = false
    package init(
        id: BucketID, name: String, created: WallTime, owner: String, documentsRevision: UInt64 = 0
    ) {
        self.documentsRevision = documentsRevision
        self.id = id
        self.name = name
        self.created = created
        self.owner = owner
    }

    package init(_ proto: ProtoBucket) {
        self.init(
            id: BucketID(rawValue: proto.id), name: proto.name,
            created: WallTime(milliseconds: proto.createdMs), owner: proto.owner,
            documentsRevision: proto.documentsRevision)
        migration = proto.migration
        hasForeignReplicas = proto.allowsForeignVersions
    }

    /// Whether it can have versions that were first written to another kind of store.
    package var allowsForeignVersions: Bool { migration != .none || hasForeignReplicas }

    /// The user who owns it.
    package var user: String { UserName.user(ofOwner: owner) }
}

/// An object's or part's checksum, as in S3's `x-amz-checksum-…` headers.
package struct ObjectChecksum: Hashable, Sendable {
    package enum Algorithm: String, Hashable, Sendable, CaseIterable {
        case crc32, crc32c, crc64nvme, sha1, sha256, sha512, md5, xxhash64, xxhash3, xxhash128

        package var byteCount: Int { s3Algorithm.byteCount }
    }

    package let algorithm: Algorithm
    /// Raw, big-endian; ``Algorithm/byteCount`` bytes.
    package let value: [UInt8]
    /// Whether it is a checksum of the parts' checksums, not of the whole content.
    package let isComposite: Bool

    package init(algorithm: Algorithm, value: [UInt8], isComposite: Bool = false) {
        self.algorithm = algorithm
        self.value = value
        self.isComposite = isComposite
    }
}

/// An object's metadata: a typed view of its *head*, the record that the catalogue stores for a
/// version beside its body.
package struct ObjectInfo: Hashable, Sendable {
    package internal(set) var head: ProtoObjectHead
    /// `nil` in a bucket that was never versioned, where responses have no version id.
    package var version: VersionID?
    /// `nil` unless they were read or have just been written.
    package var tags: [ProtoTag]?
    package var isCurrent = true
    /// In the result of a copy, the ``version`` of the source.
    package var sourceVersion: VersionID?
    package init(_ head: ProtoObjectHead) { self.head = head }

    package var size: Int { Int(head.size) }
    /// Without quotes.
    package var etag: String { head.etag }
    package var modified: WallTime { WallTime(milliseconds: head.modifiedMs) }
    /// Content-Type, Cache-Control, …; lower-case names, as the writer gave them.
    package var headers: [ProtoNameValue] { head.headers }
    /// x-amz-meta-…, without that prefix.
    package var userMetadata: [ProtoNameValue] { head.userMetadata }
    /// 0 unless uploaded in parts.
    package var partCount: Int { Int(head.partCount) }
    package var checksum: ObjectChecksum? { ObjectChecksum(head.checksum) }
    /// Whether it uses SSE-C. Its ``checksum`` is then valid only if the request had the key.
    package var hasCustomerKey: Bool { head.hasCustomerKey && !head.customerKey.hasKms }
    /// Set if it uses SSE-KMS. Its ``checksum`` is then valid only if the request had the key.
    package var kms: KMSInfo? { KMSInfo(head) }
    /// The owner and grants; `nil` if only the bucket's owner has access.
    package var access: ProtoObjectAccess? { head.hasAccess ? head.access : nil }
    package var tagCount: Int { Int(head.tagCount) }
    /// The retention, even if it has expired.
    package var retention: ProtoRetention? { head.retention.mode == .none ? nil : head.retention }
    /// `nil`: never set.
    package var legalHold: Bool? { head.legalHold == .none ? nil : head.legalHold == .on }

    /// The checksum of one of its parts, in the object's algorithm.
    package func checksum(of part: PartInfo) -> ObjectChecksum? {
        guard let algorithm = checksum?.algorithm else { return nil }
        return part.checksum?.algorithm == algorithm ? part.checksum : part.defaultChecksum
    }
}

/// The headers and user metadata of an object that is being written.
package struct ObjectAttributes: Hashable, Sendable {
    /// The names that ``headers`` can have.
    package static let headerNames: Set = [
        "cache-control", "content-disposition", "content-encoding", "content-language",
        "content-type", "expires", websiteRedirectName, [ProtoNameValue].storageClassName,
    ]

    /// Content-Type, Cache-Control, Content-Disposition, Content-Encoding, Content-Language,
    /// Expires, the website redirect, the storage class; lower-case names.
    package var headers: [ProtoNameValue]
    /// x-amz-meta-…, without that prefix, lower case. The gateway has checked the 2 KiB limit.
    package var userMetadata: [ProtoNameValue]

    package init(headers: [ProtoNameValue] = [], userMetadata: [ProtoNameValue] = []) {
        self.headers = headers
        self.userMetadata = userMetadata
    }
}

extension ObjectChecksum.Algorithm {
    /// - Returns: `nil` for no algorithm, and for an unknown one that a newer release wrote.
    package init?(_ proto: ProtoChecksumAlgorithm) {
        switch proto {
        case .crc32: self = .crc32
        case .crc32C: self = .crc32c
        case .crc64Nvme: self = .crc64nvme
        case .sha1: self = .sha1
        case .sha256: self = .sha256
        case .sha512: self = .sha512
        case .md5: self = .md5
        case .xxhash64: self = .xxhash64
        case .xxhash3: self = .xxhash3
        case .xxhash128: self = .xxhash128
        case .none, .UNRECOGNIZED: return nil
        }
    }

    package var proto: ProtoChecksumAlgorithm {
        switch self {
        case .crc32: .crc32
        case .crc32c: .crc32C
        case .crc64nvme: .crc64Nvme
        case .sha1: .sha1
        case .sha256: .sha256
        case .sha512: .sha512
        case .md5: .md5
        case .xxhash64: .xxhash64
        case .xxhash3: .xxhash3
        case .xxhash128: .xxhash128
        }
    }
}

extension ObjectChecksum {
    /// - Returns: `nil` if no checksum is stored.
    package init?(_ proto: ProtoObjectChecksum) {
        guard let algorithm = Algorithm(proto.algorithm), !proto.value.isEmpty else { return nil }
        self.init(
            algorithm: algorithm, value: Array(proto.value), isComposite: proto.isComposite)
    }

    package var proto: ProtoObjectChecksum {
        var proto = ProtoObjectChecksum()
        proto.algorithm = algorithm.proto
        proto.value = Data(value)
        proto.isComposite = isComposite
        return proto
    }
}
