import Core
import Foundation
import Messages

// Reads and changes a bucket's undo history, and brings a deleted bucket back.
extension ObjectService {
    /// - Parameter id: The bucket's, or the one that it had before it was deleted and returned.
    package func history(of id: BucketID) async throws(ObjectStoreError) -> ProtoHistory {
        try await checkedQuery(.getHistory(id.rawValue), bucket: id).history
    }

    @discardableResult
    package func changeHistory(
        of bucket: BucketID, _ change: ProtoChangeHistory.OneOf_Change
    ) async throws(ObjectStoreError) -> ProtoRangeResult {
        let command = ProtoChangeHistory.with { ($0.bucket, $0.change) = (bucket.rawValue, change) }
        return try await commit(.changeHistory(command), bucket: bucket)
    }

    /// Gives a deleted bucket a new id in its range, and then its name again. It can be repeated
    /// after a failure at any point. The first `beginRun` confirms it.
    ///
    /// - Parameter documents: Those that the bucket gets.
    package func bringBack(_ deleted: ProtoHistory, documents: [ProtoDocument] = [])
        async throws(ObjectStoreError) -> BucketInfo
    {
        let former = BucketID(rawValue: deleted.bucket)
        try await changeHistory(of: former, .returnAs(newID(beside: former)))
        let id: UInt64 = try await history(of: BucketID(rawValue: deleted.id)).bucket
        var command = ProtoCreateBucket()
        (command.id, command.name) = (id, deleted.deleted.name)
        (command.owner, command.documents) = (deleted.deleted.owner, documents)
        // The record has expired or was purged, or the bucket has been deleted once more.
        guard
            try await query(.getBucketSettings(.with { $0.bucket = id }), bucket: former).failure
                == .none
        else { throw .noSuchBucket }
        let result: ProtoSystemResult = try await commit(system: .createBucket(command))
        if result.bucket.id == id { return BucketInfo(result.bucket) }
        if result.bucket.id == former.rawValue {
            throw .slowDown("the deletion of bucket \(command.name) has not finished")
        }
        if result.failure == .tooMany { throw .tooManyBuckets }
        throw ObjectStoreError(result.failure, detail: result.detail) ?? .bucketAlreadyExists
    }

    /// A random id in the range of this one.
    private func newID(beside id: BucketID) -> UInt64 {
        let starts: [UInt64] = (load?.rangeStarts ?? []).map(\.rawValue)
        let first: UInt64 = starts.last { $0 <= id.rawValue } ?? 0
        let last: UInt64 = starts.first { $0 > id.rawValue }.map { $0 - 1 } ?? .max
        var random: Randomness = random
        return UInt64.random(in: first...last, using: &random)
    }

    /// What the bucket's range keeps of the system range's records when the bucket is deleted.
    func recordForUndo(of bucket: BucketInfo) async throws(ObjectStoreError) -> ProtoDeletedBucket {
        let stored: ProtoBucket = try await checkedQuery(
            system: .getBucket(.with { $0.name = bucket.name })
        ).bucket
        var record = ProtoDeletedBucket()
        (record.name, record.owner) = (bucket.name, bucket.owner)
        record.createdMs = bucket.created.milliseconds
        record.ownerCreatedMs = cluster.snapshot.users[bucket.user]?.createdMs ?? 0
        record.hasDefaultOwnership_p = !stored.omitsDefaultOwnership
        record.hasDefaultBlock_p = !stored.omitsDefaultBlock
        guard stored.isConfigured else { return record }
        let query = ProtoGetDocuments.with { $0.bucket = bucket.id.rawValue }
        for document in try await checkedQuery(system: .getDocuments(query)).documents.documents {
            switch document.kind {
            case .ownershipControls: record.ownershipControls = document.content
            case .publicAccessBlock: record.publicAccessBlock = document.content
            case .encryption: record.encryption = document.content
            default: break
            }
        }
        return record
    }
}
