import Core
import Foundation
import Messages
import ObjectStore

/// Finds what the listing of a pass has missed: by a ``PlainListing``, and by the source's own
/// count.
package struct CompletenessCheck: Sendable {
    /// A current object of the source that has no copy, and that no client has changed here.
    package struct Missing: Sendable {
        package let key: [UInt8]
        /// As a listing should have shown it; `nil` if it cannot be read.
        let listed: ProtoListedVersion?

        package static let reason = "a plain listing of the source has it, and it is missing here"
    }

    private static let keysAtOnce = 16
    /// Keys beyond these pages of our own listing are looked up one by one.
    private static let storedPagesMax = 3

    private let objects: ObjectService
    private let target: BucketImport
    private let listing: PlainListing

    package init(_ objects: ObjectService, _ target: BucketImport, _ listing: PlainListing) {
        self.objects = objects
        self.target = target
        self.listing = listing
    }

    package func page(at position: PlainListing.Position) async throws
        -> (missing: [Missing], next: PlainListing.Position?)
    {
        let (entries, next) = try await listing.page(at: position)
        let stored = try await storedETags(around: entries.map(\.key))
        let doubtful = entries.filter { stored[$0.key]?.contains($0.etag) != true }
        let missing = try await doubtful.concurrentMap(Self.keysAtOnce) { try await check($0) }
        return (missing.compactMap { $0 }, next)
    }

    /// - Returns: Why it could not be copied; `nil` if it now has a copy.
    package func copy(
        _ missing: Missing, charge: @escaping @Sendable (Int) async throws -> Void,
        count: @escaping @Sendable (PassCounts) -> Void
    ) async throws -> String? {
        guard let listed = missing.listed else { return Missing.reason }
        let stored = try await ImportService(objects).storedVersions(
            of: missing.key, in: target.bucket.id
        )
        .versions
        let history = KeyHistory(key: missing.key, source: [listed], local: stored)
        let context = ImportContext(objects, target, lanes: TransferLanes(idle: 0), charge: charge)
        try await KeyCopy(context, isThorough: false) { count(PassCounts($0)) }.run(history)
        let entry = PlainListing.Entry(key: missing.key, etag: listed.etag)
        return try await check(entry) == nil ? nil : Missing.reason
    }

    /// - Parameter known: The versions that the source has listed, or that were ever copied if
    ///   those are more, since its count may be older than some deletions.
    /// - Returns: The discrepancy, in words for an operator.
    package static func compare(counted: UInt64?, known: UInt64) -> String? {
        guard let counted, counted > known else { return nil }
        return
            "the source counts \(counted) objects or versions in the bucket, but has listed only "
            + "\(known). If some were deleted there, MinIO's count follows within minutes or "
            + "hours: try again later. Otherwise its listing is incomplete: upgrade or heal it"
    }

    private func storedETags(around keys: [[UInt8]]) async throws -> [[UInt8]: Set<String>] {
        guard let first = keys.min(by: { $0.precedes($1) }),
            let last = keys.max(by: { $0.precedes($1) }), first.count <= Limits.objectKeyBytesMax
        else { return [:] }
        var query = ProtoListVersions()
        // The first key itself is looked up.
        (query.bucket, query.afterKey) = (target.bucket.id.rawValue, Data(first))
        query.limit = UInt32(ObjectStoreLimits.pageEntriesMax)
        var etags: [[UInt8]: Set<String>] = [:]
        for _ in 0..<Self.storedPagesMax {
            let page = try await objects.checkedQuery(
                .listVersions(query), bucket: target.bucket.id
            )
            .versions
            for version in page.versions where !version.isMarker {
                etags[Array(version.key), default: []].insert(version.etag)
            }
            guard page.isTruncated, !last.precedes(Array(page.nextKey)) else { break }
            (query.afterKey, query.afterVersion) = (page.nextKey, page.nextVersion)
        }
        return etags
    }

    private func check(_ entry: PlainListing.Entry) async throws -> Missing? {
        let unreadable = Missing(key: entry.key, listed: nil)
        guard let key = try? ObjectKey(entry.key) else { return unreadable }
        let stored = try await ImportService(objects).storedVersions(
            of: entry.key, in: target.bucket.id
        ).versions
        if stored.contains(where: { !$0.isMarker && $0.etag == entry.etag }) { return nil }
        var listed: ProtoListedVersion?
        do {
            listed = try await target.source.lookUp(key, version: nil)
            // It has been deleted since it was listed.
            guard let listed, !listed.isMarker else { return nil }
            if stored.contains(where: { $0.version == listed.version && $0.etag == listed.etag }) {
                return nil
            }
        } catch {
            _ = try await BucketSlice.reason(for: error, at: target.source)
            // Its id is unknown, so any version that a client has written stands for it.
            if stored.contains(where: { !$0.hasOrigin }) { return nil }
        }
        let name = ProtoVersionName.with {
            ($0.key, $0.version) = (key.data, listed?.version ?? Data())
        }
        let isOverridden =
            try await ImportService(objects).overrides([name], in: target.bucket.id) == [true]
        let isReplaced = stored.contains { $0.version == name.version && !$0.hasOrigin }
        return isOverridden || isReplaced ? nil : Missing(key: entry.key, listed: listed)
    }
}
