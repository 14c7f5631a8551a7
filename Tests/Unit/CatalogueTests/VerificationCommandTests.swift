import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

struct VerificationCommandTests {
    private static let node = Data(repeating: 1, count: 16)

    private let scratch: ScratchDirectory
    private let store: SystemStore
    private var make = CommandMaker()

    init() throws {
        scratch = try ScratchDirectory()
        store = try SystemStore.open(path: scratch.file("system"))
        try apply {
            $0.initialize.cluster = Data(repeating: 7, count: 16)
            $0.initialize.settings.partitionCount = 4096
            $0.initialize.settings.replicationFactor = 1
            $0.initialize.ranges = [.with { $0.range = 1 }]
        }
        try apply { $0.putNode.node = .with { ($0.id, $0.role) = (Self.node, .storage) } }
    }

    @discardableResult
    private mutating func apply(
        _ fill: (inout ProtoSystemCommand) -> Void
    ) throws -> ProtoSystemResult {
        try store.apply(make.system(fill))
    }

    private mutating func finalize() throws {
        try apply { $0.raiseFeatureVersion.version = UInt32(FeatureVersion.recovery) }
    }

    private var state: ProtoChanges { get throws { try store.changes(since: 0) } }

    private mutating func moveIncompletely() throws -> ProtoSystemResult {
        let epoch = try state.epoch
        return try apply {
            $0.changePartitions.epoch = epoch
            $0.changePartitions.begin = [.with { $0.next = [Self.node] }]
            $0.changePartitions.commit = [0]
            $0.changePartitions.isIncomplete = true
        }
    }

    @Test mutating func `a census request is numbered by its revision`() throws {
        let epoch = try state.epoch
        try apply {
            $0.changePartitions.epoch = epoch
            $0.changePartitions.assign = [.with { $0.nodes = [Self.node] }]
        }
        #expect(try moveIncompletely().failure == .none)
        try finalize()
        #expect(try state.censusRequest == 0, "release 0.1.0 ignores the flag")
        #expect(try moveIncompletely().revision == state.censusRequest)
        #expect(try apply { $0.requestCensus = .init() }.revision == state.censusRequest)
        let alarm = try state.censusAlarm
        #expect(try alarm == state.censusRequest)
        #expect(try apply { $0.requestCensus.isByOperator = true }.revision == state.censusRequest)
        #expect(try state.censusAlarm == alarm)
        #expect(try apply { $0.beginTimeline.timeline = 1 << 40 }.revision == state.censusRequest)
    }

    @Test mutating func `disk marks only rise and wake no watch`() throws {
        try finalize()
        let revision = try state.revision
        for mark in [5, 3] as [UInt64] {
            try apply {
                $0.raiseDiskMarks.marks = [.with { ($0.node, $0.mark) = (Self.node, mark) }]
            }
        }
        #expect(try store.runQuery { $0.getDiskMark.node = Self.node }.diskMark == 5)
        #expect(try state.revision == revision)
    }

    @Test mutating func `the key ring changes one generation at a time`() throws {
        func put(_ generation: UInt64, bytes: Int = 1) throws -> ProtoCatalogueFailure {
            try apply {
                $0.putKeyRing.generation = generation
                $0.putKeyRing.current.slots = [.with { $0.wrappedKey = Data(count: bytes) }]
            }.failure
        }
        #expect(try put(1) == .invalidCommand)
        try finalize()
        #expect(try put(2) == .preconditionFailed)
        #expect(try put(1) == .none)
        #expect(try put(1) == .preconditionFailed)
        #expect(try put(2, bytes: CatalogueLimits.keyRingBytesMax) == .invalidCommand)
        try apply { $0.setRepairDelay.delayMs = 60_000 }
        #expect(try state.keyRing.generation == 1)
    }

    @Test mutating func `a key's last use only advances, and wakes no watch`() throws {
        try finalize()
        try apply { $0.putAccessKey.key.id = "k" }
        let revision = try state.revision
        for (id, time) in [("k", 5), ("k", 3), ("deleted", 4)] as [(String, Int64)] {
            try apply { $0.recordAccessKeyUses.uses = [.with { ($0.id, $0.timeMs) = (id, time) }] }
        }
        #expect(try state.revision == revision)
        try apply { ($0.setAccessKeyExpiry.id, $0.setAccessKeyExpiry.expiresMs) = ("k", 9) }
        let uses = try store.runQuery { $0.listAccessKeyUses = .init() }.accessKeyUses.uses
        #expect(uses.map(\.timeMs) == [5])
        #expect(try state.accessKeys.map { [$0.expiresMs, $0.lastUsedMs] } == [[9, 0]])
    }
}
