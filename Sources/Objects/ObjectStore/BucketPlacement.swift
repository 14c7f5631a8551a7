import Core
import Messages

/// Chooses the id of a new bucket. Each catalogue range covers an interval of bucket ids, so the id
/// decides which range holds the bucket's objects, and this balances the ranges. Does no I/O.
package struct BucketPlacement: Sendable {
    private struct Range {
        /// The bucket ids that belong to it.
        let ids: ClosedRange<UInt64>
        var bucketCount = 0
        /// How many of those buckets were created too recently to have been filled.
        var newBucketCount = 0
        /// `nil` if the range did not report its usage.
        let objectCount: UInt64?
    }

    /// How long a bucket counts as new.
    private static let newMilliseconds: Int64 = 3_600_000

    /// Sorted by bucket id.
    private var ranges: [Range]

    /// - Parameters:
    ///   - starts: The first bucket id of each range.
    ///   - objectCounts: The known object counts, keyed by the range's first bucket id.
    package init(starts: [BucketID], objectCounts: [BucketID: UInt64]) {
        let starts = Set(starts.map(\.rawValue)).sorted()
        let ends = starts.dropFirst().map { $0 - 1 } + [UInt64.max]
        ranges = zip(starts, ends).map {
            Range(ids: $0...$1, objectCount: objectCounts[BucketID(rawValue: $0)])
        }
    }

    /// - Parameter created: New buckets that may or may not be among `buckets` yet.
    package mutating func add(
        _ buckets: some Sequence<ProtoBucket>, created: [BucketID], now: WallTime
    ) {
        var unlisted = Set(created.map(\.rawValue))
        for bucket in buckets {
            unlisted.remove(bucket.id)
            add(bucket.id, isNew: bucket.createdMs > now.milliseconds - Self.newMilliseconds)
        }
        for id in unlisted { add(id, isNew: true) }
    }

    private mutating func add(_ id: UInt64, isNew: Bool) {
        guard let index = ranges.firstIndex(where: { $0.ids.contains(id) }) else { return }
        ranges[index].bucketCount += 1
        if isNew { ranges[index].newBucketCount += 1 }
    }

    /// A random id in the emptiest of the ranges whose usage is known, or anywhere if none is.
    ///
    /// A new bucket is expected to grow to the average size, so buckets that are created in a row
    /// are spread although they are all empty.
    package func id(using random: inout some RandomNumberGenerator) -> BucketID {
        let known = ranges.filter { $0.objectCount != nil }
        let objects = known.reduce(0.0) { $0 + Double($1.objectCount ?? 0) }
        let expected = max(1, objects / Double(max(1, known.reduce(0) { $0 + $1.bucketCount })))
        func load(_ range: Range) -> (Double, Int) {
            let growth = Double(range.newBucketCount) * expected
            return (Double(range.objectCount ?? 0) + growth, range.bucketCount)
        }
        guard let emptiest = known.shuffled(using: &random).min(by: { load($0) < load($1) }) else {
            return BucketID(rawValue: random.next())
        }
        return BucketID(rawValue: .random(in: emptiest.ids, using: &random))
    }
}

/// A ``ClusterStateClient`` that also has the facts needed to limit the load on the coordinators'
/// disks. With a plain ``ClusterStateClient``, the inline limit is the maximum and bucket ids are
/// random.
package protocol CatalogueLoadClient: ClusterStateClient {
    /// The current limit on the encrypted size of a body that is stored in the catalogue.
    var inlineBytesMax: Int { get }
    /// The first bucket id of each range; empty until they are known.
    var rangeStarts: [BucketID] { get }
    /// All buckets in the cached cluster view.
    var buckets: Dictionary<String, ProtoBucket>.Values { get }
}
