import Core
import Foundation
import Messages

extension ObjectService {
    /// ListObjects and ListObjectsV2. One page is one catalogue query. During a migration from
    /// another store, that store's listing is merged in.
    package func list(_ request: ListRequest) async throws(ObjectStoreError) -> ListPage {
        let after: [UInt8] =
            switch request.start {
            case .beginning: []
            case .after(let key): key
            case .continuing(let token): try ContinuationToken.decode(token)
            }
        let limit = max(0, min(request.limit, ObjectStoreLimits.pageEntriesMax))
        return try await withBucket(request.reference) { bucket throws(ObjectStoreError) in
            var query = ProtoListObjects()
            query.bucket = bucket.id.rawValue
            query.prefix = Data(request.prefix)
            query.delimiter = Data(request.delimiter)
            query.after = Data(after)
            query.limit = UInt32(limit)
            query.withOwners = request.withOwners
            let list = try await visibleObjects(query, in: bucket)
            // As in S3, a page with a limit of 0 is never truncated.
            let isTruncated = list.isTruncated && limit > 0
            let next = isTruncated ? Array(list.nextAfter) : []
            return ListPage(
                objects: list.objects.map(ListedObject.init),
                commonPrefixes: list.commonPrefixes.map { Array($0) }, isTruncated: isTruncated,
                nextMarker: next,
                continuationToken: isTruncated ? ContinuationToken.encode(next) : nil)
        }
    }
}

extension ListedObject {
    init(_ proto: ProtoListedObject) {
        self.init(
            key: ObjectKey(stored: proto.key), size: Int(proto.size), etag: proto.etag,
            modified: WallTime(milliseconds: proto.modifiedMs),
            checksumAlgorithm: ObjectChecksum.Algorithm(proto.checksumAlgorithm),
            isChecksumComposite: proto.checksumIsComposite,
            owner: proto.owner.isEmpty ? nil : proto.owner,
            storageClass: proto.storageClass.isEmpty ? nil : proto.storageClass)
    }
}

/// The opaque position at which a listing continues: a version byte and the last key, in hex.
enum ContinuationToken {
    private static let version: UInt8 = 1

    static func encode(_ after: [UInt8]) -> String { Hex.encode([version] + after) }

    static func decode(_ token: String) throws(ObjectStoreError) -> [UInt8] {
        guard token.utf8.count <= 2 * (Limits.objectKeyBytesMax + 1),
            let bytes = Hex.decode(token), bytes.first == version
        else { throw .invalidArgument("The continuation token provided is incorrect") }
        return Array(bytes.dropFirst())
    }
}
