import Core
import ObjectStore

/// Estimates the disk space that the versions without a copy will take, and finds obstacles.
package struct RemainingCopies: Sendable {
    /// With replicas and parity.
    package private(set) var bytes = 0.0
    /// Of the key with the most bytes, which is stored twice for a while.
    package private(set) var largestKeyBytes = 0.0

    /// The first key that a pass will fail, as far as its metadata shows, with the reason.
    package private(set) var failure: String?
    private let seenUntilMs: Int64

    /// - Parameter seenUntilMs: As in ``TakeoverPass``.
    package init(seenUntilMs: Int64) { self.seenUntilMs = seenUntilMs }

    private func blocker(
        _ history: KeyHistory, _ uncopied: [VersionPair], _ source: any ObjectSource
    ) async throws -> String? {
        if let conflict = history.conflict(after: seenUntilMs) { return conflict.reason }
        for pair in uncopied where pair.source?.isMarker == false {
            do {
                let (key, version) = try pair.name()
                _ = try await source.head(key, version: version)
            } catch {
                guard case .unreadable(let reason) = error else { throw error }
                return reason
            }
        }
        return nil
    }

    package mutating func add(
        _ target: BucketImport, _ objects: ObjectService, copies: Int
    ) async throws {
        let profile = objects.cluster.snapshot.erasureProfile(of: target.bucket.id)
        let layout = StorageLayout(objects, profile: profile)
        let coding = profile.map { Double($0.width) / Double($0.dataCount) } ?? 0
        var histories = KeyHistories(objects, target, after: [])
        while let history = try await histories.next() {
            let uncopied = VersionPair.all(of: history).filter {
                $0.copy == nil && !$0.isOverridden
            }
            if failure == nil, let reason = try await blocker(history, uncopied, target.source) {
                let key = String(decoding: history.key.prefix(200), as: UTF8.self)
                failure = "\(target.bucket.name)/\(key): \(reason)"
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
