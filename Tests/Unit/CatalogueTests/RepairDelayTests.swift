import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

struct RepairDelayTests {
    private let scratch: ScratchDirectory
    private let store: SystemStore
    private var make = CommandMaker()

    init() throws {
        scratch = try ScratchDirectory()
        store = try SystemStore.open(path: scratch.file("system"))
        _ = try store.apply(
            make.system {
                $0.initialize.cluster = Data(repeating: 7, count: 16)
                $0.initialize.settings.partitionCount = 4096
                $0.initialize.settings.replicationFactor = 3
                $0.initialize.settings.repairDelayMs = 600_000
                $0.initialize.ranges = [.with { $0.range = 1 }]
            })
        _ = try store.apply(
            make.system { $0.raiseFeatureVersion.version = UInt32(FeatureVersion.recovery) })
    }

    private mutating func set(_ delay: Int64, configured: Int64 = 0) throws -> ProtoCatalogueFailure
    {
        let command = make.system {
            ($0.setRepairDelay.delayMs, $0.setRepairDelay.configuredMs) = (delay, configured)
        }
        return try store.apply(command).failure
    }

    @Test mutating func `a change reaches watchers and remembers the configured value`() throws {
        let before = try store.changes(since: 0)
        #expect(try set(30_000) == .none)
        let settings = try store.changes(since: before.revision).settings
        #expect(settings.repairDelayMs == 30_000 && settings.configuredRepairDelayMs == 600_000)
        #expect(settings.replicationFactor == 3)
    }

    @Test mutating func `a repeated setting does not undo a later command`() throws {
        #expect(try set(60_000, configured: 60_000) == .none)
        #expect(try set(30_000) == .none)
        #expect(try set(60_000, configured: 60_000) == .none)
        #expect(try store.changes(since: 0).settings.repairDelayMs == 30_000)
    }

    @Test mutating func `values out of range are refused`() throws {
        for delay in [-1, 0, 9_999, 604_800_001] as [Int64] {
            #expect(try set(delay) == .invalidCommand)
        }
        #expect(try set(30_000, configured: 20_000) == .invalidCommand)
    }

    @Test mutating func `the factor is lowered only on request, from feature version 5`() throws {
        func apply(_ edit: (inout ProtoSystemCommand) -> Void) throws -> ProtoCatalogueFailure {
            try store.apply(make.system(edit)).failure
        }
        let node = ProtoNode.with {
            ($0.id, $0.name, $0.role) = (Data(repeating: 1, count: 16), "s1", .storage)
            ($0.address, $0.zone, $0.capacityBytes, $0.featureVersionMax) = (
                "s1:9000", "a", 1 << 30, 5
            )
        }
        let lower = ProtoRaiseReplication.with { ($0.factor, $0.mayLower) = (1, true) }
        let failures: [ProtoCatalogueFailure] = try [
            apply { $0.putNode.node = node }, apply { $0.raiseFeatureVersion.version = 4 },
            apply { $0.raiseReplication = lower }, apply { $0.raiseFeatureVersion.version = 5 },
            apply { $0.raiseReplication.factor = 1 }, apply { $0.raiseReplication = lower },
        ]
        #expect(failures == [.none, .none, .preconditionFailed, .none, .preconditionFailed, .none])
        #expect(try store.changes(since: 0).settings.replicationFactor == 1)
    }
}
