import Core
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

extension ObjectService {
    package var readThroughCounts: ReadThroughCounts { readThrough.withLock { $0.counts } }
}

extension BucketInfo {
    /// As the system range has it. The bucket's range may have ended the migration since.
    package var readsThrough: Bool { migration == .active }

    /// The same bucket, for operations that see only what is stored here.
    package var local: BucketInfo {
        var bucket = self
        if readsThrough { bucket.migration = .ended }
        return bucket
    }
}

extension ObjectStoreError {
    /// The start of ``slowDown(_:)`` when a migration's source did not serve a request. Clients get
    /// this much; the details that follow are for the log.
    package static let sourceFailed =
        "This bucket is being migrated, and its source did not serve the request. Retry later, or "
        + "ask the administrator to check the migration."

    static func source(_ detail: String) -> Self { .slowDown("\(sourceFailed) Cause: \(detail)") }

    /// The operation starts again.
    static let changedAtSource = source("the object kept changing while it was read")
    /// The operation continues with local data.
    static let migrationEnded = source("the migration has ended")

    package var isSourceFailure: Bool {
        if case .slowDown(let text) = self { text.hasPrefix(Self.sourceFailed) } else { false }
    }

    init(readingThrough error: SourceError) {
        switch error {
        case .notFound, .deleteMarker, .changed: self = .changedAtSource
        case .unreadable(let why), .unavailable(let why), .refused(let why): self = .source(why)
        }
    }
}
