import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

final class MigrationTablesTests {
    private let scratch: ScratchDirectory
    private let store: SystemStore
    private var make = CommandMaker()

    /// Migration 1 of the buckets `a` and `b`, with the lease under token 7.
    init() throws {
        scratch = try ScratchDirectory(isInMemory: true)
        store = try SystemStore.open(path: scratch.file("system"))
        try run {
            $0.initialize.cluster = Data(repeating: 7, count: 16)
            $0.initialize.settings = .with { ($0.partitionCount, $0.replicationFactor) = (4096, 1) }
            $0.initialize.ranges = [.with { $0.range = 1 }]
        }
        for (version, expected) in [(3, ProtoCatalogueFailure.invalidCommand), (4, .none)] {
            try run { $0.raiseFeatureVersion.version = UInt32(version) }
            let failure = try put(adding: ["a", "b"]) {
                ($0.id, $0.phase, $0.source.url) = (1, .copying, "http://source")
                $0.source.encryptedSecret = Data([1])
            }
            #expect(failure == expected)
        }
        try acquire(7, after: 0)
    }

    @discardableResult
    private func run(_ fill: (inout ProtoSystemCommand) -> Void) throws -> ProtoCatalogueFailure {
        try store.apply(make.system(fill)).failure
    }

    private func runQuery(_ kind: ProtoSystemQuery.OneOf_Kind) throws -> ProtoSystemResponse {
        try store.runQuery { (query: inout ProtoSystemQuery) in query.kind = kind }
    }

    private func state() throws -> ProtoMigrationState {
        try runQuery(.getMigration(.init())).migration
    }

    @discardableResult
    private func put(
        adding names: [String] = [], _ edit: (inout ProtoMigration) -> Void = { _ in }
    ) throws -> ProtoCatalogueFailure {
        var command = ProtoPutMigration()
        (command.migration, command.addBuckets) = (try state().migration, names)
        edit(&command.migration)
        return try run { $0.putMigration = command }
    }

    @discardableResult
    private func acquire(_ token: UInt64, after renewals: UInt64) throws -> ProtoCatalogueFailure {
        try run {
            $0.acquireMigration.migration = 1
            $0.acquireMigration.lease = .with {
                ($0.owner, $0.token, $0.renewals) = (Data(count: 16), token, renewals)
            }
        }
    }

    @discardableResult
    private func record(
        _ token: UInt64 = 7, _ fill: (inout ProtoRecordMigration) -> Void = { _ in }
    ) throws -> ProtoCatalogueFailure {
        try run {
            $0.recordMigration.token = token
            fill(&$0.recordMigration)
        }
    }

    private func create(_ token: UInt64) throws -> ProtoCatalogueFailure {
        try run {
            $0.markMigrationBucket = .with {
                ($0.token, $0.mark, $0.creates, $0.createdMs) = (token, .active, true, 99)
                $0.bucket = .with { ($0.id, $0.name) = (5, "a") }
            }
        }
    }

    @Test func aTakeoverFencesTheFormerHolder() throws {
        #expect(try record() == .none)
        #expect(try acquire(8, after: 1) == .preconditionFailed)
        #expect(try acquire(8, after: 2) == .none)
        #expect(try record { $0.progress.failures = 3 } == .preconditionFailed)
        #expect(try create(7) == .preconditionFailed)
        #expect(try state().progress.failures == 0)
        #expect(try record(8) { $0.releases = true } == .none)
        #expect(try record(0) == .invalidCommand)
    }

    @Test func theFeedCarriesRequestsAndMarksButNoProgress() throws {
        let revision = try state().migration.revision
        try record { $0.progress.failures = 3 }
        #expect(try store.changes(since: 0).revision == revision)
        #expect(try create(7) == .none)
        let changes = try store.changes(since: revision)
        #expect(changes.migrationRevision == revision)
        #expect(changes.buckets.map(\.migration) == [.active])
        #expect(changes.buckets.map(\.createdMs) == [99])
    }

    @Test func oneRunsAtATimeAndItsEndErasesTheKey() throws {
        #expect(try put { $0.id = 2 } == .preconditionFailed)
        #expect(try put { $0.revision -= 1 } == .preconditionFailed)
        try put(adding: ["b", "c"]) { $0.phase = .finished }
        #expect(try state().bucketCount == 3)
        #expect(try state().migration.source == .with { $0.url = "http://source" })
        #expect(try record() == .preconditionFailed)
        #expect(try put { $0.phase = .copying } == .preconditionFailed)
        try put(adding: ["b"]) { ($0.id, $0.phase) = (2, .copying) }
        let list = try runQuery(.listMigrationBuckets(.init())).migrationBuckets
        #expect(list.buckets.map(\.name) == ["b"])
    }

    @Test func failuresAreBoundedAndGoWithALaterPass() throws {
        func fail(_ keys: Range<Int>, pass: UInt64) throws {
            try record {
                $0.failures = keys.map { key in
                    .with { ($0.bucket, $0.key, $0.pass) = ("a", Data("\(key)".utf8), pass) }
                }
            }
        }
        func listed(after row: UInt64 = 0) throws -> [String] {
            try runQuery(.listMigrationFailures(.with { $0.after = row })).migrationFailures
                .failures
                .map { String(decoding: $0.key, as: UTF8.self) }
        }
        for page in 0...100 { try fail(page * 100..<page * 100 + 100, pass: 1) }
        #expect(try listed(after: 9_999) == ["9999"])
        try fail(5..<6, pass: 2)
        var row = ProtoMigrationBucket.with { ($0.name, $0.pass, $0.isPassOver) = ("a", 2, true) }
        (row.counts.failed, row.problem) = (1, "gone")
        try record { $0.buckets = [row] }
        #expect(try listed().count == 100)
        row.problem = ""
        try record { $0.buckets = [row] }
        #expect(try listed() == ["5"])
    }

    @Test func aRestoreEndsTheLeaseAndThePass() throws {
        try run { $0.beginTimeline.timeline = 5_000 }
        #expect(try record() == .preconditionFailed)
        #expect(try state().migration.request == 1)
        #expect(try store.changes(since: 0).migrationRevision > 5_000)
    }
}
