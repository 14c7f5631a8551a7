import Foundation
import Messages
import ObjectStore

/// Prepares a bucket for a migration that takes it up again without a record of clients' changes.
/// Any stored version may have been edited, so all count as clients' own. It can be repeated.
package struct BucketAdoption: Sendable {
    private let objects: ObjectService
    private let target: BucketImport
    private let finishedMs: Int64

    /// - Parameter finishedMs: When the earlier migration had copied everything; 0 if it never had.
    package init(objects: ObjectService, _ target: BucketImport, finishedMs: Int64) {
        (self.objects, self.target, self.finishedMs) = (objects, target, finishedMs)
    }

    package func run() async throws {
        var histories = KeyHistories(objects, target, after: [])
        var names: [ProtoVersionName] = []
        while let history = try await histories.next() {
            guard (try? ObjectKey(history.key)) != nil else { continue }
            for id in Self.adopted(of: history, finishedMs: finishedMs) {
                names.append(.with { ($0.key, $0.version) = (Data(history.key), id) })
                guard names.count == ImportBounds.overridesPerQueryMax else { continue }
                try await objects.adopt(names, in: target, isLast: false)
                names = []
            }
        }
        try await objects.adopt(names, in: target, isLast: true)
    }

    static func adopted(of history: KeyHistory, finishedMs: Int64) -> [Data] {
        let stored = Set(history.local.map(\.version))
        // What was copied and is missing now has been deleted here.
        let deleted = history.source.filter {
            finishedMs != 0 && $0.modifiedMs <= finishedMs && !stored.contains($0.version)
        }
        // A copy that the source has overwritten since follows it.
        let null = history.source.first { $0.version.isEmpty }
        let kept = history.local.filter { copy in
            guard copy.hasOrigin, copy.version.isEmpty, let null else { return true }
            return null.etag == copy.etag || null.modifiedMs <= copy.modifiedMs
        }
        return (kept + deleted).map(\.version)
    }
}
