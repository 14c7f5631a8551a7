import Core
import Messages
import ObjectStore
import S3

/// One page from a store that lists in byte order: the request, and the check of its response.
///
/// Stores disagree on what follows a version marker that is null or has been deleted. So a page
/// ends between two keys if it can. Otherwise the next one overlaps it, to prove there is no gap.
package struct OrderedListing {
    /// Two versions of overlap, and one entry that shows whether the last key is complete. With
    /// `max-keys=1`, MinIO would also end a listing early.
    private static let extraEntries = 3
    /// MinIO appends the id of its cached listing to markers, which saves it a scan for each page.
    private static let minIOTag = Array("[minio_cache:v2".utf8)
    private static let newListingTag = minIOTag + ",return:]".utf8

    package var scope: ListingScope
    let cursor: ListingCursor
    package let isMinIO: Bool
    /// The source has shown that it understands ``minIOTag``.
    let usesTags: Bool

    package init(scope: ListingScope, cursor: ListingCursor, isMinIO: Bool, usesTags: Bool) {
        (self.scope, self.cursor, self.isMinIO, self.usesTags) = (scope, cursor, isMinIO, usesTags)
    }

    /// Whether the server has added its tag to the marker of a truncated page.
    package static func showsTag(_ document: ListingDocument) -> Bool {
        let token = document.nextToken.flatMap { Base64.decode($0) }
        guard let marker = token ?? document.nextMarker, !tag(of: marker).isEmpty else {
            return false
        }
        return !document.entries.contains { $0.name == marker }
    }

    package var query: ListingQuery {
        var query = ListingQuery(
            withVersions: scope.withVersions, withMetadata: isMinIO && scope.withVersions,
            prefix: scope.prefix, delimiter: scope.delimiter, versionMarker: cursor.versionMarker,
            token: cursor.token, limit: min(scope.limit + Self.extraEntries, S3Limits.pageMax))
        // Stores reject a marker before the prefix, or list nothing.
        var start = cursor.position.precedes(scope.prefix) ? [] : cursor.position
        // MinIO rejects the prefix `a/.`, although it can have `a/.b`.
        if isMinIO, let dots = scope.prefix.dotSegment, dots.upperBound == scope.prefix.count {
            (query.prefix, query.delimiter) = (Array(scope.prefix[..<dots.lowerBound]), [])
            if start.isEmpty { start = scope.prefix }
        }
        if cursor.token == nil { query.marker = cursor.marker ?? marker(at: start) }
        return query
    }

    /// MinIO's drives stop after about a page of entries, and count some that it then filters out:
    /// expired objects, and `a-1` after the marker `a/b`. The page then claims to be the last, or
    /// skips to keys in parent directories. A new cached listing has no limit, but costs a scan.
    ///
    /// - Returns: A request to send instead, if `document` may be affected.
    package func replacement(for document: ListingDocument) -> ListingQuery? {
        var query = query
        guard usesTags, query.token == nil else { return nil }
        let tag = Self.tag(of: query.marker)
        let isNested = query.marker.dropFirst(query.prefix.count).contains(.slash)
        let isWholeBucket =
            scope.prefix.isEmpty && scope.delimiter.isEmpty && scope.limit == S3Limits.pageMax
        guard isNested || isWholeBucket, !tag.elementsEqual(Self.newListingTag) else { return nil }
        if document.isTruncated {
            guard query.delimiter != [.slash] else { return nil }
            func depth(_ key: [UInt8]) -> Int { key.dropLast().count { $0 == .slash } }
            let names = document.entries.map(\.name).sorted { $0.precedes($1) }
            if let last = names.last, query.delimiter.isEmpty,
                depth(last) >= depth(names.last { $0 != last } ?? cursor.position.prefixEnd)
            {
                return nil
            }
        }
        query.marker = query.marker.dropLast(tag.count) + Self.newListingTag
        return query
    }

    package func page(of document: ListingDocument) throws(SourceError) -> SourcePage {
        let listed = try ordered(document.entries)
        let hasMore = document.isTruncated && !scope.ends(before: listed.last?.name ?? [])
        let fresh = try unseen(of: listed)
        var count = min(fresh.count, scope.limit)
        var next: ListingCursor?
        if fresh.isEmpty {
            if hasMore { next = try following(document) }
        } else if hasMore || count < fresh.count {
            let last = fresh[count - 1]
            var isInsideKey =
                scope.withVersions && last.version != nil
                && (count == fresh.count || fresh[count].name == last.name)
            if isInsideKey,
                let boundary = fresh[..<count].lastIndex(where: { $0.name != last.name })
            {
                (count, isInsideKey) = (boundary + 1, false)
            }
            next = isInsideKey ? inside(last, of: listed) : after(fresh[count - 1], in: document)
        }
        var page = SourcePage()
        page.versions = fresh[..<count].compactMap(\.version)
        page.commonPrefixes = fresh[..<count].filter { $0.version == nil }.map(\.name)
        page.continuation = try next?.encoded()
        return page
    }

    // MARK: Entries

    private func ordered(_ entries: [ListingEntry]) throws(SourceError) -> [ListingEntry] {
        var versions = entries.filter { $0.version != nil }
        if !isMinIO || !Self.isInOrder(versions) { versions = Self.interleaved(versions) }
        // A key before the position was missing from an earlier page.
        var previous = cursor.position.last == 0xFF ? cursor.position.dropLast() : cursor.position
        for entry in versions {
            guard !entry.name.precedes(previous) else {
                let names = [entry.name, previous].map {
                    String(decoding: $0, as: UTF8.self).printable
                }
                throw .refused(
                    "the source does not list keys in byte order, which a migration needs: "
                        + "\(names[0]) follows \(names[1])")
            }
            previous = entry.name
        }
        if versions.count == entries.count { return versions }
        return (versions + entries.filter { $0.version == nil }).sorted {
            $0.name.precedes($1.name)
        }
    }

    private static func isInOrder(_ entries: [ListingEntry]) -> Bool {
        zip(entries, entries.dropFirst()).allSatisfy { first, second in
            guard first.name == second.name, let newer = first.version, let older = second.version
            else { return first.name.precedes(second.name) }
            return !older.isLatest && older.modifiedMs <= newer.modifiedMs
        }
    }

    /// Some stores list all delete markers of a page before or after its versions, as MinIO did
    /// from August to October 2022.
    private static func interleaved(_ entries: [ListingEntry]) -> [ListingEntry] {
        let kind = entries.first?.version?.isMarker
        var first = entries.prefix { $0.version?.isMarker == kind }
        var second = entries[first.endIndex...]
        guard second.allSatisfy({ $0.version?.isMarker != kind }) else { return entries }
        func age(_ entry: ListingEntry) -> Int64 {
            entry.version.map { $0.isLatest ? .min : -$0.modifiedMs } ?? 0
        }
        var merged: [ListingEntry] = []
        while let left = first.first, let right = second.first {
            let takesRight =
                left.name == right.name ? age(right) < age(left) : right.name.precedes(left.name)
            merged.append(takesRight ? second.removeFirst() : first.removeFirst())
        }
        return merged + first + second
    }

    private func unseen(of listed: [ListingEntry]) throws(SourceError) -> [ListingEntry] {
        var rest = listed.drop { !cursor.position.precedes($0.name) }
        if let version = cursor.version {
            let seen = listed[..<rest.startIndex]
            guard let index = seen.firstIndex(where: { $0.version?.version == version }) else {
                throw .historyChanged
            }
            rest = listed[(index + 1)...]
        }
        var fresh: [ListingEntry] = []
        for entry in rest where entry.name.starts(with: scope.prefix) {
            if let common = scope.commonPrefix(of: entry.name) {
                if fresh.last?.name != common { fresh.append(ListingEntry(name: common)) }
            } else if entry.version != nil {
                fresh.append(entry)
            }
        }
        return fresh
    }

    // MARK: Cursors

    private func after(_ entry: ListingEntry, in document: ListingDocument) -> ListingCursor {
        let position = scope.position(after: entry.name)
        // Only for full pages: the tag makes MinIO scan and cache the whole prefix.
        let isTagged = usesTags && scope.limit == S3Limits.pageMax
        let tag = isTagged ? Self.tag(of: document.nextMarker ?? []) : []
        return ListingCursor(position: position, marker: marker(at: position, tag: tag))
    }

    private func inside(_ entry: ListingEntry, of listed: [ListingEntry]) -> ListingCursor {
        let anchor = listed.prefix { $0 != entry }.filter { $0.name == entry.name }
            .compactMap { $0.version.flatMap { VersionID(bytes: $0.version) } }.last { !$0.isNull }
        return ListingCursor(
            position: entry.name, version: entry.version?.version,
            marker: anchor == nil ? query.marker : marker(at: entry.name),
            versionMarker: anchor?.description ?? cursor.versionMarker)
    }

    /// After a page with nothing new, only the source knows how far it has come.
    private func following(_ document: ListingDocument) throws(SourceError) -> ListingCursor {
        guard cursor.version == nil else { throw .historyChanged }
        let next = ListingCursor(
            position: cursor.position, marker: document.nextMarker,
            versionMarker: document.nextVersionMarker, token: document.nextToken)
        guard next != cursor, next.marker != nil || next.token != nil else { throw .listingStuck }
        return next
    }

    private static func tag(of marker: [UInt8]) -> [UInt8] {
        guard let start = marker.lastIndex(of: minIOTag[0]), marker[start...].starts(with: minIOTag)
        else { return [] }
        return Array(marker[start...])
    }

    private func marker(at position: [UInt8], tag: [UInt8] = []) -> [UInt8] {
        var marker = position.asMarker
        guard isMinIO else {
            return marker.count > Limits.objectKeyBytesMax && position.last == 0xFF
                ? position.dropLast() : marker
        }
        // It rejects `a/../b`, and has no key between this marker and that one.
        if let end = marker.dotSegment?.upperBound, end < marker.count {
            marker = (Array(marker[..<end]) + [marker[end] - 1]).prefixEnd.asMarker
        }
        guard usesTags else { return marker }
        // An empty tag protects a final `..`, and a key that looks like a tag.
        let needsTag = marker.dotSegment != nil || marker.firstRange(of: Self.minIOTag) != nil
        return marker + (tag.isEmpty && needsTag ? Self.minIOTag + [UInt8(ascii: "]")] : tag)
    }
}
