import Foundation
import Messages

package struct ObjectName: Hashable, Comparable, Sendable {
    package let bucket: UInt64
    package let key: Data

    package init(bucket: UInt64, key: Data) { (self.bucket, self.key) = (bucket, key) }

    package static func < (left: Self, right: Self) -> Bool {
        left.bucket == right.bucket
            ? left.key.lexicographicallyPrecedes(right.key) : left.bucket < right.bucket
    }
}

/// What the repair of a range could not bring back as it was.
package enum RepairFinding: Equatable, Sendable {
    package enum Source: String, Sendable {
        case log = "the Raft log"
        case backup = "the backup"
        case ownerRecords = "its owner records"
    }

    /// Its content is right, and its metadata is that of the source.
    case restored(ObjectName, from: Source)
    case lost(ObjectName)
    case lostNoncurrent(ObjectName)
    /// Kept as it was read, although its rows contradict each other.
    case inconsistent(ObjectName)
    case lostTags(ObjectName)
    /// Several of its versions came from owner records, whose only order is that of their dates.
    case orderedByDate(ObjectName)
    /// Its current version or delete marker was lost, so it has a new delete marker.
    case hidden(ObjectName)
    /// Objects whose keys are unknown.
    case unidentified(count: Int64)
    /// The keys between which rows were missing or out of order.
    case gap(after: ObjectName?, before: ObjectName?)
    case unreferencedChunks(count: Int)
    /// Versioning, object lock and quota.
    case bucketSettings(UInt64, isFromBackup: Bool)
    case lostConsumers
    /// This case and the next two name a bucket.
    case needsResync(UInt64)
    case needsMigrationPass(UInt64)
    /// The record of what clients deleted or changed during its migration.
    case lostLocalChanges(UInt64)
    case lostRows(table: String)
    /// The changes in these entries of the log.
    case lostEntries(after: UInt64, through: UInt64?)
}

/// An object as an older source describes it.
package struct RepairCandidate: Sendable {
    package var name: ObjectName
    package var head: ProtoObjectHead
    package var body: ProtoBody
    package var source: RepairFinding.Source
    /// Its place among the versions of its key, if the source knows its id.
    var position: Int64?

    package init(
        _ name: ObjectName, head: ProtoObjectHead, body: ProtoBody,
        from source: RepairFinding.Source
    ) {
        self.name = name
        self.head = head
        self.body = body
        self.source = source
    }
}
