import ClusterView
import Core
import Foundation
import Logging
import Messages
import NIOCore
import Synchronization
import Testing
import Wire

@testable import Coordinator
@testable import RaftGroups

/// Which rows leave the garbage queue, and when, such as while a storage node is down.
@Suite struct GarbageWorkerTests {
    private let range = RangeID(rawValue: 1)

    @Test func `garbage on a node that is down does not block later rows`() async throws {
        let downNode = NodeID(high: 0, low: 1)
        let page = CoordinatorLimits.garbageRowsPerPage
        let hiding = CoordinatorLimits.garbagePagesPerRound * page
        var random = SeededRandom(seed: 1)
        // The node holds partition 0. Partition 1 has no replica nodes, so it needs no
        // confirmation.
        let rows = (0...hiding).map { number in
            let partition = PartitionID(rawValue: number < hiding ? 0 : 1)!
            let chunk = ChunkID(
                partition: partition, createdAt: WallTime(milliseconds: 1), using: &random)
            return ProtoGarbageRow.with {
                $0.row = UInt64(number + 1)
                $0.chunks = [chunk.data]
                $0.isLastBatch = true
            }
        }
        let consensus = GarbageQueue(rows: rows, replicaNode: downNode)
        let mirror = try await mirror(of: consensus)
        let worker = try worker(consensus, mirror)
        var place = GarbageCursor()
        let first = try await worker.round(range, &place)
        #expect(first == 0)
        let second = try await worker.round(range, &place)
        #expect(second == 1)
        #expect(consensus.count == hiding)
        // The cursor returns to the start, because the node may be back.
        #expect(place.after == 0)
    }

    /// It may have copied the chunk already.
    @Test func `garbage waits for the destination of a move that has just begun`()
        async throws
    {
        var random = SeededRandom(seed: 1)
        let chunk = ChunkID(
            partition: PartitionID(rawValue: 1)!, createdAt: WallTime(milliseconds: 1),
            using: &random)
        let row = ProtoGarbageRow.with {
            $0.row = 1
            $0.chunks = [chunk.data]
        }
        let consensus = GarbageQueue(rows: [row], replicaNode: NodeID(high: 0, low: 1))
        let mirror = try await mirror(of: consensus)
        consensus.isMoving.store(true, ordering: .relaxed)
        var place = GarbageCursor()
        #expect(try await worker(consensus, mirror).round(range, &place) == 0)
        #expect(consensus.count == 1)
    }

    @Test func `garbage that a second replica does not confirm is not deleted`() async throws {
        let consensus = GarbageQueue(
            rows: [.with { ($0.row, $0.isLastBatch) = (1, true) }],
            replicaNode: NodeID(high: 0, low: 1))
        let worker = try await worker(
            consensus, mirror(of: consensus), witness: .init(isEmpty: true))
        var place = GarbageCursor()
        await #expect(throws: Unconfirmed.disputed) { try await worker.round(range, &place) }
        #expect(consensus.count == 1)
    }

    /// The grace period is a minute, and the queue is sampled every 30 seconds.
    @Test func `a row is eligible once this node has had it for the grace period`() {
        var place = GarbageCursor()
        var known: [UInt64] = []
        for (look, newest) in [5, 7, 9, 9, 0, 12].enumerated() {
            let time = MonotonicTime(milliseconds: 1000 + 30_000 * UInt64(look))
            #expect(place.isSampleDue(at: time, grace: 60_000))
            place.recordSample(UInt64(newest), at: time)
            let sooner = MonotonicTime(milliseconds: time.milliseconds + 14_999)
            #expect(!place.isSampleDue(at: sooner, grace: 60_000))
            known.append(place.lastAgedRow(at: time, grace: 60_000))
        }
        #expect(known == [0, 0, 5, 7, 9, 9])
    }

    /// If the row's timestamp decided, a gateway whose clock is behind would have overwritten
    /// chunks deleted while they are still being read.
    @Test func `a row waits the grace period on the leader's clock, whatever its timestamp`()
        async throws
    {
        let clocks = ManualClocks()
        let row = ProtoGarbageRow.with {
            $0.row = 1
            $0.queuedMs = 1
            $0.isLastBatch = true
        }
        let consensus = GarbageQueue(rows: [row], replicaNode: NodeID(high: 0, low: 1))
        let mirror = try await mirror(of: consensus)
        let worker = try worker(consensus, mirror, clocks, graceMilliseconds: 60_000)
        var place = GarbageCursor()
        consensus.isLeading.store(false, ordering: .relaxed)
        #expect(try await worker.round(range, &place) == 0)
        clocks.advance(milliseconds: 59_999)
        consensus.isLeading.store(true, ordering: .relaxed)
        #expect(try await worker.round(range, &place) == 0)
        // Time spent as a follower counts, so frequent leader changes do not delay collection.
        clocks.advance(milliseconds: 1)
        consensus.isLeading.store(false, ordering: .relaxed)
        #expect(try await worker.round(range, &place) == 0)
        consensus.isLeading.store(true, ordering: .relaxed)
        #expect(try await worker.round(range, &place) == 1)
        #expect(consensus.count == 0)
    }

    @Test func `garbage is collected even if no coordinator stays up for the grace period`()
        async throws
    {
        // Since 1970, in milliseconds.
        let fence: Int64 = 1_000_000_000
        let grace: Int64 = 60_000
        let times = [fence - grace - 1, fence - grace, fence - grace - 1]
        let rows = times.enumerated().map { index, time in
            ProtoGarbageRow.with {
                $0.row = UInt64(index + 1)
                $0.queuedMs = time
                $0.isLastBatch = true
            }
        }
        let consensus = GarbageQueue(rows: rows, replicaNode: NodeID(high: 0, low: 1))
        let clocks = ManualClocks()
        let mirror = try await mirror(of: consensus)
        let worker = try worker(consensus, mirror, clocks, graceMilliseconds: grace)
        var place = GarbageCursor()
        #expect(try await worker.round(range, &place) == 0)
        consensus.fence.store(UInt32(fence / 1000), ordering: .relaxed)
        // A fence in the future does not cut the grace period short.
        #expect(try await worker.round(range, &place) == 0)
        clocks.advance(milliseconds: 1_000_000_000)
        place = GarbageCursor()
        #expect(try await worker.round(range, &place) == 1)
        // A row behind one that is too young waits with it.
        #expect(try await worker.round(range, &place) == 0)
        #expect(consensus.count == 2)
    }

    private func mirror(of consensus: GarbageQueue) async throws -> SystemMirror {
        let mirror = SystemMirror(
            consensus: consensus, addresses: AddressBook(), clocks: SystemClocks(),
            leaderState: { ClusterState() })
        try await mirror.refresh()
        return mirror
    }

    private func worker(
        _ consensus: GarbageQueue, _ mirror: SystemMirror, _ clocks: any Clocks = SystemClocks(),
        graceMilliseconds: Int64 = 0, witness: FakeWitness = FakeWitness()
    ) throws -> GarbageWorker {
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        return GarbageWorker(
            consensus: consensus, witnesses: witness, mirror: mirror,
            pool: try .withoutAddresses(logger), clocks: clocks,
            logger: logger, graceMilliseconds: graceMilliseconds)
    }
}

/// The garbage queue of one range, and a map in which one node holds partition 0.
private final class GarbageQueue: Consensus {
    private let rows: Mutex<[ProtoGarbageRow]>
    private let replicaNode: NodeID
    /// Whether partition 1 moves to the node.
    let isMoving = Atomic(false)
    let isLeading = Atomic(true)
    /// The sweep fence, in seconds.
    let fence = Atomic<UInt32>(0)

    init(rows: [ProtoGarbageRow], replicaNode: NodeID) {
        self.rows = Mutex(rows)
        self.replicaNode = replicaNode
    }

    var count: Int { rows.withLock { $0.count } }
    var now: NIODeadline { .now() }
    var isBehind: Bool { false }
    var ranges: [RangeID] { [.system, RangeID(rawValue: 1)] }

    func propose(
        _ range: RangeID, _ command: [UInt8], deadline: NIODeadline
    ) async -> ConsensusOutcome {
        guard let command = try? ProtoRangeCommand(serializedBytes: command) else {
            return .noSuchRange
        }
        let done = Set(command.garbageDone.rows)
        rows.withLock { $0.removeAll { done.contains($0.row) } }
        return .done([])
    }

    func query(
        _ range: RangeID, _ query: [UInt8], deadline: NIODeadline
    ) async -> ConsensusOutcome {
        guard isLeader(range) else { return .notLeader(nil) }
        return .done(respond(range, query))
    }

    func localQuery(_ range: RangeID, _ query: [UInt8]) async throws -> [UInt8] {
        respond(range, query)
    }

    private func respond(_ range: RangeID, _ query: [UInt8]) -> [UInt8] {
        guard range != .system, let query = try? ProtoRangeQuery(serializedBytes: query) else {
            return map
        }
        var response = ProtoRangeResponse()
        rows.withLock { rows in
            let asked = query.listGarbage
            response.garbage.rows = Array(
                rows.filter { $0.row > asked.afterRow && $0.row <= asked.knownRow }
                    .prefix(Int(asked.limit)))
            response.garbage.newestRow = rows.last?.row ?? 0
            response.garbage.fenceS = fence.load(ordering: .relaxed)
        }
        return (try? response.serializedBytes()) ?? []
    }

    private var map: [UInt8] {
        var response = ProtoSystemResponse()
        response.changes.revision = 1
        response.changes.epoch = 1
        response.changes.nodes = [
            .with {
                $0.id = replicaNode.data
                $0.role = .storage
                $0.membership = .member
            }
        ]
        response.changes.partitions = [.with { $0.nodes = [replicaNode.data] }]
        if isMoving.load(ordering: .relaxed) {
            response.changes.revision = 2
            response.changes.epoch = 2
            response.changes.partitions.append(
                .with { ($0.partition, $0.next) = (1, [replicaNode.data]) })
        }
        return (try? response.serializedBytes()) ?? []
    }

    func isLeader(_ range: RangeID) -> Bool { isLeading.load(ordering: .relaxed) }
    func featureVersion(of range: RangeID) -> Int { 1 }
    func state(of range: RangeID) async -> ConsensusState? { nil }
    func change(_ range: RangeID, _ step: VoterPlan.Step, deadline: NIODeadline) async -> Bool {
        false
    }
    func transferLeadership(_ range: RangeID, to node: NodeID) async {}
}

/// Clocks that the test advances.
private final class ManualClocks: Clocks {
    private let passed = Atomic<UInt64>(0)
    var monotonic: MonotonicTime {
        MonotonicTime(milliseconds: 1_000 + passed.load(ordering: .relaxed))
    }
    var wall: WallTime { WallTime(milliseconds: Int64(monotonic.milliseconds)) }
    func advance(milliseconds: UInt64) { passed.wrappingAdd(milliseconds, ordering: .relaxed) }
}
