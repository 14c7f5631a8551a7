import Core
import Foundation
import Messages
import ObjectStore

// What a migration must know about lost data before its source is retired.
extension ImportService {
    /// The versions of a bucket that are known to have no good copy.
    package func unreadableVersions(
        in bucket: BucketID
    ) async throws(ObjectStoreError) -> [ProtoDamagedObject] {
        var found: [ProtoDamagedObject] = []
        var query = ProtoListDamaged.with { $0.after.bucket = bucket.rawValue }
        while true {
            let page: ProtoDamagedList = try await objects.checkedQuery(
                .listDamaged(query), bucket: bucket
            )
            .damaged
            found += page.objects.filter {
                $0.address.bucket == bucket.rawValue && $0.address.upload.isEmpty
                    && $0.address.removed == 0 && $0.damage.isUnreadable
            }
            guard page.hasNext, page.next.bucket == bucket.rawValue else { return found }
            query.after = page.next
        }
    }

    /// Of the bucket's range; empty before the first.
    package func lastCensus(
        of bucket: BucketID
    ) async throws(ObjectStoreError) -> ProtoCensusRecord {
        try await objects.checkedQuery(.getCensus(.init()), bucket: bucket).census.last
    }
}
