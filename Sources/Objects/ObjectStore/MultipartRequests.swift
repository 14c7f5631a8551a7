import Core
import Messages
import S3

// The request and result types of `ObjectService`'s multipart operations.

package struct UploadAddress: Hashable, Sendable {
    package let object: ObjectAddress
    package let upload: UploadID
    package init(_ object: ObjectAddress, upload: UploadID) {
        self.object = object
        self.upload = upload
    }
}

/// How a multipart object's checksum is derived from its parts' (`x-amz-checksum-type`).
package enum ChecksumType: Hashable, Sendable {
    /// Checksum of the parts' checksums: CRC32, CRC32C, SHA1, SHA256.
    case composite
    /// The checksum of the whole content, as if it had no parts: CRC32, CRC32C, CRC64NVME.
    case fullObject
}

package struct CreateUploadRequest: Sendable {
    package var address: ObjectAddress
    package var attributes = ObjectAttributes()
    package var checksum: ObjectChecksum.Algorithm?
    /// `nil`: S3's default for the algorithm (CRC64NVME: full object, else composite).
    package var checksumType: ChecksumType?
    /// The access key that creates the upload. Salvage and replication store their own labels here.
    package var owner: String
    /// The user of that key; empty for the built-in user.
    package var initiator = ""
    /// The request's headers that access policies also evaluate for the parts and the completion.
    package var policyHeaders: [ProtoNameValue] = []
    /// The owner and grants; `nil` if only the bucket's owner has access.
    package var access: ProtoObjectAccess?
    package var tags: [ProtoTag] = []
    package var protection = ObjectProtection()
    package var customerKey: CustomerKey?
    /// SSE-KMS of the new object, in place of ``customerKey``.
    package var kms: KMSOptions?
    package var kmsKeys: (any KMSKeySource)?
    package init(_ address: ObjectAddress, owner: String) {
        self.address = address
        self.owner = owner
    }
}

package struct CreateUploadResult: Sendable {
    package let upload: UploadID
    package let initiated: WallTime
    package let checksum: ObjectChecksum.Algorithm?
    package let checksumType: ChecksumType?
    package let kms: KMSInfo?
}

package struct PutPartRequest: Sendable {
    package var address: UploadAddress
    /// 1...10,000; anything else is refused.
    package var number: Int
    package var length: Int?
    package var contentMD5: [UInt8]?
    /// The checksum to compute and store. It must match the upload's algorithm, which is used if
    /// this is `nil`.
    package var checksum: ObjectChecksum.Algorithm?
    package var declaredChecksum: ObjectChecksum?
    package var customerKey: CustomerKey?
    package var kmsKeys: (any KMSKeySource)?
    package init(_ address: UploadAddress, number: Int, length: Int?) {
        self.address = address
        self.number = number
        self.length = length
    }
}

package struct CopyPartRequest: Sendable {
    package var address: UploadAddress
    package var number: Int
    package var source: ObjectAddress
    /// x-amz-copy-source-range: both inclusive, must lie within the source.
    package var sourceRange: ClosedRange<Int>?
    package var sourceConditions = ReadConditions()
    package var authorizeSource: ObjectAuthorizer?
    /// Called repeatedly as the bytes are read. Throwing aborts the copy.
    package var checkAccess: @Sendable () async throws -> Void = {}
    package var customerKey: CustomerKey?
    package var sourceKey: CustomerKey?
    package var kmsKeys: (any KMSKeySource)?
    package init(_ address: UploadAddress, number: Int, source: ObjectAddress) {
        self.address = address
        self.number = number
        self.source = source
    }
}

package struct PartInfo: Hashable, Sendable {
    package let number: Int
    package let size: Int
    /// Without quotes.
    package let etag: String
    package let modified: WallTime
    package let checksum: ObjectChecksum?
    /// The CRC64NVME, if the upload has no algorithm. The object's checksum is combined from these.
    package var defaultChecksum: ObjectChecksum?
    /// In the result of a copy, the ``ObjectInfo/version`` of the source.
    package var sourceVersion: VersionID?
    /// In the result of a write, the SSE-KMS parameters of the upload.
    package var kms: KMSInfo?
}

package struct CompleteUploadRequest: Sendable {
    package struct Part: Hashable, Sendable {
        package var number: Int
        /// Without quotes.
        package var etag: String
        package var checksum: ObjectChecksum?
        package init(number: Int, etag: String, checksum: ObjectChecksum? = nil) {
            self.number = number
            self.etag = etag
            self.checksum = checksum
        }
    }
    package var address: UploadAddress
    /// As the client listed them, 1...10,000 of them.
    package var parts: [Part]
    package var conditions = WriteConditions()
    /// The whole object's checksum, from an `x-amz-checksum-…` header.
    package var declaredChecksum: ObjectChecksum?
    /// From the `x-amz-checksum-type` header.
    package var declaredType: ChecksumType?
    /// From the `x-amz-mp-object-size` header.
    package var declaredSize: Int?
    /// Needed only for checksums. Without it, an SSE-C object gets none.
    package var customerKey: CustomerKey?
    package var kmsKeys: (any KMSKeySource)?
    /// Rejects an SSE-C upload with ``ObjectStoreError/accessDenied``.
    package var blocksCustomerKeys = false
    package init(_ address: UploadAddress, parts: [Part]) {
        self.address = address
        self.parts = parts
    }
}

package struct ListPartsRequest: Sendable {
    package var address: UploadAddress
    /// part-number-marker: exclusive.
    package var after = 0
    package var limit = 1000
    /// Needed only if the upload has a checksum algorithm.
    package var customerKey: CustomerKey?
    package var kmsKeys: (any KMSKeySource)?
    package init(_ address: UploadAddress) { self.address = address }
}

package struct UploadInfo: Hashable, Sendable {
    package let upload: UploadID
    package let key: ObjectKey
    package let initiated: WallTime
    /// See ``CreateUploadRequest/owner``.
    package let owner: String
    package let checksum: ObjectChecksum.Algorithm?
    package let checksumType: ChecksumType?
    /// The user who created the upload.
    package var initiator = UserName.builtIn
    /// The future object's owner and grants. A listing omits the grants and the next two fields.
    package var access: ProtoObjectAccess?
    package var policyHeaders: [ProtoNameValue] = []
    package var tags: [ProtoTag] = []
    /// `nil`: `STANDARD`.
    package var storageClass: String?
}

package struct PartPage: Sendable {
    package let upload: UploadInfo
    package let parts: [PartInfo]
    package let isTruncated: Bool
    /// NextPartNumberMarker: the last part of this page; 0 if it is empty.
    package let nextAfter: Int
}

package struct ListUploadsRequest: Sendable {
    package let reference: BucketReference
    package var prefix: [UInt8] = []
    package var delimiter: [UInt8] = []
    package var keyMarker: [UInt8] = []
    /// Only with `keyMarker`.
    package var uploadMarker: UploadID?
    package var limit = 1000
    package init(bucket: some BucketReferring) { reference = bucket.bucketReference }

    /// The bucket's name.
    package var bucket: String { reference.name }
}

package struct UploadPage: Sendable {
    package let uploads: [UploadInfo]
    package let commonPrefixes: [[UInt8]]
    package let isTruncated: Bool
    package let nextKeyMarker: [UInt8]
    package let nextUploadMarker: UploadID?
}

package struct BucketPage: Sendable {
    package let buckets: [BucketInfo]
    /// The name after which the next page begins; `nil` at the end.
    package let nextAfter: String?
}
