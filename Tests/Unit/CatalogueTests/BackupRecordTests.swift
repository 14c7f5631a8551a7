import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

struct BackupRecordTests {
    private let scratch: ScratchDirectory
    private let store: SystemStore
    private var make = CommandMaker()

    init() throws {
        scratch = try ScratchDirectory()
        store = try SystemStore.open(path: scratch.file("system"))
        try apply {
            $0.initialize.cluster = Data(repeating: 7, count: 16)
            $0.initialize.settings.partitionCount = 4096
            $0.initialize.settings.replicationFactor = 3
            $0.initialize.ranges = [.with { $0.range = 1 }]
        }
        #expect(try begin("early") == .invalidCommand)
        #expect(try records.isEmpty)
        try apply { $0.raiseFeatureVersion.version = UInt32(FeatureVersion.recovery) }
    }

    @discardableResult
    private mutating func apply(
        _ fill: (inout ProtoSystemCommand) -> Void
    ) throws -> ProtoCatalogueFailure {
        try store.apply(make.system(fill)).failure
    }

    /// - Parameter previous: Makes it a scheduled backup.
    @discardableResult
    private mutating func begin(_ id: String, after previous: String? = nil) throws
        -> ProtoCatalogueFailure
    {
        try apply {
            $0.beginBackup.record.id = id
            $0.beginBackup.record.isScheduled = previous != nil
            $0.beginBackup.record.intervalMs = previous == nil ? 0 : 1000
            $0.beginBackup.previous = previous ?? ""
        }
    }

    @discardableResult
    private mutating func change(_ id: String, _ change: ProtoChangeBackup.OneOf_Change) throws
        -> ProtoCatalogueFailure
    {
        try apply { ($0.changeBackup.id, $0.changeBackup.change) = (id, change) }
    }

    private var records: [ProtoBackupRecord] {
        get throws {
            try store.runQuery { (query: inout ProtoSystemQuery) in query.listBackups = .init() }
                .backups
                .backups
        }
    }

    @Test mutating func `a failure to prune is recorded from feature version 5 on`() throws {
        try begin("a", after: "")
        try change("a", .completeBytes(1))
        #expect(try change("a", .pruneFailure("in use")) == .invalidCommand)
        try apply { $0.raiseFeatureVersion.version = UInt32(FeatureVersion.integrity) }
        try change("a", .pruneFailure("in use"))
        #expect(try records.map(\.pruneFailure) == ["in use"])
    }

    @Test mutating func `a backup with data needs feature version 4, and no pin afterwards`() throws
    {
        for id in ["before", "after"] {
            try apply { ($0.beginBackup.record.id, $0.beginBackup.record.data) = (id, .init()) }
            try apply {
                ($0.changeBackup.id, $0.changeBackup.renewLease) = (id, true)
                $0.changeBackup.data.bytes = 5
            }
            #expect(try records.last?.pin == .held)
            try change(id, .completeBytes(1))
            try apply { $0.raiseFeatureVersion.version = UInt32(FeatureVersion.interoperability) }
        }
        #expect(try records.map(\.data.bytes) == [0, 5])
        #expect(try records.map(\.pin) == [.held, .none])
    }

    @Test mutating func `one backup holds the lease at a time`() throws {
        #expect(try begin("a") == .none)
        #expect(try begin("b") == .preconditionFailed)
        #expect(try change("a", .delete(true)) == .preconditionFailed)
        #expect(try change("a", .releasePin(.lowSpace)) == .preconditionFailed)
        #expect(try change("a", .completeBytes(5)) == .none)
        #expect(try change("a", .completeBytes(5)) == .none)
        #expect(try change("a", .fail("late")) == .preconditionFailed)
        #expect(try begin("b") == .none)
        try change("b", .fail("a manual backup leaves no record"))
        #expect(try records.map(\.id) == ["a"])
    }

    @Test mutating func `gateways that find a backup due together begin only one`() throws {
        try begin("a", after: "")
        try change("a", .completeBytes(5))
        #expect(try begin("b", after: "") == .preconditionFailed)
        #expect(try begin("b", after: "a") == .none)
    }

    @Test mutating func `a backup that lost its lease cannot complete`() throws {
        try begin("a", after: "")
        try change("a", .fail("the lease expired"))
        #expect(try change("a", .renewLease(true)) == .preconditionFailed)
        #expect(try change("a", .completeBytes(5)) == .preconditionFailed)
        #expect(try records.map(\.pin) == [ProtoPinState.none])
        try apply { $0.endBackupSchedule = .init() }
        #expect(try records.map(\.intervalMs) == [0])
    }

    @Test mutating func `a released pin is never held again`() throws {
        try begin("a")
        try change("a", .completeBytes(5))
        try change("a", .extendPinMs(9))
        try change("a", .extendPinMs(3))
        #expect(try records[0].pinExpiresMs == 9)
        try change("a", .releasePin(.expired))
        #expect(try change("a", .extendPinMs(99)) == .preconditionFailed)
        #expect(try change("a", .releasePin(.held)) == .invalidCommand)
    }

    @Test mutating func `a new timeline ends the lease, and a restored backup keeps its pin`()
        throws
    {
        try begin("restored")
        try apply { ($0.beginTimeline.timeline, $0.beginTimeline.cause) = (100, .restore) }
        #expect(try begin("copied", after: "") == .none)
        try apply { ($0.beginTimeline.timeline, $0.beginTimeline.cause) = (200, .rollback) }
        #expect(try records.map(\.state) == [.complete, .failed])
        #expect(try records.map(\.pin) == [.held, ProtoPinState.none])
    }

    @Test mutating func `records are limited, and pinned ones are never dropped`() throws {
        for number in 0..<20 {
            try begin("f\(number)", after: number == 0 ? "" : "f\(number - 1)")
            try change("f\(number)", .fail("no"))
        }
        #expect(try records.count == CatalogueLimits.failedBackupsMax)
        for number in 0..<CatalogueLimits.backupsMax {
            try begin("\(number)")
            try change("\(number)", .completeBytes(1))
        }
        #expect(try begin("more") == .tooMany)
        try change("7", .releasePin(.expired))
        #expect(try begin("more") == .none)
        #expect(try records.count { $0.pin == .held } == CatalogueLimits.backupsMax)
    }
}
