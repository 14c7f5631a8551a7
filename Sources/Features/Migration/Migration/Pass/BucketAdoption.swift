import Foundation
import Messages
import ObjectStore

/// Prepares a bucket for a migration that takes it up again without a record of clients' changes.
/// Any stored version may have been edited, so all count as clients' own. It can be repeated.
package struct BucketAdoption: Sendable {
    private let objects: ObjectService
    private let target: BucketImport
    private let finishedMs: Int64
    /// For a take-over: whatever the source has changed, it changed after the last write here.
    package var isSourceNewer: Bool = false

    /// - Parameter finishedMs: When the earlier migration had copied everything; 0 if it never had.
    package init(objects: ObjectService, _ target: BucketImport, finishedMs: Int64) {
        self.objects = objects
        self.target = target
        self.finishedMs = finishedMs
    }

    package func run() async throws {
        var histories = KeyHistories(objects, target, after: [])
        var names: [ProtoVersionName] = []
        while let history = try await histories.next() {
            guard (try? ObjectKey(history.key)) != nil else { continue }
            let followers = isSourceNewer ? try await changedAtSource(history) : []
            for id in Self.adopted(of: history, finishedMs: finishedMs)
            where !followers.contains(id) {
                names.append(.with { ($0.key, $0.version) = (Data(history.key), id) })
                guard names.count == ImportBounds.overridesPerQueryMax else { continue }
                try await ImportService(objects).adopt(names, in: target, isLast: false)
                names = []
            }
        }
        try await ImportService(objects).adopt(names, in: target, isLast: true)
    }

    /// The copies that take the source's new headers, tags or lock, unless that weakens a lock
    /// here.
    private func changedAtSource(_ history: KeyHistory) async throws -> Set<Data> {
        var ids: Set<Data> = []
        for pair in VersionPair.all(of: history) where pair.isOutdatedCopy {
            let (key, version) = try pair.name()
            var query = ProtoGetObject()
            (query.bucket, query.key, query.version) = (
                target.bucket.id.rawValue, key.data, pair.id
            )
            let ours = try await objects.query(.getObject(query), bucket: target.bucket.id).object
                .head
            do {
                let theirs = try await target.source.head(key, version: version).head
                if !theirs.lacksLock(of: ours, at: objects.clocks.wall) { ids.insert(pair.id) }
            } catch SourceError.unreadable {
                // The copy stays as it is, and the pass reports the version.
                continue
            }
        }
        return ids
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
