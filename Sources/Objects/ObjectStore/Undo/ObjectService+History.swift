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
    /// - Parameter documents: Those of a new, private bucket.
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

    /// What the bucket's range keeps of its name and owner when it is deleted.
    func recordForUndo(of bucket: BucketInfo) -> ProtoDeletedBucket {
        .with {
            ($0.name, $0.owner) = (bucket.name, bucket.owner)
            $0.createdMs = bucket.created.milliseconds
            $0.ownerCreatedMs = cluster.snapshot.users[bucket.user]?.createdMs ?? 0
        }
    }
}
