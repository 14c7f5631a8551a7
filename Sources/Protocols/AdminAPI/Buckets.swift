package struct BucketRoutes: Sendable {
    package let list = AdminRoute<NoBody, BucketList>(
        "GET /buckets", .listBuckets, "List buckets with their usage",
        query: [.text("owner"), .text("after")])
    package let show = AdminRoute<NoBody, BucketReport>(
        "GET /buckets/{name}", .listBuckets, "Show a bucket's usage and quota")
    package let setQuota = AdminRoute<BucketQuota, BucketReport>(
        "PUT /buckets/{name}/quota", .setBucketQuota, "Replace both limits of a bucket")
}

/// The limits of a bucket; `nil` for none.
package struct BucketQuota: Codable, Sendable, Equatable {
    /// Of all versions, and of the parts of open multipart uploads.
    package var bytes: UInt64?
    /// Current and noncurrent versions, without delete markers.
    package var objects: UInt64?

    package init(bytes: UInt64? = nil, objects: UInt64? = nil) {
        self.bytes = bytes
        self.objects = objects
    }
}

/// A bucket and its usage. Sizes are those that clients see, not multiplied by the replicas.
package struct BucketReport: Codable, Sendable, Equatable {
    package var name: String
    package var owner: String
    package var createdMilliseconds: Int64
    /// Current versions, and their size.
    package var objects: UInt64 = 0
    package var bytes: UInt64 = 0
    package var noncurrentVersions: UInt64 = 0
    package var noncurrentBytes: UInt64 = 0
    package var deleteMarkers: UInt64 = 0
    /// `enabled` or `suspended`; `nil` if the bucket was never versioned.
    package var versioning: String?
    package var hasObjectLock = false
    /// Open multipart uploads, and the size of their parts.
    package var uploads: UInt64 = 0
    package var uploadBytes: UInt64 = 0
    package var quota = BucketQuota()
    /// Objects from before the upgrade are still being counted, so the numbers are lower bounds.
    package var isCounting = false

    package init(name: String, owner: String, createdMilliseconds: Int64) {
        self.name = name
        self.owner = owner
        self.createdMilliseconds = createdMilliseconds
    }
}

/// One page of buckets, by name.
package struct BucketList: Codable, Sendable, Equatable {
    package var buckets: [BucketReport]
    /// The parameter `after` for the next page; `nil` on the last.
    package var next: String?

    package init(buckets: [BucketReport], next: String? = nil) {
        self.buckets = buckets
        self.next = next
    }
}
