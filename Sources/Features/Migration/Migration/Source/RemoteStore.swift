import Core
import ObjectStore
import S3
import Synchronization

/// The S3 store that a migration copies from. It can send only GET and HEAD.
package final class RemoteStore: SourceStore {
    private let connection: SourceConnection
    private let usage = Mutex<(counts: [String: UInt64], expires: ContinuousClock.Instant)?>(nil)
    private let opened = Mutex<[String: RemoteBucket]>([:])

    /// Sends no request.
    package init(_ configuration: SourceConfiguration) throws(SourceError) {
        connection = try SourceConnection(configuration)
    }

    /// In lower case, without a default port or a trailing slash.
    package var url: String { connection.endpoint.description }

    package var isMinIO: Bool { connection.product == .minIO }

    package var hasPlainMarkers: Bool {
        isMinIO && connection.tagsMarkers.withLock { $0 != true }
            && !connection.listsMetadata.load(ordering: .relaxed)
    }

    package func bucket(_ name: String) -> any ObjectSource { open(name) }

    package func buckets() async throws(SourceError) -> [SourceBucket] {
        var buckets: [SourceBucket] = []
        var request = SourceRequest()
        for _ in 0..<SourceLimits.lookupPages where buckets.count < SourceLimits.buckets {
            let root = try await bucketList(request)
            connection.recognize(owner: root.child("Owner"))
            for element in root.child("Buckets")?.children ?? [] {
                guard let name = element.text(of: "Name") else { throw .malformedListing("Name") }
                let created = element.text(of: "CreationDate").flatMap(
                    ISODate.parseWithMilliseconds)
                buckets.append(
                    SourceBucket(name: name, created: created ?? WallTime(milliseconds: 0)))
            }
            guard let token = root.text(of: "ContinuationToken"), !token.isEmpty else {
                return buckets.sorted { $0.name < $1.name }
            }
            request.query = [("continuation-token", Array(token.utf8))]
        }
        throw .refused("the source lists over \(buckets.count) buckets: name some with --bucket")
    }

    /// Throws unless the bucket exists, and the key may list its versions and read their locks.
    package func check(bucket: String) async throws(SourceError) { try await open(bucket).check() }

    package func document(
        _ subresource: String, of bucket: String, key: ObjectKey?, version: VersionID?
    ) async throws(SourceError) -> SourceDocument {
        let bucket = open(bucket)
        try await bucket.identifyProduct()
        return try await bucket.document(subresource, key: key, version: version)
    }

    package func uploads(in bucket: String, prefix: String?) async throws(SourceError)
        -> SourceDocument
    {
        var request = SourceRequest(bucket: bucket)
        request.add("uploads")
        if let prefix { request.add("prefix", prefix) }
        return try SourceDocument(try await connection.document(request), name: "uploads")
    }

    /// JSON from MinIO's admin API, which a proxy may not expose.
    package func minIOQuota(of bucket: String) async throws(SourceError) -> SourceDocument {
        try await open(bucket).identifyProduct()
        guard isMinIO else { return .unsupported }
        return try await minIOAdmin("get-bucket-quota", bucket: bucket)
    }

    package func plainListing(of bucket: String) -> PlainListing? {
        PlainListing(bucket: bucket, connection: connection)
    }

    package func countedVersions(in bucket: String) async throws(SourceError) -> UInt64? {
        guard isMinIO else { return nil }
        if let known = usage.withLock({ $0 }), known.expires > .now { return known.counts[bucket] }
        var counts: [String: UInt64] = [:]
        // The second needs no admin right, and has no count of versions.
        for route in ["datausageinfo", "accountinfo"] where counts.isEmpty {
            guard case .found(let body) = try await minIOAdmin(route) else { continue }
            counts = MinIOUsage.counts(in: body)
        }
        usage.withLock { [counts] in $0 = (counts, .now + SourceLimits.usageAge) }
        return counts[bucket]
    }

    /// Releases before April 2020 take the path for an object, or send their console's page.
    private func minIOAdmin(_ route: String, bucket: String? = nil) async throws(SourceError)
        -> SourceDocument
    {
        var request = SourceRequest(bucket: "minio", key: Array("admin/v3/\(route)".utf8))
        request.isForAdminAPI = true
        if let bucket { request.add("bucket", bucket) }
        switch try await connection.document(request, bytesMax: SourceLimits.listingBytes) {
        case .success(let body):
            return body.first == UInt8(ascii: "{") ? .found(body) : .unsupported
        // Only S3's errors have a code.
        case .fault(let fault) where fault.status == 403 && fault.code.isEmpty:
            return .denied("the source's key needs admin:GetBucketQuota")
        case .fault(let fault): return fault.status == 404 ? .absent : .unsupported
        }
    }

    private func open(_ name: String) -> RemoteBucket {
        opened.withLock {
            if $0.count >= SourceLimits.buckets { $0.removeAll() }
            let bucket = $0[name] ?? RemoteBucket(name: name, connection: connection)
            $0[name] = bucket
            return bucket
        }
    }

    private func bucketList(_ request: SourceRequest) async throws(SourceError) -> XMLElement {
        switch try await connection.document(request, bytesMax: SourceLimits.listingBytes) {
        case .success(let body):
            let root = try ListingDocument.root(of: body)
            guard root.name == "ListAllMyBucketsResult" else { throw .notAListing }
            return root
        case .fault(let fault):
            throw fault.error(
                of: "list the buckets", needing: "s3:ListAllMyBuckets, or use --bucket")
        }
    }
}
