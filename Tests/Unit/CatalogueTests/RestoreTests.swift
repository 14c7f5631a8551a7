import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

struct RestoreTests {
    private let new: VersionedBucket

    init() throws { new = try Self.bucket() }

    private static func bucket() throws -> VersionedBucket {
        let bucket = try VersionedBucket()
        try bucket.apply(bucket.make.raiseFeatureVersion(to: FeatureVersion.interoperability))
        return bucket
    }

    @discardableResult
    private func step(_ step: ProtoRestoreBucket.OneOf_Step, token: UInt64 = 1) throws
        -> ProtoRangeResult
    {
        try new.send {
            $0.restoreBucket = .with { ($0.bucket, $0.token, $0.step) = (1, token, step) }
        }
    }

    private func append(_ rows: [ProtoRestoredRow], at first: Int, token: UInt64 = 1) throws
        -> ProtoCatalogueFailure
    {
        try step(.append(.with { ($0.first, $0.rows) = (UInt64(first), rows) }), token: token)
            .failure
    }

    private func row(_ key: String) -> ProtoRestoredRow {
        var row = ProtoRestoredRow.with { $0.key = Data(key.utf8) }
        row.version.head = CommandMaker.head(9, etag: "e")
        row.version.body = new.make.chunked(9)
        return row
    }

    @Test func `an exported history is restored exactly, also from overlapping batches`() throws {
        let old = try Self.bucket()
        try old.send { ($0.beginImport.bucket, $0.beginImport.migration) = (1, 7) }
        try old.set(.enabled)
        var foreign = ProtoImportVersion.with {
            ($0.bucket, $0.migration, $0.action) = (1, 7, .marker)
        }
        (foreign.key, foreign.head.version) = (Data("0".utf8), Data("foreign".utf8))
        foreign.head.origin.sequence = 5
        try #require(old.send { $0.importVersion = foreign }.failure == .none)
        var random = SeededRandom(seed: 1)
        for _ in 0..<120 {
            let key = "\(random.next() % 5)"
            switch random.next() % 6 {
            case 0: try old.set(Bool.random(using: &random) ? .enabled : .suspended)
            case 1: try old.delete(key)
            case 2: try old.apply(old.make.putInline(key, "text"))
            default: try old.put(key) { $0.tags = VersionedBucket.tags(key) }
            }
        }
        let scratch = try ScratchDirectory(isInMemory: true)
        _ = try old.store.writeSnapshot(to: scratch.file("snapshot"))
        let export = try RangeExport(path: scratch.file("snapshot"))
        let exported = try export.rows(of: 1, for: 1, withUploads: true)
        var rows: [ProtoRestoredRow] = []
        while let row = try exported.next() { rows.append(row) }

        try step(.open(try export.bucket(1).settings))
        for first in stride(from: 0, to: rows.count, by: 5) {
            try #require(append(Array(rows[first...].prefix(8)), at: first) == .none)
        }
        #expect(try step(.finish(UInt64(rows.count))).restore.phase == .finished)
        try old.send { ($0.endImport.bucket, $0.endImport.migration) = (1, 7) }
        #expect(try new.page() == old.page() && new.usage() == old.usage())
        for listed in try old.page().versions {
            let key = String(decoding: listed.key, as: UTF8.self)
            #expect(
                try new.get(key, version: listed.version) == old.get(key, version: listed.version))
        }
    }

    @Test func `a restore never changes a bucket that clients can use`() throws {
        try new.put()
        #expect(try step(.open(.init())).failure == .bucketNotEmpty)
        #expect(try step(.discard(true)).failure == .bucketNotEmpty)
        try new.delete()
        try step(.open(.init()))
        try step(.finish(0))
        #expect(try step(.open(.init())).restore.phase == .finished)
        #expect(try append([row("a")], at: 0) == .invalidBucketState)
        #expect(try step(.discard(true)).failure == .invalidBucketState)
    }

    @Test func `a gap, a superseded writer, a duplicate and a shared chunk are refused`() throws {
        var first = row("a")
        #expect(try append([first], at: 0) == .invalidBucketState)
        try step(.open(.init()))
        #expect(try append([first], at: 1) == .invalidBucketState)
        #expect(try append([first, row("a")], at: 0) == .invalidCommand)
        first.key = Data("b".utf8)
        #expect(try append([first], at: 1) == .invalidCommand)
        #expect(try step(.finish(2)).failure == .invalidBucketState)
        #expect(try step(.open(.init()), token: 2).restore.rows == 1)
        #expect(try append([row("b")], at: 1) == .invalidBucketState)
        #expect(try append([row("b")], at: 1, token: 2) == .none)
    }

    @Test func `a restore's uploads do not go stale, and cancelling it queues every chunk`() throws
    {
        var (locked, upload, part) = (row("a"), row("b"), row("b"))
        locked.version.head.legalHold = .on
        part.partOf = Data(count: 16)
        part.part = .with { ($0.number, $0.size, $0.body) = (1, 9, new.make.chunked(9)) }
        upload.upload = .with { ($0.id, $0.key) = (part.partOf, part.key) }
        try step(.open(.init()))
        try #require(append([locked, upload, part], at: 0) == .none)
        let stale = try new.store.runQuery { $0.listStaleUploads.idleSinceMs = .max }
        #expect(stale.staleUploads.uploads.isEmpty)
        #expect(try step(.discard(true)).restore.phase == .discarded)
        let usage = try new.store.runQuery { $0.usage = .init() }.usage
        #expect([usage.objectCount, usage.uploadCount, usage.garbageCount] == [0, 0, 2])
        #expect(try append([row("c")], at: 3) == .invalidBucketState)
    }
}
