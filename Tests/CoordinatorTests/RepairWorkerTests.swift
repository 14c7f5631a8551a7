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

/// A range with a repair queue and nothing else, led by this node.
private final class RepairQueue: Consensus {
    private let rows: Mutex<[ProtoRepairRow]>
    /// Behind which row each page began.
    let pages = Mutex<[UInt64]>([])

    init(_ rows: [ProtoRepairRow]) { self.rows = Mutex(rows) }

    var count: Int { rows.withLock { $0.count } }

    func propose(
        _ range: RangeID, _ command: [UInt8], deadline: NIODeadline
    ) async -> ConsensusOutcome {
        guard let done = try? ProtoRangeCommand(serializedBytes: command).repairDone.rows else {
            return .uncertain
        }
        rows.withLock { rows in rows.removeAll { done.contains($0.row) } }
        return .done([])
    }

    func query(
        _ range: RangeID, _ query: [UInt8], deadline: NIODeadline
    ) async -> ConsensusOutcome {
        guard let page = try? ProtoRangeQuery(serializedBytes: query).listRepairs else {
            return .uncertain
        }
        pages.withLock { $0.append(page.afterRow) }
        let found = rows.withLock { rows in
            Array(rows.lazy.filter { $0.row > page.afterRow }.prefix(Int(page.limit)))
        }
        let answer = ProtoRangeAnswer.with { $0.repairs.rows = found }
        guard let bytes: [UInt8] = try? answer.serializedBytes() else { return .uncertain }
        return .done(bytes)
    }

    func localAnswer(_ range: RangeID, _ query: [UInt8]) async throws -> [UInt8] { [] }
    func isLeader(_ range: RangeID) -> Bool { true }
    func rules(of range: RangeID) -> Int { 1 }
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

/// A storage node that has, or fetches, a good copy of every chunk, or has no room for any.
private final class Holder: Sendable {
    let node: NodeID
    let listener: PortListener
    let server: WireServer
    let askCount = Mutex(0)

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
        routes.on(.chunkPull) { call in
            self.askCount.withLock { $0 += 1 }
            call.respond { _ in
                ProtoPullChunksReply.with {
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
                consensus: queue, addresses: addresses, clocks: clocks, told: { map }),
            backlog: RepairBacklog(), pool: pool, clocks: clocks, logger: logger)
    }

    /// All of them hold the first partition.
    private func map(_ holders: [Holder]) -> ClusterState {
        var map = ClusterState()
        let isTaken = map.apply(
            .with { changes in
                changes.revision = 1
                changes.epoch = 1
                changes.nodes = holders.map { holder in
                    .with {
                        $0.id = holder.node.data
                        $0.role = .storage
                        $0.address = "127.0.0.1:\(holder.listener.port)"
                        $0.membership = .member
                    }
                }
                changes.partitions = [.with { $0.nodes = holders.map(\.node.data) }]
            })
        precondition(isTaken)
        return map
    }

    /// One of them may have copied the partition from that node.
    @Test(arguments: [false, true])
    func `once the node that lacked a copy has one, the other holders are asked`(stillLacks: Bool)
        async throws
    {
        let holders = [
            try await Holder(2, lacks: stillLacks), try await Holder(3), try await Holder(4),
        ]
        let queue = RepairQueue([
            .with {
                $0.row = 1
                $0.chunk = ChunkID(high: 0, low: 1).data
                $0.node = holders[0].node.data
            }
        ])
        var place = RepairPlace()
        // Nobody tells the newest map here, so the row stays.
        _ = try? await worker(queue, map(holders)).round(RangeID(rawValue: 1), &place)
        #expect(holders.allSatisfy { $0.askCount.withLock { $0 } > 0 })
        for holder in holders { await holder.stop() }
    }

    @Test func `a full node is asked once in a round, and not for each chunk that it lacks`()
        async throws
    {
        let holders = [try await Holder(2, isFull: true), try await Holder(3)]
        let queue = RepairQueue(
            (1...UInt64(20)).map { row in
                .with {
                    $0.row = row
                    $0.chunk = ChunkID(high: 0, low: row).data
                    $0.node = holders[0].node.data
                }
            })
        var place = RepairPlace()
        let count = try await worker(queue, map(holders))
            .round(RangeID(rawValue: 1), &place)
        #expect(count == 0 && queue.count == 20)
        #expect(holders[0].askCount.withLock { $0 } == 1)
        #expect(holders[1].askCount.withLock { $0 } == 0)
        for holder in holders { await holder.stop() }
    }

    @Test func `a good copy is not read again while another holder is away`() async throws {
        let holders = [try await Holder(2), try await Holder(3, isFull: true)]
        let queue = RepairQueue(
            (1...UInt64(5)).map { row in
                .with {
                    $0.row = row
                    $0.chunk = ChunkID(high: 0, low: row).data
                    $0.node = holders[0].node.data
                }
            })
        let worker = try worker(queue, map(holders))
        var place = RepairPlace()
        for round in 1...3 {
            #expect(try await worker.round(RangeID(rawValue: 1), &place) == 0)
            #expect(place.after == 0)
            // Whether the other one is back is asked in each round, once.
            #expect(holders[1].askCount.withLock { $0 } == round)
        }
        #expect(holders[0].askCount.withLock { $0 } == 5)
        for holder in holders { await holder.stop() }
    }

    @Test func `rows that can't be made good keep none behind them waiting`() async throws {
        let perRound = CoordinatorLimits.repairPagesPerRound * CoordinatorLimits.repairRowsPerPage
        // No node holds their partitions; the last one needs no copy any more.
        let queue = RepairQueue(
            (1...UInt64(perRound) + 1).map { row in
                .with {
                    $0.row = row
                    $0.chunk = ChunkID(high: 0, low: row).data
                    $0.node = NodeID(high: 0, low: 2).data
                    $0.isUnnamed = row > perRound
                }
            })
        let worker = try worker(queue)
        let range = RangeID(rawValue: 1)
        var place = RepairPlace()
        #expect(try await worker.round(range, &place) == 0)
        #expect(try await worker.round(range, &place) == 1)
        #expect(queue.count == perRound)
        // At the end of the queue it begins again.
        #expect(try await worker.round(range, &place) == 0)
        #expect(queue.pages.withLock { $0.count { $0 == 0 } } == 1)
        #expect(try await worker.round(range, &place) == 0)
        #expect(queue.pages.withLock { $0.count { $0 == 0 } } == 2)
    }
}
