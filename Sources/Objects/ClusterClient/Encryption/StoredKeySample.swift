import ClusterView
import Core
import Foundation
import Messages
import ObjectStore

/// Finds out which keys the first objects of a few buckets were encrypted with.
struct StoredKeySample: Sendable {
    let catalogue: any CatalogueClient
    let clocks: any Clocks

    private static let bucketsMax = 64
    private static let objectsPerBucket: UInt32 = 4

    /// - Returns: The key of a stored object, if there are objects and `ring` decrypts none of
    ///   those sampled.
    func foreignKey(in cluster: ClusterState, ring: [UInt64]) async throws -> UInt64? {
        let buckets = cluster.bucketsByName.values.sorted {
            ($0.createdMs, $0.id) < ($1.createdMs, $1.id)
        }
        var foreign: UInt64?
        for bucket in buckets.prefix(Self.bucketsMax).map(\.id) {
            let list = ProtoListObjects.with {
                ($0.bucket, $0.limit) = (bucket, Self.objectsPerBucket)
            }
            for object in try await query(.listObjects(list), bucket).objects.objects {
                guard let key = try await key(of: object.key, in: bucket) else { continue }
                if ring.contains(key) { return nil }
                foreign = foreign ?? key
            }
        }
        return foreign
    }

    /// `nil` if the object was deleted meanwhile.
    private func key(of object: Data, in bucket: UInt64) async throws -> UInt64? {
        let get = ProtoGetObject.with { ($0.bucket, $0.key, $0.withBody) = (bucket, object, true) }
        var body: ProtoBody? = try await query(.getObject(get), bucket).object.body
        if case .multipart(let multipart) = body?.kind {
            let read = ProtoReadParts.with {
                ($0.bucket, $0.upload, $0.limit) = (bucket, multipart.upload, 1)
            }
            body = try await query(.readParts(read), bucket).parts.parts.first?.body
        }
        let key =
            switch body?.kind {
            case .inline(let inline): inline.key.kek
            case .chunked(let chunked): chunked.key.kek
            case .multipart, nil: UInt64(0)
            }
        return key == 0 ? nil : key
    }

    private func query(
        _ kind: ProtoRangeQuery.OneOf_Kind, _ bucket: UInt64
    ) async throws -> ProtoRangeResponse {
        try await catalogue.query(
            .with { $0.kind = kind }, bucket: BucketID(rawValue: bucket),
            deadline: MonotonicTime(
                milliseconds: clocks.monotonic.milliseconds + ObjectStoreLimits.catalogueTimeout))
    }
}
