import Catalogue
import ClusterView
import Core
import Foundation
import Messages
import Placement
import Testing

@testable import Coordinator

/// The life of a pool, with the real system range applying each decision.
final class ErasurePoolTests {
    private let folder = FileManager.default.temporaryDirectory.appendingPathComponent(
        "pools-\(UUID())")
    private let store: SystemStore
    private var state = ClusterState()
    private var time: Int64 = 1_700_000_000_000
    private let profile: ErasureProfile
    private let first: PartitionID

    init() throws {
        let profile = try #require(ErasureProfile("3+2"))
        (self.profile, first) = (profile, try #require(PartitionID(number: 0, profile: profile)))
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        store = try SystemStore.open(path: folder.path + "/system")
    }

    deinit { try? FileManager.default.removeItem(at: folder) }

    private func id(_ number: UInt64) -> NodeID { NodeID(high: 0, low: number) }

    @discardableResult
    private func apply(_ fill: (inout ProtoSystemCommand) -> Void) throws -> ProtoCatalogueFailure {
        let index = store.appliedIndex + 1
        var command = ProtoSystemCommand.with { ($0.id, $0.timeMs) = (id(index).data, time) }
        fill(&command)
        let entry = CatalogueEntry(index: index, payload: try command.serializedBytes())
        let results = try store.apply([entry], note: nil)
        let isUnderstood = state.apply(try store.changes(since: state.revision))
        #expect(isUnderstood)
        return try ProtoSystemResult(serializedBytes: results[0]).failure
    }

    private func form(_ setting: String = "", nodes: UInt64, version: UInt32 = 4) throws {
        try apply {
            $0.initialize.cluster = Data(repeating: 7, count: 16)
            $0.initialize.settings.partitionCount = 4096
            $0.initialize.settings.replicationFactor = 3
            $0.initialize.settings.initialErasureCoding = setting
            $0.initialize.ranges = [.with { $0.range = 1 }]
        }
        try apply { $0.raiseFeatureVersion.version = version }
        for number in 1...nodes { try join(number) }
    }

    @discardableResult
    private func join(_ number: UInt64, machine: String = "") throws -> ProtoCatalogueFailure {
        try apply {
            $0.putNode.node = .with {
                ($0.id, $0.role, $0.machine) = (id(number).data, .storage, machine)
            }
        }
    }

    private func mark(_ number: UInt64, _ membership: ProtoMembership) throws
        -> ProtoCatalogueFailure
    {
        try apply { $0.setMembership = .of(id(number), membership) }
    }

    private func set(_ code: UInt8?, bucket: UInt64 = 0) throws -> ProtoCatalogueFailure {
        try apply {
            $0.setErasureCoding.bucket = bucket
            if let code { $0.setErasureCoding.profile = UInt32(code) }
        }
    }

    private func change(_ command: ProtoChangePartitions?) throws -> ProtoCatalogueFailure {
        var command = try #require(command)
        command.epoch = state.epoch.rawValue
        return try apply { $0.changePartitions = command }
    }

    private func assign(_ nodes: [UInt64]) throws -> ProtoCatalogueFailure {
        try change(.with { $0.assign = [.of(first, nodes: nodes.map(id))] })
    }

    private func begin(_ next: [UInt64]) throws -> ProtoCatalogueFailure {
        try change(.with { $0.begin = [.of(first, next: next.map(id))] })
    }

    private var planner: PartitionPlanner {
        PartitionPlanner(state: state, up: Set(state.nodes.keys))
    }

    private func applySetting(down: [UInt64] = []) throws -> String? {
        let up = Set(state.nodes.keys).subtracting(down.map(id))
        if let command = InitialErasurePlan.command(
            state, up: up, now: WallTime(milliseconds: time))
        {
            #expect(try apply { $0.setErasureCoding = command } == .none)
        }
        return state.erasureProfile?.description
    }

    @Test func `nothing differs from the last release before feature version 4`() throws {
        let long = String(repeating: "m", count: 256)
        try form("3+2", nodes: 5, version: 3)
        #expect(try set(profile.code) == .invalidCommand)
        #expect(try assign([1, 2, 3, 4, 5]) == .invalidCommand)
        #expect(try change(.with { $0.retirePool = 99 }) == .none)
        #expect(try join(6, machine: long) == .none)
        try apply { $0.raiseFeatureVersion.version = 4 }
        #expect(try join(7, machine: long) == .invalidCommand)
        #expect(try applySetting() == "3+2")
    }

    @Test func `a profile waits for its disks, unless an operator replaces it`() throws {
        try form("3+2", nodes: 4)
        #expect(try applySetting() == nil)
        #expect(try set(profile.code) == .preconditionFailed)
        #expect(try set(0) == .none)
        try join(5)
        try apply { $0.setErasureCoding = .with { ($0.profile, $0.isInitial) = (2, true) } }
        #expect(try applySetting() == nil)
        #expect(InitialErasurePlan.note(on: .profile(profile), state) == nil)
        #expect(InitialErasurePlan.note(on: .off, state) == nil)
        #expect(InitialErasurePlan.note(on: .auto, state)?.contains("erasure set auto") == true)
    }

    @Test func `the auto profile widens as nodes join, and then stays fixed`() throws {
        try form("auto", nodes: 3)
        #expect(try applySetting() == nil)
        for (number, expected) in [(4, "2+2"), (5, "3+2")] as [(UInt64, String)] {
            time += InitialErasurePlan.quietMilliseconds - 1
            try join(number)
            #expect(try applySetting() == expected)
        }
        #expect(try applySetting(down: [1]) == "3+2")
        try join(6)
        time += InitialErasurePlan.quietMilliseconds
        #expect(try applySetting(down: [1]) == "3+2")
        #expect(try applySetting() == "3+2" && state.pendingErasureSetting == nil)
    }

    @Test func `the catalogue enforces a coded partition's width and slot order`() throws {
        try form(nodes: 7)
        #expect(try assign([1, 2, 3, 4]) == .invalidCommand)
        #expect(try assign([1, 2, 3, 4, 4]) == .invalidCommand)
        #expect(try assign([1, 2, 3, 4, 5]) == .none)
        #expect(try begin([2, 1, 3, 4, 5]) == .invalidCommand)
        #expect(try begin([2, 6, 3, 4, 5]) == .invalidCommand)
        #expect(try mark(2, .left) == .none && mark(7, .left) == .none)
        #expect(try begin([7, 2, 3, 4, 5]) == .noSuchNode)
        #expect(try begin([6, 2, 3, 4, 5]) == .none)
        #expect(planner.pulls.map(\.lossesTolerated) == [1])
        #expect(try change(planner.commit(done: planner.pullIDs)) == .none)
        #expect(state[first].nodes == [6, 2, 3, 4, 5].map(id))
    }

    @Test func `a drain leaves a disk for each fragment`() throws {
        try form(nodes: 4)
        for number in [5, 6] as [UInt64] { try join(number, machine: "m") }
        #expect(try assign([1, 2, 3, 4, 5]) == .none)
        let machine = state.machine(of: try #require(state.nodes[id(5)]))
        #expect(state.shortage(without: [id(5)]) == nil)
        #expect(state.shortage(without: machine)?.contains("4 storage nodes for the 5") == true)
        #expect(try mark(1, .draining) == .none)
        #expect(try mark(2, .draining) == .preconditionFailed)
    }

    @Test func `a pool is retired only when it is unused, and found empty after its fence`() throws
    {
        var retirement: PoolRetirement { PoolRetirement(state: state, profile: profile) }
        let retire = ProtoChangePartitions.with { $0.retirePool = UInt32(profile.code) }
        try form(nodes: 5)
        #expect(try set(nil) == .invalidCommand && set(15) == .invalidCommand)
        #expect(try set(profile.code, bucket: 9) == .noSuchBucket)
        try apply { $0.createBucket = .with { ($0.id, $0.name) = (9, "b") } }
        #expect(try set(profile.code, bucket: 9) == .none)
        // A pool that is made while disks still join would have to move at once.
        #expect(planner.change(isSettled: false) == nil)
        #expect(try change(planner.change(isSettled: true)?.command) == .none)
        #expect(retirement.command(emptyAt: state.epoch) == nil)

        #expect(try set(nil, bucket: 9) == .none && change(retire) == .preconditionFailed)
        for number in 1...3 as ClosedRange<UInt64> { #expect(try mark(number, .lost) == .none) }
        #expect(retirement.nodesToProbe == nil)
        #expect(try mark(3, .member) == .none && retirement.nodesToProbe?.count == 3)
        let open = state.epoch
        #expect(try change(retirement.command(emptyAt: open)) == .none && retirement.isFenced)
        #expect(planner.commit(done: []) == nil)
        #expect(retirement.command(emptyAt: open)?.cancel.count == 1_024)
        #expect(retirement.command(emptyAt: nil)?.cancel.count == 1_024)

        #expect(try mark(1, .member) == .none && mark(2, .member) == .none)
        #expect(try set(profile.code, bucket: 9) == .none && change(retire) == .preconditionFailed)
        #expect(try set(0, bucket: 9) == .none)
        #expect(try change(retirement.command(emptyAt: state.epoch)) == .none)
        #expect(state.codedPartitions.isEmpty && state.shortage(without: [id(1), id(2)]) == nil)
        #expect(try assign([1, 2, 3, 4, 5]) == .none)
    }
}
