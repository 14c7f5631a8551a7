import ClusterView
import Core
import Logging
import Messages
import NIOCore
import NIOPosix
import Synchronization
import Testing
import Wire

@testable import Coordinator
@testable import RaftGroups

/// A range with a repair queue and nothing else, led by this node.
private final class RepairQueue: Consensus {
    private let rows: Mutex<[ProtoRepairRow]>
    /// The row after which each page began.
    let pages = Mutex<[UInt64]>([])

    /// Whether it also responds to system range queries, with an unchanged map.
    let servesMap = Atomic(false)

    init(_ rows: [ProtoRepairRow]) { self.rows = Mutex(rows) }

    var count: Int { rows.withLock { $0.count } }

    func propose(
        _ range: RangeID, _ command: [UInt8], deadline: NIODeadline
    ) async -> ConsensusOutcome {
        guard let done = try? ProtoRangeCommand(serializedBytes: command).repairDone.rows else {
            return .uncertain
        }
        let gone = Set(done)
        rows.withLock { rows in rows.removeAll { gone.contains($0.row) } }
        return .done([])
    }

    func query(
        _ range: RangeID, _ query: [UInt8], deadline: NIODeadline
    ) async -> ConsensusOutcome {
        if range == .system, servesMap.load(ordering: .relaxed) { return .done([]) }
        guard let page = try? ProtoRangeQuery(serializedBytes: query).listRepairs else {
            return .uncertain
        }
        pages.withLock { $0.append(page.afterRow) }
        let found = rows.withLock { rows in
            Array(rows.lazy.filter { $0.row > page.afterRow }.prefix(Int(page.limit)))
        }
        let response = ProtoRangeResponse.with { $0.repairs.rows = found }
        guard let bytes: [UInt8] = try? response.serializedBytes() else { return .uncertain }
        return .done(bytes)
    }

    func localQuery(_ range: RangeID, _ query: [UInt8]) async throws -> [UInt8] { [] }
    func isLeader(_ range: RangeID) -> Bool { true }
    func featureVersion(of range: RangeID) -> Int { 1 }
    var now: NIODeadline { .now() }
    var isBehind: Bool { false }
    var ranges: [RangeID] { [] }
    func state(of range: RangeID) async -> ConsensusState? { nil }
    func change(
        _ range: RangeID, _ step: VoterPlan.Step, deadline: NIODeadline
    ) async -> Bool { false }
    func transferLeadership(_ range: RangeID, to node: NodeID) async {}
}

private let cluster = ClusterID(high: 0, low: 9)

/// A stub storage node that has or fetches a valid copy of every chunk, or that is full.
private final class StubStorageNode: Sendable {
    let node: NodeID
    let listener: PortListener
    let server: WireServer
    let pullCount = Mutex(0)
    /// The fragment that it has of any coded chunk, and what it has after each further pull.
    let slots = Mutex<[UInt32?]>([nil])
    /// No source returns a chunk whose id begins with this.
    static let unreadable: UInt64 = 1

    init(_ number: UInt64, isFull: Bool = false, lacks: Bool = false) async throws {
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        node = NodeID(high: 0, low: number)
        server = WireServer(
            certificates: try NodeCertificates(
                identity: PeerIdentity(node: node, role: .storage),
                secrets: [[UInt8](repeating: 7, count: 32)]),
            logger: logger, cluster: { cluster })
        var settings = PortListener.Configuration(
            address: "127.0.0.1:0", group: MultiThreadedEventLoopGroup.singleton, logger: logger)
        settings.wire = server
        listener = try await PortListener.bind(settings)
        var routes = WireRoutes()
        routes.on(.chunkProbe) { call in
            let slot = self.slots.withLock { $0[0] }
            call.respond { _ in
                ProtoProbeChunksReply.with {
                    $0.status = .done
                    ($0.presence, $0.slots) = ([slot == nil ? .absent : .present], [slot ?? 0])
                }
            }
        }
        routes.on(.chunkPull) { call in
            self.slots.withLock { if $0.count > 1 { $0.removeFirst() } }
            self.pullCount.withLock { $0 += 1 }
            call.respond { call in
                let request: ProtoPullChunksRequest = try call.decode()
                return ProtoPullChunksReply.with {
                    $0.failed = request.chunks.filter {
                        ChunkID(bytes: $0)?.high == Self.unreadable
                    }
                    $0.status = isFull ? .full : .done
                    $0.present = isFull || lacks ? 0 : 1
                }
            }
        }
        server.setRoutes(routes)
    }

    func stop() async {
        await listener.close()
        await server.shutdown(deadline: .now())
    }
}

@Suite struct RepairWorkerTests {
    private func worker(
        _ queue: RepairQueue, _ map: ClusterState = ClusterState()
    ) throws -> RepairWorker {
        let addresses = AddressBook()
        addresses.set(map.nodes.values)
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let clocks = SystemClocks()
        let certificates = try NodeCertificates(
            identity: PeerIdentity(node: NodeID(high: 0, low: 1), role: .coordinator),
            secrets: [[UInt8](repeating: 7, count: 32)], clocks: clocks)
        let pool = WirePool(
            WirePool.Configuration(
                certificates: certificates, group: MultiThreadedEventLoopGroup.singleton,
                logger: logger, cluster: { cluster }, addressOf: { addresses.address(of: $0) }))
        return RepairWorker(
            consensus: queue,
            mirror: SystemMirror(
                consensus: queue, addresses: addresses, clocks: clocks, leaderState: { map }),
            backlog: RepairBacklog(), pool: pool, clocks: clocks, logger: logger)
    }

    /// All of them hold the partition.
    private func map(_ replicaNodes: [StubStorageNode], partition: UInt32 = 0, lost: Int? = nil)
        -> ClusterState
    {
        var map = ClusterState()
        let isTaken = map.apply(
            .with { changes in
                changes.revision = 1
                changes.epoch = 1
                changes.nodes = replicaNodes.map { replicaNode in
                    .with {
                        $0.id = replicaNode.node.data
                        $0.role = .storage
                        $0.address = "127.0.0.1:\(replicaNode.listener.port)"
                        $0.membership = .member
                    }
                }
                changes.partitions = [.with { $0.nodes = replicaNodes.map(\.node.data) }]
                changes.partitions[0].partition = partition
                if let lost { changes.nodes[lost].membership = .lost }
            })
        precondition(isTaken)
        return map
    }

    /// One round for one row about a 2+2 chunk, whose replica nodes are numbered from 2.
    private func repairFragments(
        _ slots: [[UInt32?]], row node: UInt64, down: Int? = nil, isLost: Bool = false
    ) async throws -> (pulls: [Int], isDone: Bool) {
        var replicaNodes: [StubStorageNode] = []
        for (index, own) in slots.enumerated() {
            replicaNodes.append(try await StubStorageNode(UInt64(index) + 2))
            replicaNodes[index].slots.withLock { $0 = own }
        }
        let chunk = ChunkID(high: 6 << 48, low: 1)
        let queue = RepairQueue([
            .with { ($0.row, $0.chunk, $0.node) = (1, chunk.data, NodeID(high: 0, low: node).data) }
        ])
        queue.servesMap.store(true, ordering: .relaxed)
        var worker = try worker(
            queue, map(replicaNodes, partition: 6 << 12, lost: isLost ? down : nil))
        worker.down = { [replicaNodes] in down.map { [replicaNodes[$0].node] } ?? [] }
        var place = RepairCursor()
        let count = try await worker.round(RangeID(rawValue: 1), &place)
        for replicaNode in replicaNodes { await replicaNode.stop() }
        return (
            replicaNodes.map { replicaNode in replicaNode.pullCount.withLock { $0 } }, count == 1
        )
    }

    @Test func `a fragment's row stays until all slots differ`() async throws {
        let chain = try await repairFragments([[nil, 0], [2, 1], [0, 2], [3]], row: 2)
        #expect(chain.pulls == [1, 1, 1, 0] && chain.isDone)
        #expect(try await !repairFragments([[1], [1], [2], [3]], row: 2).isDone)
    }

    @Test func `a node that is down does not delay the repair of other fragments`() async throws {
        let slots: [[UInt32?]] = [[0], [1], [2], [nil, 3]]
        let moved = try await repairFragments(slots, row: 9, down: 0)
        #expect(moved.pulls == [0, 0, 0, 1] && !moved.isDone)
        #expect(try await repairFragments(slots, row: 5, down: 0, isLost: true).isDone)
    }

    /// One of them may have copied the partition from that node.
    @Test(arguments: [false, true])
    func `once the missing copy is repaired, the other replica nodes are checked`(stillLacks: Bool)
        async throws
    {
        let replicaNodes = [
            try await StubStorageNode(2, lacks: stillLacks), try await StubStorageNode(3),
            try await StubStorageNode(4),
        ]
        let queue = RepairQueue([
            .with {
                $0.row = 1
                $0.chunk = ChunkID(high: 0, low: 1).data
                $0.node = replicaNodes[0].node.data
            }
        ])
        var place = RepairCursor()
        // The newest map is unavailable here, so the row stays.
        _ = try? await worker(queue, map(replicaNodes)).round(RangeID(rawValue: 1), &place)
        #expect(replicaNodes.allSatisfy { $0.pullCount.withLock { $0 } > 0 })
        for replicaNode in replicaNodes { await replicaNode.stop() }
    }

    @Test func `a full node gets one request per round, not one per missing chunk`()
        async throws
    {
        let replicaNodes = [
            try await StubStorageNode(2, isFull: true), try await StubStorageNode(3),
        ]
        let queue = RepairQueue(
            (1...UInt64(20)).map { row in
                .with {
                    $0.row = row
                    $0.chunk = ChunkID(high: 0, low: row).data
                    $0.node = replicaNodes[0].node.data
                }
            })
        var place = RepairCursor()
        let count = try await worker(queue, map(replicaNodes))
            .round(RangeID(rawValue: 1), &place)
        #expect(count == 0 && queue.count == 20)
        #expect(replicaNodes[0].pullCount.withLock { $0 } == 1)
        #expect(replicaNodes[1].pullCount.withLock { $0 } == 0)
        for replicaNode in replicaNodes { await replicaNode.stop() }
    }

    @Test func `a repaired copy is not read again while another replica node is unavailable`()
        async throws
    {
        let replicaNodes = [
            try await StubStorageNode(2), try await StubStorageNode(3, isFull: true),
        ]
        let queue = RepairQueue(
            (1...UInt64(5)).map { row in
                .with {
                    $0.row = row
                    $0.chunk = ChunkID(high: 0, low: row).data
                    $0.node = replicaNodes[0].node.data
                }
            })
        let worker = try worker(queue, map(replicaNodes))
        var place = RepairCursor()
        for round in 1...3 {
            #expect(try await worker.round(RangeID(rawValue: 1), &place) == 0)
            #expect(place.after == 0)
            // The other node gets one request per round, to check whether it has recovered.
            #expect(replicaNodes[1].pullCount.withLock { $0 } == round)
        }
        #expect(replicaNodes[0].pullCount.withLock { $0 } == 1)
        for replicaNode in replicaNodes { await replicaNode.stop() }
    }

    @Test func `rows that cannot be repaired do not block later rows`() async throws {
        let perPass = CoordinatorLimits.repairRowsPerPass
        // No node holds their partitions; the last one needs no copy any more.
        let queue = RepairQueue(
            (1...UInt64(perPass) + 1).map { row in
                .with {
                    $0.row = row
                    $0.chunk = ChunkID(high: 0, low: row).data
                    $0.node = NodeID(high: 0, low: 2).data
                    $0.isUnreferenced = row > perPass
                }
            })
        let worker = try worker(queue)
        let range = RangeID(rawValue: 1)
        var place = RepairCursor()
        repeat { #expect(try await worker.round(range, &place) == 0) } while place.loadedAt != nil
        // The queue is not read again at once.
        let pageCount = queue.pages.withLock { $0.count }
        #expect(try await worker.round(range, &place) == 0)
        #expect(queue.pages.withLock { $0.count } == pageCount)
        place.pausedUntil = 0
        #expect(try await worker.round(range, &place) == 1)
        #expect(queue.count == perPass)
        // At the end of the queue it begins again.
        #expect(place.after == 0)
    }

    @Test func `a long queue is repaired in batches, around chunks without a source`() async throws
    {
        let replicaNodes = [
            try await StubStorageNode(2), try await StubStorageNode(3),
            try await StubStorageNode(4),
        ]
        let count: UInt64 = 20_000
        let queue = RepairQueue(
            (1...count).map { row in
                .with {
                    $0.row = row
                    $0.chunk =
                        ChunkID(high: row % 10 == 0 ? StubStorageNode.unreadable : 0, low: row).data
                    $0.node = replicaNodes[0].node.data
                }
            })
        queue.servesMap.store(true, ordering: .relaxed)
        let worker = try worker(queue, map(replicaNodes))
        let range = RangeID(rawValue: 1)
        var place = RepairCursor()
        repeat { _ = try await worker.round(range, &place) } while place.loadedAt != nil
        #expect(queue.count == count / 10)
        #expect(worker.backlog.queue(of: range).noSource == count / 10)
        #expect(replicaNodes[0].pullCount.withLock { $0 } <= count / 40)
        for replicaNode in replicaNodes { await replicaNode.stop() }
    }

    @Test func `chunks that can survive the fewest failures go first`() {
        let nodes = (0..<4).map { NodeID(high: 0, low: $0) }
        var map = ClusterState()
        _ = map.apply(
            .with {
                $0.settings.replicationFactor = 3
                $0.partitions = [.with { $0.nodes = nodes[0...2].map(\.data) }]
            })
        func job(_ row: UInt64, chunk: UInt64, node: Int) -> RepairJob {
            RepairJob(row: row, chunk: ChunkID(high: 0, low: chunk), node: nodes[node])
        }
        // Row 1 names a former replica node; rows 3 and 4 are about the same chunk.
        let rows = [
            job(1, chunk: 1, node: 3), job(2, chunk: 2, node: 0), job(3, chunk: 3, node: 0),
            job(4, chunk: 3, node: 1),
        ]
        var pass = RepairPass()
        pass.load(rows, map: map, down: [])
        #expect(pass.lastCopyCount == 2)
        let first = pass.next(3)
        #expect(first.map(\.row) == [3, 4, 2])
        #expect(RepairPass.batches(of: first, map: map).count == 3)
        pass.putBack([first[2]])
        // Rows that were tried stay out, and a node that is down counts as a lost copy.
        pass.load(rows, map: map, down: [nodes[2]])
        #expect(pass.next(9).map(\.isLastCopy) == [true, false])
        #expect(pass.isFinished)
    }
}
