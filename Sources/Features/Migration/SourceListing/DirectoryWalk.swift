import Messages
import ObjectStore
import S3

/// One page in byte order from SeaweedFS, which lists each directory by its entries' names.
///
/// There, `a/b` comes before `a.b`, and recursive listings skip keys between pages. The walk reads
/// one directory at a time, and holds one response for each level.
package struct DirectoryWalk {
    package typealias Fetch = (ListingQuery) async throws(SourceError) -> ListingDocument

    /// The versions of `a` are in the directory `a.versions`.
    private static let versionsSuffix = Array(".versions".utf8)

    private struct Batch {
        /// By name; a subdirectory has no versions.
        var children: [[UInt8]: [ProtoListedVersion]] = [:]
        /// Subdirectories that the request has skipped, if they exist.
        var skipped: Set<[UInt8]> = []
        /// The batch is complete up to here; `nil`: to the end of the directory.
        var bound: [UInt8]?
    }

    private let scope: ListingScope
    private let isVersioned: Bool
    private let fetch: Fetch
    private var position: [UInt8]
    private var result = SourcePage()
    private var requests = 0

    package init(
        _ scope: ListingScope, after position: [UInt8], isVersioned: Bool, fetch: @escaping Fetch
    ) {
        self.scope = scope
        self.position = position.precedes(scope.prefix) ? [] : position
        self.isVersioned = isVersioned
        self.fetch = fetch
    }

    package mutating func page() async throws(SourceError) -> SourcePage {
        let root = scope.prefix.lastIndex(of: .slash).map { Array(scope.prefix[...$0]) } ?? []
        if try await !walk(root) {
            result.continuation = try ListingCursor(position: position).encoded()
        }
        return result
    }

    private var isFull: Bool {
        result.versions.count + result.commonPrefixes.count >= scope.limit
            || requests >= SourceLimits.walkRequests
    }

    private mutating func advance(to name: [UInt8]) {
        if position.precedes(name) { position = name }
    }

    /// - Returns: `false` if the page is full before the end of the directory.
    private mutating func walk(_ directory: [UInt8]) async throws(SourceError) -> Bool {
        let end = directory.prefixEnd
        if position.starts(with: directory),
            let slash = position[directory.count...].firstIndex(of: .slash)
        {
            guard try await walk(Array(position[...slash])) else { return false }
        }
        while position.precedes(end), !directory.hasEmptySegment {
            let start = position
            let batch = try await batch(of: directory)
            let bound = batch.bound ?? end
            for name in batch.skipped.union(batch.children.keys).sorted(by: { $0.precedes($1) })
            where position.precedes(name) && !bound.precedes(name) {
                if isFull, position != start { return false }
                guard try await visit(name, versions: batch.children[name]) else { return false }
            }
            advance(to: bound)
            if isFull, position.precedes(end) { return false }
        }
        advance(to: end)
        return true
    }

    private mutating func visit(_ name: [UInt8], versions: [ProtoListedVersion]?)
        async throws(SourceError) -> Bool
    {
        guard var versions else { return try await walk(name) }
        let common = scope.commonPrefix(of: name)
        if versions.isEmpty, common == nil { return try await walk(name) }
        // SeaweedFS lists the null version last and as the latest, whatever its age.
        if let null = versions.firstIndex(where: \.version.isEmpty) {
            let version = versions.remove(at: null)
            let place = versions.firstIndex { $0.modifiedMs < version.modifiedMs }
            versions.insert(version, at: place ?? versions.count)
        }
        for index in versions.indices { versions[index].isLatest = index == 0 }
        advance(to: name)
        if !scope.withVersions, let current = versions.first {
            if current.isMarker { return true }
            versions = [current]
        }
        if let common {
            result.commonPrefixes.append(common)
            advance(to: common.prefixEnd)
        } else {
            result.versions += versions
        }
        return true
    }

    // MARK: Requests

    private mutating func batch(of directory: [UInt8]) async throws(SourceError) -> Batch {
        let prefix = directory.count < scope.prefix.count ? scope.prefix : directory
        var query = ListingQuery(
            withVersions: isVersioned, prefix: prefix, delimiter: [.slash],
            limit: isVersioned ? S3Limits.pageMax : min(scope.limit + 2, S3Limits.pageMax))
        var batch = Batch()
        let shortest = max(prefix.count, directory.count + 1)
        if position.starts(with: prefix), position != directory {
            query.marker = position.asMarker
            if !isVersioned {
                // A marker with a slash would list that subdirectory.
                let slash = position[directory.count...].firstIndex(of: .slash)
                if let slash {
                    query.marker = (Array(position[..<slash]) + [.dot]).prefixEnd.asMarker
                }
                for length in stride(from: shortest, through: slash ?? position.count, by: 1)
                where length == position.count ? position.last != 0xFF : position[length] < .slash {
                    batch.skipped.insert(Array(position[..<length]) + [.slash])
                }
            }
        }
        requests += 1
        let document = try await fetch(query)
        let entries = document.entries.filter { $0.name.starts(with: prefix) }
        batch.children = Dictionary(grouping: entries, by: \.name).mapValues {
            $0.compactMap(\.version)
        }
        if batch.children[directory]?.isEmpty == true { batch.children[directory] = nil }
        // A full page does not always say that it is truncated.
        guard document.isTruncated || document.entries.count >= query.limit else { return batch }
        let names = batch.children.keys.map { $0.last == .slash ? $0.dropLast() : $0 }
            .sorted { $0.precedes($1) }
        // The last key may lack versions.
        guard let last = names.last(where: { !isVersioned || $0 != names.last }),
            position.precedes(last)
        else {
            throw isVersioned ? Self.tooManyVersions(of: names.last ?? prefix) : .listingStuck
        }
        batch.bound = last
        if isVersioned { try await completeVersions(in: &batch, upTo: last, from: shortest) }
        return batch
    }

    /// Reads the keys up to `last` whose directories of versions sort after it.
    private mutating func completeVersions(
        in batch: inout Batch, upTo last: [UInt8], from shortest: Int
    ) async throws(SourceError) {
        for length in stride(from: shortest, through: last.count, by: 1) {
            let key = Array(last[..<length])
            let directory = key + Self.versionsSuffix
            guard position.precedes(key), last.precedes(directory) else { continue }
            requests += 1
            let document = try await fetch(
                ListingQuery(
                    withVersions: true, prefix: directory, delimiter: [.slash],
                    limit: S3Limits.pageMax))
            guard !document.isTruncated else {
                throw Self.tooManyVersions(of: key)
            }
            var versions = document.entries.filter { $0.name == key }.compactMap(\.version)
            if !versions.contains(where: \.version.isEmpty) {
                versions += batch.children[key]?.filter(\.version.isEmpty) ?? []
            }
            if !versions.isEmpty { batch.children[key] = versions }
        }
    }

    private static func tooManyVersions(of key: [UInt8]) -> SourceError {
        .refused(
            "SeaweedFS cannot list \(S3Limits.pageMax) or more versions of a key in order: "
                + "delete some of \(String(decoding: key, as: UTF8.self).printable)")
    }
}
