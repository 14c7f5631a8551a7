import Core
import Messages
import NIOCore
import S3

// The request and result types of `ObjectService`'s object operations. The gateway builds them from
// parsed S3 requests.

/// PutObject.
package struct PutRequest: Sendable {
    package var address: ObjectAddress
    /// The exact length of the body; `nil` if it is unknown until the body ends.
    package var length: Int?
    /// Without a `length`, an upper bound that the source enforces. A small bound lowers the memory
    /// reserved.
    package var lengthMax: Int?
    package var attributes = ObjectAttributes()
    /// The owner and grants; `nil` if only the bucket's owner has access.
    package var access: ProtoObjectAccess?
    package var tags: [ProtoTag] = []
    package var protection = ObjectProtection()
    package var conditions = WriteConditions()
    /// Content-MD5, 16 bytes; compared with the bytes received.
    package var contentMD5: [UInt8]?
    /// The checksum to compute, store and return. It is verified against `declaredChecksum` or the
    /// source's trailer, if either has a value.
    package var checksum: ObjectChecksum.Algorithm?
    /// From an `x-amz-checksum-…` header.
    package var declaredChecksum: ObjectChecksum?
    /// SSE-C.
    package var customerKey: CustomerKey?
    /// SSE-KMS of the new object, in place of ``customerKey``.
    package var kms: KMSOptions?
    package var kmsKeys: (any KMSKeySource)?

    package init(_ address: ObjectAddress, length: Int?) {
        self.address = address
        self.length = length
    }
}

/// GetObject. At most one of `range` and `partNumber`.
package struct GetRequest: Sendable {
    package var address: ObjectAddress
    package var range: ByteRange?
    package var partNumber: Int?
    package var conditions = ReadConditions()
    /// Whether to read ``ObjectInfo/tags``, for the caller or for `authorize`.
    package var withTags = false
    package var authorize: ObjectAuthorizer?
    package var customerKey: CustomerKey?
    package var kmsKeys: (any KMSKeySource)?
    package init(_ address: ObjectAddress) { self.address = address }
}

package struct GetResult: Sendable {
    package let info: ObjectInfo
    /// The bytes of the object that the body holds: all, unless a range or a part was requested.
    package let range: Range<Int>
    /// A range or part was requested and found. The status is 206, unless it is empty.
    package let isPartial: Bool
    /// The checksum of the requested part, if it has one.
    package var partChecksum: ObjectChecksum?
    /// The first bytes are verified already.
    package let body: ObjectBody
}

package struct HeadRequest: Sendable {
    package var address: ObjectAddress
    package var range: ByteRange?
    package var partNumber: Int?
    package var conditions = ReadConditions()
    /// Whether to read ``ObjectInfo/tags``, for the caller or for `authorize`.
    package var withTags = false
    package var authorize: ObjectAuthorizer?
    package var customerKey: CustomerKey?
    /// Needed only for the checksum of an SSE-KMS object.
    package var kmsKeys: (any KMSKeySource)?
    package init(_ address: ObjectAddress) { self.address = address }
}

package struct HeadResult: Sendable {
    package let info: ObjectInfo
    package let range: Range<Int>
    package let isPartial: Bool
    /// The checksum of the requested part, if it has one.
    package var partChecksum: ObjectChecksum?
}

/// GetObjectAttributes.
package struct AttributesResult: Sendable {
    package let info: ObjectInfo
    /// One page; empty unless the object was uploaded in parts.
    package var parts: [PartInfo] = []
    package var isTruncated = false
}

/// CopyObject, within this store: the bytes stream through this process, unless an object is copied
/// to itself in a bucket that was never versioned.
package struct CopyRequest: Sendable {
    package var source: ObjectAddress
    package var destination: ObjectAddress
    package var sourceConditions = ReadConditions()
    /// Decides whether the source version may be read. It sees that version's tags.
    package var authorizeSource: ObjectAuthorizer?
    package var conditions = WriteConditions()
    /// The new metadata for the directive REPLACE; `nil` for the directive COPY.
    package var replacement: ObjectAttributes?
    /// As for ``PutRequest``. Like the website redirect, it is never taken from the source.
    package var access: ProtoObjectAccess?
    package var websiteRedirect: String?
    /// `nil`: `STANDARD`, whatever the source has.
    package var storageClass: String?
    /// `nil`: the source's.
    package var tags: [ProtoTag]?
    /// Never taken from the source.
    package var protection = ObjectProtection()
    /// `nil`: the source's algorithm, or else CRC64NVME.
    package var checksum: ObjectChecksum.Algorithm?
    /// The request specifies a storage class or an encryption, which makes a copy onto itself
    /// legal.
    package var setsStorage = false
    /// Called repeatedly as the bytes are read. Throwing aborts the copy.
    package var checkAccess: @Sendable () async throws -> Void = {}
    /// The SSE-C key for the copy; never taken from the source.
    package var customerKey: CustomerKey?
    package var sourceKey: CustomerKey?
    /// SSE-KMS of the new object, in place of ``customerKey``.
    package var kms: KMSOptions?
    package var kmsKeys: (any KMSKeySource)?
    package init(from source: ObjectAddress, to destination: ObjectAddress) {
        self.source = source
        self.destination = destination
    }
}

/// ListObjects and ListObjectsV2.
package struct ListRequest: Sendable {
    package let reference: BucketReference
    package var prefix: [UInt8] = []
    package var delimiter: [UInt8] = []
    /// Where the page begins.
    package var start: ListStart = .beginning
    /// `max-keys`, clamped to 0...1,000.
    package var limit = 1000
    /// Whether to fill in ``ListedObject/owner``, which requires decoding every object's head.
    package var withOwners = false
    package init(bucket: some BucketReferring) { reference = bucket.bucketReference }

    /// The bucket's name.
    package var bucket: String { reference.name }
}

package enum ListStart: Hashable, Sendable {
    case beginning
    /// v1 `marker`, v2 `start-after`: exclusive.
    case after([UInt8])
    /// v2 `continuation-token`: the ``ListPage/continuationToken`` of an earlier page.
    case continuing(token: String)
}

package struct ListedObject: Hashable, Sendable {
    package let key: ObjectKey
    package let size: Int
    package let etag: String
    package let modified: WallTime
    package let checksumAlgorithm: ObjectChecksum.Algorithm?
    package let isChecksumComposite: Bool
    /// `nil` for the bucket's owner, or if owners were not requested.
    package var owner: String?
    /// `nil`: `STANDARD`.
    package var storageClass: String?
}

package struct ListPage: Sendable {
    /// In byte order.
    package let objects: [ListedObject]
    package let commonPrefixes: [[UInt8]]
    package let isTruncated: Bool
    /// v1 NextMarker: the last key or common prefix of this page; empty unless truncated.
    package let nextMarker: [UInt8]
    /// v2 NextContinuationToken: URL-safe text; `nil` unless truncated.
    package let continuationToken: String?
}
