import Core
import Foundation
import Messages
import ObjectStore

/// A version listing, of the source or of a bucket here, key by key. It holds one page.
package struct VersionStream: Sendable {
    package struct Group: Sendable {
        package var versions: [ProtoListedVersion] = []
        package var isTruncated = false
    }

    private enum Request {
        case source(any ObjectSource, SourceListRequest)
        case local(ObjectService, ProtoListVersions)
    }

    /// For the next page; `nil` after the last.
    private var request: Request?
    private var page: ArraySlice<ProtoListedVersion> = []

    /// A listing of one key also returns those that start with it, so its first page is short.
    private static func firstLimit(_ prefix: [UInt8]) -> Int { prefix.isEmpty ? pageLimit : 16 }
    private static var pageLimit: Int {
        ProcessOverrides.limit(ObjectStoreLimits.pageEntriesMax, tight: 3)
    }

    package init(_ source: any ObjectSource, prefix: [UInt8] = [], after: [UInt8] = []) {
        var first = SourceListRequest()
        (first.prefix, first.start, first.limit) = (prefix, .after(after), Self.firstLimit(prefix))
        request = .source(source, first)
    }

    /// Lists what is stored, and never reads through.
    package init(
        _ objects: ObjectService, bucket: BucketID, prefix: [UInt8] = [], after: [UInt8] = []
    ) {
        var first = ProtoListVersions()
        (first.bucket, first.prefix, first.afterKey) = (bucket.rawValue, Data(prefix), Data(after))
        first.limit = UInt32(Self.firstLimit(prefix))
        request = .local(objects, first)
    }

    /// - Returns: The next key, which stays in the stream; `nil` at the end.
    package mutating func peek() async throws -> [UInt8]? {
        try await fill()
        return page.first.map { Array($0.key) }
    }

    /// Removes the versions of `key`, if it is the next one.
    package mutating func take(_ key: [UInt8]) async throws -> Group {
        let key = Data(key)
        var group = Group()
        // A listing that continues after a version that has been deleted may repeat others.
        var ids: Set<Data> = []
        var repeats = 0
        try await fill()
        while let next = page.first, next.key == key {
            page.removeFirst()
            if ids.contains(next.version) {
                repeats += 1
                guard repeats <= ImportBounds.versionsPerKeyMax else { throw Self.stuck }
            } else if ids.count == ImportBounds.versionsPerKeyMax {
                group.isTruncated = true
                skip(key)
                break
            } else {
                ids.insert(next.version)
                group.versions.append(next)
            }
            if page.isEmpty { try await fill() }
        }
        return group
    }

    private static let stuck = SourceError.unavailable("the source's listing does not advance")

    private mutating func skip(_ key: Data) {
        page = page.drop { $0.key == key }
        guard page.isEmpty else { return }
        switch request {
        case .source(let source, var next):
            next.start = .after(Array(key))
            request = .source(source, next)
        case .local(let objects, var next):
            next.clearAfterVersion()
            request = .local(objects, next)
        case nil: break
        }
    }

    private mutating func fill() async throws {
        for _ in 0..<ImportBounds.emptyPagesMax {
            guard page.isEmpty, let current = request else { return }
            switch current {
            case .source(let source, var next):
                let found = try await source.list(next)
                let start = found.continuation.map(SourceListRequest.Start.continuing)
                guard start != next.start else { throw Self.stuck }
                (next.start, next.limit) = (start ?? next.start, Self.pageLimit)
                (page, request) = (found.versions[...], start == nil ? nil : .source(source, next))
            case .local(let objects, var next):
                let bucket = BucketID(rawValue: next.bucket)
                let found = try await objects.checkedQuery(.listVersions(next), bucket: bucket)
                    .versions
                (next.afterKey, next.limit) = (found.nextKey, UInt32(Self.pageLimit))
                next.afterVersion = found.nextVersion
                page = found.versions[...]
                request = found.isTruncated ? .local(objects, next) : nil
            }
        }
        throw Self.stuck
    }
}
