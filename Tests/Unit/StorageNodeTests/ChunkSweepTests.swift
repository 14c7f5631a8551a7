import ChunkStore
import ClusterView
import Core
import Foundation
import Logging
import Messages
import Synchronization
import Testing

@testable import StorageNode

/// One node's sweep against ranges that answer from a dictionary.
@Suite struct ChunkSweepTests {
    private final class Ranges: SweepQuerying {
        struct Range: Sendable {
            var fence: UInt32 = 1_000
            var referenced: Set<ChunkID> = []
            var isDown = false
        }

        struct Unreachable: Error {}

        let ranges = Mutex<[RangeID: Range]>([:])
        let queries = Mutex<[[ChunkID]]>([])
        /// Runs when a range is asked about chunks.
        let onQuery = Mutex<@Sendable () -> Void>({})

        let onCheck = Mutex<@Sendable () throws -> Void>({})

        func isChecked(_ range: RangeID, within age: UInt64, of all: [RangeID]) throws -> Bool {
            try onCheck.withLock { $0 }()
            return true
        }

        func findUnreferenced(
            _ chunks: [ChunkID], in range: RangeID
        ) async throws -> (chunks: [ChunkID], fence: UInt32) {
            queries.withLock { $0.append(chunks) }
            if !chunks.isEmpty { onQuery.withLock { $0 }() }
            let found = ranges.withLock { $0[range] } ?? Range()
            if found.isDown && !chunks.isEmpty { throw Unreachable() }
            let unreferenced = chunks.filter {
                $0.createdSeconds < found.fence && !found.referenced.contains($0)
            }
            return (unreferenced, found.fence)
        }
    }

    /// This node's view, and the one other replica node of every partition.
    private final class Cluster: TombstoneProbing {
        static let me = NodeID(high: 0, low: 1)
        static let peer = NodeID(high: 0, low: 2)

        let state = Mutex(ClusterState())
        let isFresh = Atomic(true)
        /// `nil`: the peer does not answer.
        let tombstones = Mutex<Set<ChunkID>?>([])
        let probeCount = Atomic(0)

        func change(_ body: (inout ProtoChanges) -> Void) {
            var changes = ProtoChanges()
            changes.revision = 1
            changes.ranges = ([1, 2] as [UInt32]).map { number in .with { $0.range = number } }
            changes.partitions = PartitionID.all.map { partition in
                .with {
                    $0.partition = UInt32(partition.rawValue)
                    $0.nodes = [Self.me.data, Self.peer.data]
                }
            }
            body(&changes)
            let isTaken = state.withLock { [changes] in $0.apply(changes) }
            #expect(isTaken)
        }

        func tombstones(of chunks: [ChunkID], on node: NodeID) async -> [ChunkID]? {
            #expect(node == Self.peer && chunks.count <= StorageNodeLimits.chunksPerProbe)
            probeCount.add(1, ordering: .relaxed)
            return tombstones.withLock { $0 }.map { chunks.filter($0.contains) }
        }
    }

    private let cluster = Cluster()
    private let folder = FileManager.default.temporaryDirectory
        .appendingPathComponent("sweep-\(UUID().uuidString)").path
    private let ranges = Ranges()
    private let counters = ChunkCount()

    private func withStore(_ body: (ChunkStore, ChunkSweep) async throws -> Void) async throws {
        try FileManager.default.createDirectory(
            atPath: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let store = try await ChunkStore.open(
            directory: folder, capacityBytes: 256 << 20, name: "sweep", clocks: SystemClocks())
        cluster.change { _ in }
        let sweep = ChunkSweep(
            me: Cluster.me, store: store, sweepClient: ranges, probe: cluster,
            map: { cluster.state.withLock { $0 } },
            isFresh: { cluster.isFresh.load(ordering: .relaxed) }, pause: .seconds(1),
            swept: counters, lastCount: LastSweepCount(), clocks: SystemClocks(),
            logger: Logger(label: "sweep"))
        do {
            try await body(store, sweep)
        } catch {
            await store.close()
            throw error
        }
        await store.close()
    }

    private func write(_ count: Int, born: UInt32, to store: ChunkStore) async throws -> [ChunkID] {
        var random = SeededRandom(seed: UInt64(born))
        let chunks = (0..<count).map { number in
            let partition = PartitionID(rawValue: UInt16(number * 37 % PartitionID.count))!
            let time = WallTime(milliseconds: Int64(born) * 1000)
            return ChunkID(partition: partition, createdAt: time, using: &random)
        }
        try await withThrowingTaskGroup(of: Void.self) { group in
            for chunk in chunks {
                group.addTask {
                    let outcome = try await store.write(chunk, owner: [], payload: [1, 2, 3])
                    #expect(outcome == .written)
                }
            }
            try await group.waitForAll()
        }
        return chunks
    }

    private func stored(_ chunks: [ChunkID], in store: ChunkStore) throws -> [ChunkID] {
        try chunks.filter { try store.contains($0) }
    }

    @Test func `only unreferenced chunks from before every range's sweep fence are deleted`()
        async throws
    {
        try await withStore { store, sweep in
            let old = try await write(40, born: 500, to: store)
            let middle = try await write(10, born: 800, to: store)
            let young = try await write(10, born: 2_000, to: store)
            ranges.ranges.withLock {
                $0[RangeID(rawValue: 1)] = .init(fence: 1_000, referenced: Set(old[..<10]))
                $0[RangeID(rawValue: 2)] = .init(fence: 700, referenced: Set(old[10..<20]))
            }
            try await sweep.round()
            #expect(try stored(old, in: store) == Array(old[..<20]))
            #expect(try stored(middle, in: store) == middle)
            #expect(try stored(young, in: store) == young)
            #expect(counters.chunks == 20)
            #expect(cluster.probeCount.load(ordering: .relaxed) == 0)
            // The deletion leaves a tombstone, so the chunk cannot be written or copied here again.
            #expect(try store.isDeleted(old[30]))
        }
    }

    @Test func `nothing is deleted while a range does not respond`() async throws {
        try await withStore { store, sweep in
            let old = try await write(20, born: 500, to: store)
            ranges.ranges.withLock { $0[RangeID(rawValue: 2)] = .init(isDown: true) }
            await #expect(throws: Ranges.Unreachable.self) { try await sweep.round() }
            #expect(try stored(old, in: store) == old)
            ranges.ranges.withLock { $0[RangeID(rawValue: 2)] = nil }
            try await sweep.round()
            #expect(try stored(old, in: store) == [])
        }
    }

    @Test func `chunks stay until a check has passed, and the ranges are then queried again`()
        async throws
    {
        try await withStore { store, sweep in
            let old = try await write(5, born: 500, to: store)
            ranges.onCheck.withLock { $0 = { throw Ranges.Unreachable() } }
            await #expect(throws: Ranges.Unreachable.self) { try await sweep.round() }
            #expect(try stored(old, in: store) == old)
            ranges.onCheck.withLock {
                $0 = {
                    ranges.ranges.withLock {
                        $0[RangeID(rawValue: 1)] = .init(referenced: [old[0]])
                    }
                }
            }
            try await sweep.round()
            #expect(try stored(old, in: store) == [old[0]])
        }
    }

    @Test func `many chunks are queried in batches`() async throws {
        try await withStore { store, sweep in
            let count = StorageNodeLimits.sweepBatch + 200
            let old = try await write(count, born: 500, to: store)
            cluster.change { $0.hold.releasedMs = 600_000 }
            try await sweep.round()
            #expect(try stored(old, in: store) == [])
            let queries = ranges.queries.withLock { $0.map(\.count) }
            #expect(queries.allSatisfy { $0 <= StorageNodeLimits.sweepBatch })
            #expect(queries.reduce(0, +) == 4 * count)
        }
    }

    @Test func `rounds start at a random point, so interrupted ones miss nothing for long`()
        async throws
    {
        try await withStore { store, sweep in
            let old = try await write(40, born: 500, to: store)
            ranges.ranges.withLock { $0[RangeID(rawValue: 1)] = .init(referenced: Set(old)) }
            var firsts: Set<ChunkID> = []
            for _ in 0..<20 where firsts.count < 2 {
                ranges.queries.withLock { $0 = [] }
                try await sweep.round()
                let queries = ranges.queries.withLock { $0 }.flatMap { $0 }
                #expect(Set(queries) == Set(old))
                if let first = queries.first { firsts.insert(first) }
            }
            #expect(firsts.count == 2)
        }
    }

    @Test func `before the cluster has ranges nothing is swept`() async throws {
        try await withStore { store, sweep in
            let old = try await write(3, born: 500, to: store)
            cluster.state.withLock { $0 = ClusterState() }
            try await sweep.round()
            #expect(try stored(old, in: store) == old)
        }
    }

    private func interrupt(by cause: ChunkSweep.Interruption) {
        switch cause {
        case .stale: cluster.isFresh.store(false, ordering: .relaxed)
        case .hold: cluster.change { $0.hold.isSet = true }
        case .timeline: cluster.change { $0.timeline = 1_800_000_000_000 }
        case .unconfirmed, .unchecked: Issue.record("no state of the cluster causes \(cause)")
        }
    }

    @Test(arguments: [ChunkSweep.Interruption.stale, .hold])
    func `no round starts during a hold or with a stale view`(cause: ChunkSweep.Interruption)
        async throws
    {
        try await withStore { store, sweep in
            let old = try await write(3, born: 500, to: store)
            interrupt(by: cause)
            try await sweep.round()
            #expect(ranges.queries.withLock { $0.isEmpty })
            #expect(try stored(old, in: store) == old)
        }
    }

    @Test(arguments: [ChunkSweep.Interruption.stale, .hold, .timeline])
    func `a round whose responses may be obsolete deletes nothing`(
        cause: ChunkSweep.Interruption
    ) async throws {
        try await withStore { store, sweep in
            let old = try await write(3, born: 500, to: store)
            ranges.onQuery.withLock { $0 = { interrupt(by: cause) } }
            await #expect(throws: cause) { try await sweep.round() }
            #expect(try stored(old, in: store) == old)
        }
    }

    @Test func `the sweep brake keeps all chunks until the hold is released`() async throws {
        try await withStore { store, sweep in
            let old = try await write(1_050, born: 500, to: store)
            cluster.tombstones.withLock { $0 = nil }
            try await sweep.round()
            #expect(try stored(old, in: store) == old)
            #expect(cluster.probeCount.load(ordering: .relaxed) == 1, "asked once, in vain")
            #expect(sweep.lastCount.problem(in: sweep.map())?.contains("1050 of 1050") == true)
            cluster.change { $0.hold.releasedMs = 501_000 }
            #expect(sweep.lastCount.problem(in: sweep.map()) == nil)
            try await sweep.round()
            #expect(try stored(old, in: store) == [])
        }
    }

    @Test func `chunks that another replica node has deleted do not count towards the brake`()
        async throws
    {
        try await withStore { store, sweep in
            let old = try await write(1_050, born: 500, to: store)
            cluster.tombstones.withLock { $0 = Set(old[..<50]) }
            try await sweep.round()
            #expect(sweep.lastCount.problem(in: sweep.map())?.contains("1000 of 1050") == true)
            cluster.tombstones.withLock { $0 = Set(old[..<526]) }
            try await sweep.round()
            #expect(sweep.lastCount.problem(in: sweep.map()) == nil)
            #expect(try stored(old, in: store) == [])
        }
    }

    @Test func `a round that finds more than it can remember walks twice`() async throws {
        try await withStore { store, sweep in
            let old = try await write(30, born: 500, to: store)
            ranges.ranges.withLock { $0[RangeID(rawValue: 2)] = .init(referenced: Set(old[..<10])) }
            var forgetful = sweep
            forgetful.rememberedMax = 19
            try await forgetful.round()
            #expect(try stored(old, in: store) == Array(old[..<10]))
            #expect(ranges.queries.withLock { $0.map(\.count) } == [0, 0, 30, 30, 30, 30])
        }
    }

    @Test func `a node sweeps four times in SWEEP_AGE, within bounds`() {
        #expect(ChunkSweep.pause(age: .seconds(2)) == StorageNodeLimits.sweepPauseMin)
        #expect(ChunkSweep.pause(age: .seconds(3600)) == .seconds(900))
        #expect(ChunkSweep.pause(age: .seconds(30 * 86400)) == StorageNodeLimits.sweepPauseMax)
        StorageNodeLimits.check()
    }
}
