import Core
import Messages
import Notifications
import ObjectStore
import Replication
import S3
import S3Client

@testable import Migration
@testable import SourceListing

let siteTargets = [
    FuzzTarget(name: "source-replies", runCount: 6_000, seeds: sourceSeeds, run: feedSource),
    FuzzTarget(name: "site-documents", runCount: 4_000, seeds: documentSeeds, run: feedDocument),
    FuzzTarget(name: "replica", runCount: 10_000, seeds: replicaSeeds, run: feedReplica),
]

// MARK: A migration's source

@Sendable private func sourceSeeds() -> [[UInt8]] {
    let time = "<LastModified>2024-01-01T00:00:00.5Z</LastModified>"
    return [
        "<ListVersionsResult><IsTruncated>true</IsTruncated><EncodingType>url</EncodingType>"
            + "<NextKeyMarker>b[minio_cache:v2,id:1]</NextKeyMarker><DeleteMarker><Key>a</Key>"
            + "<VersionId>2</VersionId><IsLatest>true</IsLatest>\(time)</DeleteMarker><Version>"
            + "<Key>a/..%2Fb</Key><VersionId>1</VersionId>\(time)<Size>1</Size><ETag>e</ETag>"
            + "<UserMetadata><a>b</a></UserMetadata><StorageClass>STANDARD_IA</StorageClass>"
            + "</Version><CommonPrefixes><Prefix>c/</Prefix></CommonPrefixes></ListVersionsResult>",
        "etag:\"0123456789abcdef0123456789abcdef-2\"\nlast-modified:Mon, 01 Jan 2024 00:00:00 GMT\n"
            + "content-range:bytes 0-1/5\nx-amz-meta-a:b\nx-amz-tagging-count:1\nx-amz-tagging:a=b\n"
            + "x-amz-object-lock-mode:GOVERNANCE\nx-goog-generation:1\nx-amz-checksum-crc32:AAAAAA==\n"
            + "x-amz-object-lock-retain-until-date:2030-01-01T00:00:00Z\nx-amz-storage-class:GLACIER",
        "<ListBucketResult><IsTruncated>true</IsTruncated><EncodingType>url</EncodingType>"
            + "<Contents><Key>a+b</Key><ETag>e</ETag></Contents></ListBucketResult>",
        #"{"bucketsUsageInfo":{"a":{"objectsCount":1}},"Buckets":[{"name":"a","objects":2}]}"#,
        "<Error><Code>InvalidRegion</Code><Message>m</Message><Region>eu</Region></Error>",
    ].map { Array($0.utf8) }
}

/// The input as a listing, an error, and the headers of an object.
private func feedSource(_ input: [UInt8]) {
    _ = MinIOUsage.counts(in: input)
    if let page = try? PlainListing.page(in: input) {
        check(page.next != PlainListing.Position(), "a listing starts again")
    }
    if let root = try? ListingDocument.root(of: MinIOMetadata.digested(input)),
        let document = try? ListingDocument(root)
    {
        var request = SourceListRequest()
        request.limit = 1 + input.count % 3
        request.delimiter = input.count % 2 == 0 ? [] : [UInt8(ascii: "/")]
        let scope = ListingScope(request)
        for isMinIO in [false, true] {
            guard let cursor = try? ListingCursor(request.start, in: scope) else { continue }
            let listing = OrderedListing(
                scope: scope, cursor: cursor, isMinIO: isMinIO, usesTags: isMinIO)
            _ = listing.replacement(for: document)
            guard let page = try? listing.page(of: document) else { continue }
            check(page.versions.count + page.commonPrefixes.count <= request.limit, "a long page")
        }
        _ = OrderedListing.showsTag(document)
        let history = CloudStorage.history(of: document.entries)
        check(history.count >= document.entries.count, "a generation was dropped")
    }
    var script = Script(input)
    let headers = S3Headers(
        script.lines().map { line in
            (String(line.prefix { $0 != ":" }), String(line.drop { $0 != ":" }.dropFirst()))
        })
    _ = RemoteFault(status: 400, headers: headers, body: input)
        .refusal(bucket: "bucket", now: WallTime(milliseconds: 0))
    _ = try? SourceObject.tags(document: input)
    for fields in [headers, CloudStorage.translated(headers, isVersioned: true)] {
        guard let object = try? SourceObject(fields, from: .minIO) else { continue }
        let name = object.head.headers.storageClass
        check(StorageClass.stored(name) == name, "an unknown storage class is stored")
    }
}

// MARK: Rules and settings

@Sendable private func documentSeeds() -> [[UInt8]] {
    let filter =
        "<Filter><And><Prefix>a</Prefix><Tag><Key>k</Key><Value>v</Value></Tag></And></Filter>"
    return [
        "<ReplicationConfiguration><Rule><Status>Enabled</Status><Priority>1</Priority>\(filter)"
            + "<DeleteMarkerReplication><Status>Disabled</Status></DeleteMarkerReplication>"
            + "<Destination><Bucket>arn:dstorage:replication::t:bucket</Bucket>"
            + "<StorageClass>STANDARD</StorageClass></Destination></Rule></ReplicationConfiguration>",
        "<NotificationConfiguration><QueueConfiguration><Queue>arn:minio:sqs::t:webhook</Queue>"
            + "<Event>s3:ObjectCreated:*</Event><Filter><S3Key><FilterRule><Name>prefix</Name>"
            + "<Value>a</Value></FilterRule></S3Key></Filter></QueueConfiguration>"
            + "</NotificationConfiguration>",
        "<LifecycleConfiguration><Rule><ID>r</ID><Status>Enabled</Status>\(filter)<Expiration>"
            + "<Days>1</Days><ExpiredObjectAllVersions>true</ExpiredObjectAllVersions></Expiration>"
            + "<Transition><Days>1</Days></Transition></Rule></LifecycleConfiguration>",
        "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin>"
            + "<AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>",
        "<AccessControlPolicy><Owner><ID>a</ID></Owner><AccessControlList><Grant><Grantee><ID>b</ID>"
            + "</Grantee><Permission>READ</Permission></Grant></AccessControlList></AccessControlPolicy>",
        #"{"quota":1,"size":2,"quotatype":"hard"}"#,
    ].map { Array($0.utf8) }
}

private func feedDocument(_ input: [UInt8]) {
    if let rules = try? ReplicationConfiguration(document: input, newID: { "id" }) {
        let again = try? ReplicationConfiguration(document: rules.document) { "other" }
        check(again?.destinations == rules.destinations, "stored rules read differently")
    }
    _ = try? NotificationConfiguration(document: input) { "id" }
    _ = try? Translation(cors: input)
    _ = try? Translation(website: input)
    _ = try? Translation(tags: input)
    _ = try? Translation(encryption: input, kms: nil)
    _ = try? Translation(lifecycle: input)
    for setting in SourceSetting.allCases where setting.kind == nil {
        _ = try? UnsupportedSetting.omission(setting, input, bucket: "bucket")
    }
}

// MARK: Replicas

@Sendable private func replicaSeeds() -> [[UInt8]] {
    var replica = ProtoReplica()
    (replica.head.size, replica.head.etag, replica.head.modifiedMs) = (5, "etag", 1_000)
    replica.head.headers.storageClass = "STANDARD_IA"
    (replica.head.retention.mode, replica.head.retention.untilMs) = (.governance, 2_000)
    replica.tags.tags = [.with { ($0.key, $0.value) = ("a", "b") }]
    let bytes: [UInt8]? = try? replica.serializedBytes()
    return [bytes ?? []]
}

private func feedReplica(_ input: [UInt8]) {
    let bucket = BucketInfo(
        id: BucketID(rawValue: 1), name: "bucket", created: WallTime(milliseconds: 0), owner: "")
    guard let request = try? ReplicaRequest(input, key: ObjectKey("k"), version: .null, in: bucket)
    else { return }
    let head = request.replica.head
    check(!head.hasAccess && !head.hasOrigin && !head.hasKms, "a peer sets what is local")
    check(ObjectInfo(head).size >= 0, "a negative size")
}
