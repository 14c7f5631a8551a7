import Core
import ObjectStore

/// Estimates the disk space that the versions without a copy will take.
package struct RemainingCopies: Sendable {
    /// With replicas and parity.
    package private(set) var bytes = 0.0
    /// Of the key with the most bytes, which is stored twice for a while.
    package private(set) var largestKeyBytes = 0.0

    package init() {}

    package mutating func add(
        _ target: BucketImport, _ objects: ObjectService, copies: Int
    ) async throws {
        let profile = objects.cluster.snapshot.erasureProfile(of: target.bucket.id)
        let layout = StorageLayout(inlineBytesMax: objects.inlineBytesMax, profile: profile)
        let coding = profile.map { Double($0.width) / Double($0.dataCount) } ?? 0
        var histories = KeyHistories(objects, target, after: [])
        while let history = try await histories.next() {
            let uncopied = VersionPair.all(of: history).filter {
                $0.copy == nil && !$0.isOverridden
            }
            var sum = 0.0
            for demand in uncopied.compactMap(\.source).map({ layout.demand(of: $0) }) {
                let plain = demand.metadataBytes + demand.inlineBytes + demand.replicatedBytes
                sum += Double(plain) * Double(copies)
                sum += Double(demand.codedBytes.values.reduce(0, +)) * coding
            }
            (bytes, largestKeyBytes) = (bytes + sum, max(largestKeyBytes, sum))
        }
    }
}
