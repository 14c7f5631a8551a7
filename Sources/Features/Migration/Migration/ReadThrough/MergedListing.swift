import Core
import Foundation
import Messages
import ObjectStore

/// Fills one page of a listing from windows, in the form that the range would give it.
struct MergedListing {
    private let bucket: MigratingBucket
    private let withVersions: Bool
    private let deadline: UInt64
    private var entriesLeft: Int
    private var windowsLeft = ReadThroughLimits.pageWindowsMax
    private var list = ProtoVersionList()

    private init(_ bucket: MigratingBucket, withVersions: Bool, limit: Int) {
        self.bucket = bucket
        self.withVersions = withVersions
        entriesLeft = limit
        deadline = bucket.service.clocks.monotonic.milliseconds + ReadThroughLimits.page
    }

    /// - Returns: `nil` if the migration has ended.
    static func page(
        _ query: ProtoListVersions, withVersions: Bool, of bucket: MigratingBucket
    ) async throws(ObjectStoreError) -> ProtoVersionList? {
        try await bucket.unlessEnded { () throws(ObjectStoreError) in
            var listing = MergedListing(bucket, withVersions: withVersions, limit: Int(query.limit))
            let isComplete = try await listing.fill(query)
            listing.list.isTruncated = !isComplete
            return listing.list
        }
    }

    private var isSpent: Bool {
        windowsLeft <= 0 || bucket.service.clocks.monotonic.milliseconds > deadline
    }

    /// - Returns: Whether the listing has reached its end.
    private mutating func fill(_ query: ProtoListVersions) async throws(ObjectStoreError) -> Bool {
        // One more entry shows whether the page is the last, and another that a key is complete.
        var span = ListingSpan(
            prefix: query.prefix, delimiter: query.delimiter, after: query.afterKey,
            limit: min(entriesLeft + 2, ObjectStoreLimits.pageEntriesMax))
        if query.hasAfterVersion, span.lists(query.afterKey) {
            guard add(try await restOfKey(query)) else { return false }
        }
        while true {
            let window = try await read(span)
            for entry in window.entries {
                let isPresent = entry.hasChangedKeys ? try await hasKeys(under: entry.name) : true
                if isPresent, !add(entry) { return false }
                if entry.hasChangedKeys, isSpent { return stop(after: entry.name) }
            }
            guard let end = window.end else { return true }
            // Finding out whether more follows would double the cost of each full page.
            if entriesLeft == 0, query.limit >= ObjectStoreLimits.pageEntriesMax { return false }
            if isSpent { return stop(after: end) }
            span.advance(past: end)
            // A version listing often lacks only the last key of its first window.
            if list.nextKey == end { span.limit = min(span.limit, 2 * entriesLeft + 2) }
        }
    }

    private mutating func read(_ span: ListingSpan) async throws(ObjectStoreError) -> ListingWindow
    {
        windowsLeft -= 1
        return try await bucket.window(span, withVersions: withVersions)
    }

    /// Ends the page early, so that the next one does not repeat the search.
    private mutating func stop(after name: Data) -> Bool {
        (list.nextKey, list.nextVersion) = (name, VersionMarker.endOfKey.data)
        return false
    }

    /// - Returns: Whether all of it fits.
    private mutating func add(_ entry: ListingWindow.Entry) -> Bool {
        guard entry.isPrefix else { return add(entry.listed(withVersions: withVersions)) }
        guard entriesLeft > 0 else { return false }
        entriesLeft -= 1
        list.commonPrefixes.append(entry.name)
        list.nextKey = entry.name
        list.clearNextVersion()
        return true
    }

    private mutating func add(_ versions: [ProtoListedVersion]) -> Bool {
        let taken = versions.prefix(entriesLeft)
        let next = versions.dropFirst(entriesLeft).first
        entriesLeft -= taken.count
        list.versions += taken
        if let last = taken.last {
            list.nextKey = last.key
            list.nextVersion = VersionMarker.between(last, and: next).data
        }
        return next == nil
    }

    private func restOfKey(
        _ query: ProtoListVersions
    ) async throws(ObjectStoreError) -> [ProtoListedVersion] {
        let marker = try VersionID(stored: query.afterVersion)
        guard marker != VersionMarker.endOfKey else { return [] }
        let history = try await bucket.history(of: query.afterKey)
        // Only the range knows the sequence of a null version.
        var probe = query
        probe.limit = 1
        let next = try await bucket.service.checkedQuery(
            .listVersions(probe), bucket: bucket.bucket.id)
        let isNullNext = next.versions.versions.contains {
            $0.key == query.afterKey && $0.version.isEmpty && !$0.hasOrigin
        }
        return history.versions(after: marker, isNullNext: isNullNext)
    }

    /// If the search reaches its limit, the prefix is listed: omitting it could hide keys.
    private mutating func hasKeys(under prefix: Data) async throws(ObjectStoreError) -> Bool {
        var span = ListingSpan(prefix: prefix)
        let hasOwn = try await bucket.changedKeys(in: span).list.keys.contains {
            $0.hasCurrent && !$0.current.hasOrigin && (withVersions || !$0.current.isMarker)
        }
        if hasOwn { return true }
        for _ in 0..<ReadThroughLimits.prefixWindowsMax {
            let window = try await read(span)
            if window.entries.contains(where: { !$0.listed(withVersions: withVersions).isEmpty }) {
                return true
            }
            guard let end = window.end else { return false }
            span.advance(past: end)
        }
        return true
    }
}
