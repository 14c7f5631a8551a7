import Catalogue
import Core
import Foundation
import Messages
import Raft
import RaftLog
import Synchronization
import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite(.timeLimit(.minutes(5))) struct CatalogueRebuildTests {
    private struct Killed: Error {}

    private let node = CatalogueRebuild.Node(
        nodeName: "c1", address: "127.0.0.1:9000", zone: "a", version: "test")

    private func rebuild(_ path: String, at milliseconds: Int64 = 5_000) -> CatalogueRebuild {
        var rebuild = CatalogueRebuild(
            directory: path, now: WallTime(milliseconds: milliseconds), random: .system)
        rebuild.freeBytes = { nil }
        return rebuild
    }

    @discardableResult
    private func recover(_ rebuild: CatalogueRebuild) throws -> CatalogueRebuild.Outcome {
        _ = try rebuild.finishInterrupted()
        try rebuild.stageSurvivor(try rebuild.survivor())
        return try rebuild.commit(.init(.recover, reason: "from c1"), as: node)
    }

    @discardableResult
    private func restore(
        _ rebuild: CatalogueRebuild, from source: SurvivorFixture
    ) throws -> CatalogueRebuild.Outcome {
        _ = try rebuild.finishInterrupted()
        try rebuild.beginRestore(bytes: 0)
        for range in SurvivorFixture.ranges {
            try rebuild.directory.copy(
                source.path + "/catalogue/\(range).sqlite", to: rebuild.stagedPath(of: range))
        }
        return try rebuild.commit(
            .init(.restore, reason: String(repeating: "é", count: 300)), as: node)
    }

    /// Opens the directory as a starting node does.
    private func started(_ path: String, _ outcome: CatalogueRebuild.Outcome) throws -> ProtoChanges
    {
        var random = Randomness.system
        let directory = try DataDirectory.open(path: path, role: .coordinator, using: &random)
        #expect(
            directory.identity
                == NodeIdentity(node: outcome.node, cluster: outcome.cluster, role: .coordinator))
        let proposal = try #require(try FormationStore(directory: path).load().proposal)
        #expect(proposal.members.map(\.node) == [outcome.node])
        #expect(proposal.incarnation == outcome.incarnation)
        #expect(proposal.settings == SurvivorFixture.settings)
        #expect(GroupsStartedMarker(directory: path).exists)
        let log = try RaftLog(
            disk: ReadOnlyLogDisk(real: FileDisk(directory: path + "/raft-log")), seed: 1)
        for range in SurvivorFixture.ranges {
            let store = try SurvivorFixture.open(range, in: path)
            defer { store.close() }
            let group = try GroupRecovery(range: range, first: .none, store: store, log: log)
            #expect(group.note.membership == Membership(voters: [outcome.node]))
            #expect(group.recovery.entries.isEmpty)
            #expect(store.featureVersion == FeatureVersion.floor)
        }
        let system = try SystemStore.open(path: path + "/catalogue/system.sqlite")
        defer { system.close() }
        return try system.changes(since: 0)
    }

    /// A rebuild that is killed after its `count`th step.
    private func killed(_ path: String, after count: Int) -> CatalogueRebuild {
        var rebuild = rebuild(path)
        let steps = StepCounter()
        rebuild.directory.afterStep = { _ in if steps.next() == count { throw Killed() } }
        return rebuild
    }

    private func expectStartIsRefused(_ path: String) {
        var random = Randomness.system
        let error = #expect(throws: DataDirectoryError.self) {
            try DataDirectory.open(path: path, role: .coordinator, using: &random)
        }
        #expect(error?.description.contains("run the same command again") == true)
    }

    @Test func `recover applies the whole log and makes a new node the only voter`() throws {
        let old = try SurvivorFixture()
        let before = try old.files()
        let survivor = try rebuild(old.path).survivor()
        #expect(survivor.positions.map(\.index) == [4, 2, 2])
        #expect(survivor.positions.allSatisfy { $0.isVoter && $0.term == 2 })
        #expect(try old.files() == before)
        let outcome = try recover(rebuild(old.path))
        #expect(outcome.node != old.me && outcome.cluster == old.cluster)
        #expect(outcome.incarnation == 5_000 && outcome.finalizedUpgrade)
        let state = try started(old.path, outcome)
        #expect(state.buckets.map(\.name) == ["applied", "logged"])
        #expect(state.timeline == 5_000)
        #expect(state.hold.isSet && state.hold.cause == .recover && state.hold.reason == "from c1")
        let members = state.nodes.filter { $0.role == .coordinator && $0.membership != .left }
        #expect(members.map(\.id) == [outcome.node.data])
    }

    @Test func `recover can be run again after every step`() throws {
        for count in 1...100 {
            let old = try SurvivorFixture()
            do {
                try recover(killed(old.path, after: count))
                #expect(count > 15)
                return
            } catch is Killed {}
            expectStartIsRefused(old.path)
            let state = try started(old.path, try recover(rebuild(old.path)))
            #expect(state.buckets.map(\.name) == ["applied", "logged"], "step \(count)")
        }
        Issue.record("recover never completed")
    }

    @Test func `restore can be run again after every step, and after its end`() throws {
        let source = try SurvivorFixture()
        for count in 1...100 {
            let path = source.root + "/restored-\(count)"
            try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
            var first: CatalogueRebuild.Outcome?
            do { first = try restore(killed(path, after: count), from: source) } catch is Killed {
                expectStartIsRefused(path)
            }
            let outcome = try restore(rebuild(path), from: source)
            let state = try started(path, outcome)
            #expect(state.buckets.map(\.name) == ["applied"] && state.hold.cause == .restore)
            guard let first else { continue }
            #expect(count > 15 && outcome.incarnation == first.incarnation + 1)
            return
        }
        Issue.record("restore never completed")
    }

    @Test func `restore never replaces a catalogue that may be the only one`() throws {
        let (source, target) = (try SurvivorFixture(), try SurvivorFixture())
        let refusal = RebuildError.holdsCatalogue(path: target.path, cluster: target.cluster)
        #expect(throws: refusal) { try restore(rebuild(target.path), from: source) }
        try recover(rebuild(target.path))
        #expect(throws: refusal) { try restore(rebuild(target.path), from: source) }

        let path = source.root + "/restored"
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        let outcome = try restore(rebuild(path), from: source)
        let log = try RaftLog(
            disk: FileDisk(directory: path + "/raft-log"), segmentBytes: 1 << 16, seed: 1)
        let vote = HardState(term: Term(rawValue: 9), votedFor: outcome.node)
        try log.append([GroupWrite(range: .system, hardState: vote)])
        try log.sync()
        #expect(throws: RebuildError.holdsCatalogue(path: path, cluster: source.cluster)) {
            try restore(rebuild(path), from: source)
        }
    }

    @Test func `the incarnation increases even if the clock goes back`() throws {
        let old = try SurvivorFixture()
        #expect(try recover(rebuild(old.path, at: 9_000)).incarnation == 9_000)
        let second = try recover(rebuild(old.path, at: 10))
        #expect(second.incarnation == 9_001 && !second.finalizedUpgrade)
        var forced = rebuild(old.path)
        forced.incarnationMin = 20_000
        #expect(try recover(forced).incarnation == 20_000)
        forced.incarnationMin = .max
        #expect(throws: RebuildError.incarnationOutOfRange(.max)) { try recover(forced) }
    }

    @Test func `a refused recovery leaves the directory as it was`() throws {
        func expectRefusal(
            _ text: String, of old: SurvivorFixture,
            _ change: (inout CatalogueRebuild) throws -> Void
        ) throws {
            var rebuild = rebuild(old.path)
            try change(&rebuild)
            let before = try old.files()
            let error = #expect(throws: (any Error).self) { try recover(rebuild) }
            #expect(error.map { "\($0)" }?.contains(text) == true, "\(String(describing: error))")
            try rebuild.abandon()
            #expect(try old.files() == before)
        }
        try expectRefusal("too little free space", of: try SurvivorFixture()) {
            $0.freeBytes = { 1 << 20 }
        }
        try expectRefusal("never received a copy of range-2", of: try SurvivorFixture(lacks: 2)) {
            _ in
        }
        try expectRefusal("set another NODE_ID", of: try SurvivorFixture(storageName: "c1")) { _ in
        }
        try expectRefusal("range-1.sqlite is missing", of: try SurvivorFixture()) {
            try FileManager.default.removeItem(
                atPath: $0.directory.path + "/catalogue/range-1.sqlite")
        }
        try expectRefusal("is damaged", of: try SurvivorFixture()) {
            try Data(repeating: 0xff, count: 8_192)
                .write(to: URL(filePath: $0.directory.path + "/catalogue/range-2.sqlite"))
        }
    }

    @Test func `a lost log is refused unless it is discarded`() throws {
        let old = try SurvivorFixture()
        try FileManager.default.removeItem(atPath: old.path + "/raft-log")
        let rebuild = rebuild(old.path)
        let error = #expect(throws: RebuildError.self) { try rebuild.survivor() }
        #expect(error?.description.contains("--discard-log") == true)
        try rebuild.stageSurvivor(try rebuild.survivor(discardsLog: true))
        let outcome = try rebuild.commit(.init(.recover, reason: ""), as: node)
        #expect(try started(old.path, outcome).buckets.map(\.name) == ["applied"])
    }
}

private final class StepCounter: Sendable {
    private let count = Atomic(0)

    func next() -> Int { count.add(1, ordering: .relaxed).newValue }
}

/// The directory of one of three coordinators. The last entry of each range is only in its log.
private final class SurvivorFixture {
    static let ranges = (0...2).map { RangeID(rawValue: $0) }
    static let settings = FormationProposal.Settings(
        clusterName: "test", replicationFactor: 3, rangeCount: 2, repairDelayMilliseconds: 600)

    let root = NSTemporaryDirectory() + "rebuild-\(UUID().uuidString)"
    let cluster: ClusterID = Randomness.system.identifier()
    let me: NodeID
    var path: String { root + "/old" }

    /// - Parameter lacks: A range of which it has received nothing.
    init(lacks: UInt32? = nil, storageName: String = "s1") throws {
        var random = Randomness.system
        let directory = try DataDirectory.open(
            path: root + "/old", role: .coordinator, using: &random)
        me = directory.identity.node
        try directory.join(cluster)
        for name in ["catalogue", "raft-log"] {
            try FileManager.default.createDirectory(
                atPath: directory.path(of: name), withIntermediateDirectories: true)
        }
        let voters = Membership(voters: [me, random.identifier(), random.identifier()])
        let log = try RaftLog(
            disk: FileDisk(directory: path + "/raft-log"), segmentBytes: 1 << 16, seed: 1)
        let term = Term(rawValue: 2)
        for range in Self.ranges {
            let store = try Self.open(range, in: path)
            defer { store.close() }
            try log.reset(range, to: SnapshotMark(position: .zero, membership: voters))
            if range.rawValue == lacks { continue }
            let payloads = range == .system ? try commands(voters, storageName) : [[], []]
            let entries = payloads.enumerated().map {
                RaftEntry(
                    term: term, index: .zero + ($0 + 1), payload: $1.isEmpty ? .empty : .command($1)
                )
            }
            let state = HardState(term: term, votedFor: me)
            try log.append([GroupWrite(range: range, hardState: state, entries: entries)])
            _ = try store.apply(
                payloads.dropLast().enumerated().map {
                    CatalogueEntry(index: UInt64($0 + 1), payload: $1)
                }, note: StoreNote(term: term, membership: voters).bytes)
        }
        try log.sync()
    }

    deinit { try? FileManager.default.removeItem(atPath: root) }

    static func open(_ range: RangeID, in path: String) throws -> any CatalogueStore {
        let file = path + "/catalogue/\(range).sqlite"
        if range == .system { return try SystemStore.open(path: file) }
        return try RangeStore.open(path: file, range: range)
    }

    func files() throws -> [String: Data?] {
        let names = try FileManager.default.subpathsOfDirectory(atPath: path)
        return Dictionary(
            uniqueKeysWithValues: names.map {
                ($0, FileManager.default.contents(atPath: path + "/" + $0))
            })
    }

    private func commands(_ voters: Membership, _ storageName: String) throws -> [[UInt8]] {
        let initialize = ProtoInitializeCluster.with {
            $0.cluster = cluster.data
            $0.name = Self.settings.clusterName
            $0.settings.replicationFactor = 3
            $0.settings.partitionCount = UInt32(PartitionID.count)
            $0.settings.repairDelayMs = Self.settings.repairDelayMilliseconds
            $0.ranges = [.with { $0.range = 1 }, .with { ($0.range, $0.startBucket) = (2, 9) }]
            $0.coordinators = voters.voters.enumerated().map { number, id in
                .with { ($0.id, $0.name, $0.role) = (id.data, "old\(number)", .coordinator) }
            }
        }
        let storage = ProtoNode.with {
            $0.id = Randomness.system.identifier(NodeID.self).data
            ($0.name, $0.role) = (storageName, .storage)
        }
        let kinds: [ProtoSystemCommand.OneOf_Kind] = [
            .initialize(initialize), .putNode(.with { $0.node = storage }),
            .createBucket(.with { ($0.name, $0.id) = ("applied", 1) }),
            .createBucket(.with { ($0.name, $0.id) = ("logged", 2) }),
        ]
        return try kinds.map { kind in
            let command = ProtoSystemCommand.with {
                $0.id = Randomness.system.identifier(CommandID.self).data
                ($0.timeMs, $0.kind) = (1_000, kind)
            }
            return try command.serializedBytes()
        }
    }
}
