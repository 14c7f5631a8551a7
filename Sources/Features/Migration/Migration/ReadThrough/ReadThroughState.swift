import Core
import ObjectStore
import Synchronization

/// What clients' requests have needed from a migration's source since this gateway started.
package struct ReadThroughCounts: Equatable, Sendable {
    package var calls: UInt64 = 0
    package var failedCalls: UInt64 = 0
    /// Of objects, streamed from the source.
    package var bytes: UInt64 = 0
    /// Lookups that used an imported version without the source's confirmation.
    package var unconfirmedReads: UInt64 = 0
}

/// All that read-through keeps between requests.
struct ReadThroughState {
    struct PartList {
        let bucket: BucketID
        let key: ObjectKey
        let object: SourceObject
        let parts: [SourcePart]
    }

    var counts = ReadThroughCounts()
    /// Only of buckets whose last call failed.
    var circuits: [BucketID: SourceCircuit] = [:]
    /// A client that downloads an object part by part needs the same list for each.
    var partLists: [PartList] = []
}

extension ImportService {
    package var readThroughCounts: ReadThroughCounts { importState.reads.withLock { $0.counts } }
}

extension ObjectStoreError {
    static let migrationEnded: Self = .slowDown(.source(.migrationEnded))

    init(readingThrough error: SourceError) {
        switch error {
        case .notFound, .deleteMarker, .changed: self = .changedAtSource
        case .unreadable(let why), .unavailable(let why), .refused(let why, _): self = .source(why)
        }
    }
}
