import ChunkStore
import ClusterView
import Core
import Foundation
import Logging
import Messages
import NIOPosix
import Synchronization
import Testing
import Wire

@testable import StorageNode

/// Chunks of partitions that have moved away, and which nodes are contacted about them.
@Suite struct StrayChunksTests {
    private let me = NodeID(high: 0, low: 1)
    private let replicaNodes = (2...4 as ClosedRange<UInt64>).map { NodeID(high: 0, low: $0) }
    private let partitions = [7, 8].map { PartitionID(rawValue: $0)! }

    /// - Parameters:
    ///   - places: The replica nodes of each partition.
    ///   - down: The replica nodes that are down.
    /// - Returns: The nodes that this node tried to contact. None is reachable.
    private func contacted(
        _ places: [[NodeID]], down: [NodeID] = []
    ) async throws -> Set<NodeID> {
        let folder = FileManager.default.temporaryDirectory
            .appendingPathComponent("strays-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: folder) }
        let store = try await ChunkStore.open(directory: folder.path, capacityBytes: 64 << 20)
        var random = SeededRandom(seed: 1)
        for partition in partitions {
            let chunk = ChunkID(
                partition: partition, createdAt: WallTime(milliseconds: 0), using: &random)
            _ = try await store.write(chunk, owner: [], payload: [1])
        }
        var map = ClusterState()
        let isTaken = map.apply(
            .with {
                $0.revision = 1
                $0.partitions = zip(partitions, places).map { partition, nodes in
                    .with {
                        $0.partition = UInt32(partition.rawValue)
                        $0.nodes = nodes.map(\.data)
                    }
                }
            })
        #expect(isTaken)
        map.apply(
            replicaNodes.map { replicaNode in
                .with {
                    $0.node = replicaNode.data
                    $0.state = down.contains(replicaNode) ? .down : .up
                    $0.isReported = true
                }
            })
        let gate = WriteGate(me: me)
        gate.updateMap(map)
        let contacted = ContactedNodes()
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let certificates = try NodeCertificates(
            identity: PeerIdentity(node: me, role: .storage),
            secrets: [[UInt8](repeating: 7, count: 32)], clocks: SystemClocks())
        let pool = WirePool(
            WirePool.Configuration(
                certificates: certificates, group: MultiThreadedEventLoopGroup.singleton,
                logger: logger, cluster: { nil }, addressOf: { contacted.insert($0) }))
        let strays = StrayChunks(
            me: me, store: store, gate: gate, pool: pool, clocks: SystemClocks(), logger: logger,
            graceMilliseconds: 0)
        #expect(await strays.clear(partitions) == partitions.count)
        #expect(store.usage.chunkCount == partitions.count)
        await store.close()
        return contacted.nodes.withLock { $0 }
    }

    private final class ContactedNodes: Sendable {
        let nodes = Mutex<Set<NodeID>>([])

        /// - Returns: No address.
        func insert(_ node: NodeID) -> String? {
            nodes.withLock { _ = $0.insert(node) }
            return nil
        }
    }

    @Test func `no replica node is contacted for a stray while one of them is down`() async throws {
        let places = [[replicaNodes[0], replicaNodes[1]], [replicaNodes[2], replicaNodes[1]]]
        #expect(try await contacted(places, down: [replicaNodes[1]]) == [])
    }

    @Test func `an unresponsive node is not contacted again in the same round`() async throws {
        let places = [[replicaNodes[0], replicaNodes[1]], [replicaNodes[1], replicaNodes[0]]]
        #expect(try await contacted(places).count == 1)
    }

    /// Otherwise a chunk that cannot be pulled in time would block all later strays in every round.
    @Test func `a round starts at a random partition`() async throws {
        let places = [[replicaNodes[0], replicaNodes[1]], [replicaNodes[1], replicaNodes[0]]]
        var first: Set<NodeID> = []
        // The chance of starting at the same partition 64 times is negligible.
        for _ in 0..<64 where first.count < 2 { first.formUnion(try await contacted(places)) }
        #expect(first == [replicaNodes[0], replicaNodes[1]])
    }
}
