import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

/// The walker and the census's findings in a versioned bucket.
struct VersionWalkTests {
    private let scratch: ScratchDirectory
    private let store: RangeStore
    private var make = CommandMaker()

    init() throws {
        scratch = try ScratchDirectory()
        store = try RangeStore.open(path: scratch.file("range"), range: RangeID(rawValue: 1))
        _ = try store.apply(make.raiseFeatureVersion(to: FeatureVersion.recovery))
    }

    @discardableResult
    private func apply(_ command: ProtoRangeCommand) throws -> ProtoRangeResult {
        let result = try store.apply(command)
        #expect(result.failure == .none)
        return result
    }

    private mutating func set(_ versioning: ProtoVersioning) throws {
        let command = make.range {
            ($0.setVersioning.bucket, $0.setVersioning.versioning) = (1, versioning)
        }
        try apply(command)
    }

    @discardableResult
    private mutating func put(
        _ key: String, chunks: Int = 1, bucket: UInt64 = 1
    ) throws -> (id: Data, chunks: [Data]) {
        let command = make.put(key, size: chunks * Limits.chunkBytesMax, bucket: bucket)
        return (try apply(command).version, command.putObject.body.chunkIDs)
    }

    /// - Parameter version: `nil` adds a delete marker.
    private mutating func delete(_ key: String, version: Data? = nil) throws {
        var target = ProtoDeleteTarget.with { $0.key = Data(key.utf8) }
        if let version { target.version = version }
        let command = make.range {
            ($0.deleteVersions.bucket, $0.deleteVersions.targets) = (1, [target])
        }
        try apply(command)
    }

    private func page(
        after page: ProtoWalkPage, limit: UInt32, scope: ProtoWalkScope? = nil
    ) throws -> ProtoWalkPage {
        try store.runQuery {
            ($0.walk.from, $0.walk.limit) = (page.next, limit)
            if let scope { $0.walk.scope = scope }
        }.page
    }

    private func pages(
        after first: ProtoWalkPage = ProtoWalkPage(), limit: UInt32, scope: ProtoWalkScope? = nil
    ) throws -> [ProtoWalkPage] {
        var pages = [try page(after: first, limit: limit, scope: scope)]
        while let last = pages.last, last.hasNext {
            try #require(pages.count < 100)
            pages.append(try page(after: last, limit: limit, scope: scope))
        }
        return pages
    }

    private var damaged: [ProtoBodyAddress] {
        get throws {
            try store.runQuery { $0.listDamaged.limit = 0 }.damaged.objects.map(\.address)
        }
    }

    @Test(arguments: [1, 2, 3, 1000])
    mutating func `a walk visits each chunk of each version once`(limit: UInt32) throws {
        let oldest = try put("a", chunks: 2)
        try set(.enabled)
        let (middle, newest) = (try put("a", chunks: 3), try put("a", chunks: 2))
        let hidden = try put("b")
        try set(.suspended)
        let null = try put("b", chunks: 2)
        try set(.enabled)
        try delete("b")
        try delete("c")
        let expected = [newest, middle, oldest, null, hidden, try put("a", bucket: 2)]
        let pages = try pages(limit: limit)
        let found = pages.flatMap(\.entries).flatMap(\.chunks)
        #expect(found == Array(expected.flatMap(\.chunks).joined()))
        #expect(pages.reduce(0) { $0 + $1.objectCount } == 6)
    }

    @Test mutating func `a walk misses no version that moves between two pages`() throws {
        let null = try put("a")
        try set(.enabled)
        let versions = [try put("a"), try put("a"), try put("a")]
        let first = try page(after: ProtoWalkPage(), limit: 1)
        #expect(first.entries.map(\.address.version) == [versions[2].id])
        for version in versions { try delete("a", version: version.id) }
        #expect(try pages(after: first, limit: 1).flatMap(\.entries).map(\.chunks) == null.chunks)
        try put("a")
        #expect(try pages(after: first, limit: 1).flatMap(\.entries).map(\.chunks) == null.chunks)
    }

    @Test(arguments: [1, 2, 1000])
    mutating func `a scope describes the uploads and versions under a prefix`(limit: UInt32) throws
    {
        try set(.enabled)
        for key in ["a", "p/1", "p/1", "p/1", "q"] {
            try put(key)
            try put(key, bucket: 2)
        }
        for key in ["a", "p/9", "q"] { try apply(make.createUpload(key).0) }
        for key in ["p/1", "p/2"] { try delete(key) }
        var tagged = make.put("p/3")
        tagged.putObject.tags.tags = [.with { ($0.key, $0.value) = ("k", "v") }]
        try apply(tagged)
        var scope = ProtoWalkScope()
        (scope.bucket, scope.prefix, scope.withTags) = (1, Data("p/".utf8), true)
        let all = try pages(limit: limit, scope: scope)
        #expect(all.flatMap(\.uploads).map(\.key) == [Data("p/9".utf8)])
        let versions = all.flatMap(\.versions)
        #expect(versions.map(\.isLatest) == [true, false, false, false, true, true])
        #expect(versions.map(\.isDeleteMarker) == [true, false, false, false, true, false])
        #expect(versions.map(\.isOnlyVersion) == [false, false, false, false, true, false])
        #expect(versions.map(\.newerNoncurrent) == [0, 0, 1, 2, 0, 0])
        #expect(versions.allSatisfy { $0.isLatest == ($0.noncurrentSinceMs == 0) })
        (scope.latestOnly, scope.skipsUploads) = (true, true)
        let latest = try pages(limit: limit, scope: scope)
        #expect(latest.flatMap(\.versions).map(\.tags) == [tagged.putObject.tags])
        #expect(latest.flatMap(\.uploads).isEmpty)
    }

    @Test mutating func `damage belongs to one version and ends with it`() throws {
        try set(.enabled)
        let (old, new) = (try put("a"), try put("a"))
        let findings = [(old.id, old), (new.id, new), (new.id, old)].map { id, version in
            ProtoFinding.with {
                $0.address = ProtoBodyAddress(bucket: 1, key: Data("a".utf8), version: id)
                ($0.witness, $0.damage) = (version.chunks[0], .noCopy)
            }
        }
        let record = make.range { $0.recordFindings.findings = findings }
        #expect(try apply(record).findings.outdated == [2])
        try delete("a")
        #expect(try damaged.map(\.version) == [old.id, new.id])
        try delete("a", version: new.id)
        #expect(try damaged.map(\.version) == [old.id])
    }

    @Test mutating func `a part's damage and repair follow it into a noncurrent version`() throws {
        try set(.enabled)
        let (create, upload) = make.createUpload("m")
        let part = make.putPart(1, of: upload, key: "m", size: 9 << 20, etag: "e")
        var finding = ProtoFinding()
        finding.address = ProtoBodyAddress(bucket: 1, key: Data("m".utf8), upload: upload)
        (finding.witness, finding.damage) = (part.putPart.part.body.chunkIDs[0], .badCopy)
        finding.lacking = [Data(repeating: 1, count: 16)]
        let record = make.range { $0.recordFindings.findings = [finding] }
        for command in [create, part, record] { try apply(command) }
        let complete = make.complete(upload, key: "m", parts: [(1, "e")], size: 9 << 20)
        let id = try apply(complete).version
        try put("m")
        #expect(try damaged.map(\.version) == [id])
        #expect(
            try store.runQuery { $0.listRepairs.limit = 0 }.repairs.rows.map(\.isUnreferenced) == [
                false
            ])
        try delete("m", version: id)
        #expect(try damaged.isEmpty)
        #expect(
            try store.runQuery { $0.listRepairs.limit = 0 }.repairs.rows.map(\.isUnreferenced) == [
                true
            ])
    }
}
