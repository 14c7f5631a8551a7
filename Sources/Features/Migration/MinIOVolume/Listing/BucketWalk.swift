import Core
import Foundation
import Messages
import Migration
import ObjectStore
import S3

/// Builds one page of a listing, depth first and in byte order. Blocks.
struct BucketWalk {
    private let bucket: OpenBucket
    private let cache: FolderCache
    private let scope: ListingScope
    /// Every key up to here has been dealt with. It is the page's continuation.
    private var position: [UInt8]
    private var page = SourcePage()
    private var steps = 0

    static func page(_ request: SourceListRequest, of bucket: OpenBucket, cache: FolderCache) throws
        -> SourcePage
    {
        let scope = ListingScope(request)
        let position =
            switch request.start {
            case .after(let key): scope.position(after: key)
            case .continuing(let position): position
            }
        var walk = BucketWalk(bucket: bucket, cache: cache, scope: scope, position: position)
        let folder = Array(scope.prefix.reversed().drop { $0 != .slash }.reversed())
        // The key `a/` is stored beside the directory `a`.
        if folder == scope.prefix { try walk.visit(key: folder) }
        try walk.visit(folder: folder)
        return walk.page
    }

    private mutating func visit(folder: [UInt8]) throws {
        guard let path = KeyDirectory(folder: folder) else { return }
        guard folder.count <= VolumeLimits.pathBytes else {
            throw VolumeFault(
                "a directory is nested too deeply: \(folder.prefix(200).text.printable)")
        }
        var next = Array(scope.prefix.dropFirst(folder.count))
        var window: FolderWindow?
        while page.continuation == nil, position.precedes(folder.prefixEnd) {
            if position.starts(with: folder) {
                // Up to the subfolder that holds the position.
                let rest = position.dropFirst(folder.count)
                let resumed = Array(rest.firstIndex(of: .slash).map { rest[...$0] } ?? rest)
                if next.precedes(resumed) { next = resumed }
            }
            if window?.covers(next) != true {
                window = try cache.window(of: path, in: bucket, at: next)
            }
            guard let entry = window?.first(from: next) ?? window?.end else { return }
            let name = folder + entry.dropLast(entry.last == 0 ? 1 : 0)
            guard name.starts(with: scope.prefix) else { return }
            if entry.last == 0 { try visit(folder: name) } else { try visit(key: name) }
            next = entry + [0]
        }
    }

    private mutating func visit(key: [UInt8]) throws {
        guard position.precedes(key) else { return }
        guard page.versions.count + page.commonPrefixes.count < scope.limit,
            steps < VolumeLimits.pageSteps
        else {
            page.continuation = position
            return
        }
        (position, steps) = (key, steps + 1)
        let versions = try versions(of: key)
        if !versions.isEmpty, let common = scope.commonPrefix(of: key) {
            page.commonPrefixes.append(common)
            position = common.prefixEnd
        } else {
            page.versions += versions
        }
    }

    private func versions(of key: [UInt8]) throws -> [ProtoListedVersion] {
        let history =
            switch try VolumeFault.catching({ try bucket.history(of: key) }) {
            case .success(let history): history.map(\.version)
            case .failure(let fault): [StoredVersion(fault: fault)]
            }
        var versions = try history.prefix(scope.withVersions ? .max : 1).map {
            try listed($0, key: key)
        }
        guard let latest = versions.first, scope.withVersions || !latest.isMarker else { return [] }
        versions[0].isLatest = true
        return versions
    }

    private func listed(_ version: StoredVersion, key: [UInt8]) throws -> ProtoListedVersion {
        var entry = ProtoListedVersion()
        (entry.key, entry.modifiedMs) = (Data(key), version.time.milliseconds)
        if scope.withVersions { entry.version = Data(version.id.versionID.bytes) }
        let object = try VolumeObject(
            version, bucket: bucket.name, key: key, staticKey: bucket.staticKey)
        guard let object else {
            // A pass would copy a doubtful delete marker without reading it.
            entry.isMarker = version.fault == nil
            if !entry.isMarker { entry.etag = SourcePage.unreadableETag }
            return entry
        }
        (entry.size, entry.etag) = (UInt64(object.size), object.etag)
        entry.storageClass =
            StorageClass.stored(version.metadata[StorageClass.headerName]?.text) ?? ""
        let hashes = version.metadata.map { name, value in
            MetadataFile.hash(ArraySlice("\(name):".utf8) + value)
        }
        // Release 0.4.0 lost such headers. The other fingerprint makes a pass correct its copies.
        let wasLossy = version.metadata.contains { name, value in
            name.hasPrefix(SourceObject.minIOMetadataPrefix)
                || !name.hasPrefix(StoredVersion.internalPrefix)
                    && String(validating: value, as: UTF8.self) == nil
        }
        entry.origin.fingerprint = max(1, hashes.reduce(wasLossy ? 1 : 0, &+))
        return entry
    }
}
