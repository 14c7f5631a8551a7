import Core
import Foundation
import Messages
import ObjectStore

// The order of reads is source, overrides, local versions: a write that overrides a version is then
// seen whenever its override is.
extension MigratingBucket {
    private static let historyTooLong = ObjectStoreError.source(
        "\(ReadThroughLimits.historyPagesMax) pages of a listing did not complete one key")

    func history(of key: Data) async throws(ObjectStoreError) -> MergedHistory {
        // The delimiter spares the source a walk through longer keys.
        let span = ListingSpan(prefix: key, delimiter: Data("/".utf8), last: key)
        let entry = try await window(span, withVersions: true).entries.first
        if entry?.source.isEmpty != false, let hidden = try await hiddenHistory(of: key) {
            return hidden
        }
        return entry?.history ?? MergedHistory()
    }

    /// - Returns: A window that ends after `span.after`, and in which every key has its history.
    func window(
        _ span: ListingSpan, withVersions: Bool
    ) async throws(ObjectStoreError) -> ListingWindow {
        let (page, end) = try await sourcePage(span, withVersions: withVersions)
        let (changes, isVersioned) = try await changedKeys(in: span)
        var window = ListingWindow(span, source: page, sourceEnd: end, changes: changes)
        if withVersions { return try await addHistories(to: window, span) }
        window.decideCurrentVersions(isVersioned: isVersioned)
        guard let first = window.entries.firstIndex(where: { $0.history == nil }) else {
            return window
        }
        var rest = span
        if first > 0 { rest.after = window.entries[first - 1].name }
        let detailed = try await self.window(rest, withVersions: true)
        window.cut(after: detailed.end)
        let histories = Dictionary(
            uniqueKeysWithValues: detailed.entries.map { ($0.name, $0.history) })
        for (index, entry) in window.entries.enumerated() where entry.history == nil {
            window.entries[index].history = histories[entry.name] ?? MergedHistory()
        }
        return window
    }

    /// Reads until at least one name is complete.
    private func sourcePage(
        _ span: ListingSpan, withVersions: Bool
    ) async throws(ObjectStoreError) -> (SourcePage, end: Data?) {
        var request = SourceListRequest()
        (request.withVersions, request.limit) = (withVersions, span.limit)
        (request.prefix, request.delimiter) = (Array(span.prefix), Array(span.delimiter))
        var all = SourcePage()
        // MinIO refuses a marker outside the prefix.
        if span.after.starts(with: span.prefix) {
            request.start = .after(Array(span.after))
        } else if span.prefix.precedes(span.after) {
            return (all, nil)
        }
        for _ in 0..<ReadThroughLimits.historyPagesMax {
            let page = try await require { [request] source throws(SourceError) in
                try await source.list(request)
            }
            if need == .required { try await rememberIfHidden(page, prefix: span.prefix) }
            all.versions += page.versions
            all.commonPrefixes += page.commonPrefixes
            guard let continuation = page.continuation else { return (all, nil) }
            if let end = all.lastCompleteName(withVersions: withVersions), span.after.precedes(end)
            {
                return (all, end)
            }
            if let last = span.last, let key = page.versions.last?.key, last.precedes(key) {
                return (all, last)
            }
            request.start = .continuing(continuation)
            request.limit = ObjectStoreLimits.pageEntriesMax
        }
        throw Self.historyTooLong
    }

    private func addHistories(
        to window: ListingWindow, _ span: ListingSpan
    ) async throws(ObjectStoreError) -> ListingWindow {
        let changed = window.entries.filter { $0.change != nil }
        let overridden = try await overridden(
            among: changed.filter { $0.change?.hasOverrides_p == true }.flatMap(\.source).map(
                \.name))
        let (local, end) = try await localVersions(of: changed.map(\.name), span)
        var window = window
        window.cut(after: end)
        for (index, entry) in window.entries.enumerated() {
            window.entries[index].history = MergedHistory(
                source: entry.source, local: local[entry.name] ?? [], overridden: overridden)
        }
        return window
    }

    /// The versions of `keys` that clients have written or edited. One query covers many keys.
    ///
    /// - Returns: Also the last key that is complete, unless all are.
    private func localVersions(
        of keys: [Data], _ span: ListingSpan
    ) async throws(ObjectStoreError) -> ([Data: [ProtoListedVersion]], end: Data?) {
        guard let first = keys.first else { return ([:], nil) }
        var query = ProtoListVersions()
        (query.bucket, query.limit) = (bucket.id.rawValue, UInt32(span.limit))
        (query.prefix, query.delimiter) = (span.prefix, span.delimiter)
        (query.afterKey, query.afterVersion) = (first, VersionMarker.startOfKey.data)
        var found = Dictionary(uniqueKeysWithValues: keys.map { ($0, [ProtoListedVersion]()) })
        for page in 0..<ReadThroughLimits.historyPagesMax {
            let list = try await service.checkedQuery(.listVersions(query), bucket: bucket.id)
                .versions
            for version in list.versions where !version.hasOrigin || version.origin.isEdited {
                found[version.key]?.append(version)
            }
            let complete = keys.prefix { $0.precedes(list.nextKey) }
            guard list.isTruncated, complete.count < keys.count else {
                return (found, nil)
            }
            if page > 0, let end = complete.last { return (found, end) }
            query.afterKey = keys[complete.count]
            query.afterVersion =
                query.afterKey == list.nextKey ? list.nextVersion : VersionMarker.startOfKey.data
            query.limit = UInt32(ObjectStoreLimits.pageEntriesMax)
        }
        throw Self.historyTooLong
    }
}
