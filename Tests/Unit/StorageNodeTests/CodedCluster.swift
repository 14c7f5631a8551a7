import ClusterView
import Core
import ErasureCoding
import Foundation
import Logging
import Messages
import NIOCore
import NIOPosix
import Synchronization
import Testing
import Wire

@testable import ChunkStore
@testable import StorageNode

/// Six storage nodes on loopback, with one 3+2 partition on the first five.
final class CodedCluster {
    struct Chunk {
        let id: ChunkID
        let bytes: Int
        let fragments: [ByteBuffer]
    }

    private final class Addresses: Sendable {
        let all = Mutex<[NodeID: String]>([:])
    }

    let partition = PartitionID(number: 3, profile: ErasureProfile("3+2"))!
    let ids = (1...6 as ClosedRange<UInt64>).map { NodeID(high: 0, low: $0) }
    let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
    private(set) var nodes: [ChunkPuller] = []
    private(set) var epoch: UInt64 = 0
    private var servers: [(WireServer, PortListener)] = []
    private var pools: [WirePool] = []
    private var random = SeededRandom(seed: 1)
    private let addresses = Addresses()
    private let folder = FileManager.default.temporaryDirectory
        .appendingPathComponent("coded-\(UUID().uuidString)")

    static func run(_ body: (CodedCluster) async throws -> Void) async throws {
        let cluster = CodedCluster()
        await #expect(throws: Never.self) {
            for index in cluster.ids.indices { try await cluster.start(index) }
            cluster.setMap()
            try await body(cluster)
            #expect(cluster.nodes.allSatisfy { $0.slots.takenCount == 0 })
        }
        for pool in cluster.pools { await pool.shutdown() }
        for (server, listener) in cluster.servers {
            await listener.close()
            await server.shutdown(deadline: .now())
        }
        for node in cluster.nodes { await node.store.close() }
        try FileManager.default.removeItem(at: cluster.folder)
    }

    private func certificates(_ node: NodeID, _ role: NodeRole) throws -> NodeCertificates {
        try NodeCertificates(
            identity: PeerIdentity(node: node, role: role),
            secrets: [[UInt8](repeating: 7, count: 32)])
    }

    func pool(_ node: NodeID, _ role: NodeRole) throws -> WirePool {
        let pool = WirePool(
            WirePool.Configuration(
                certificates: try certificates(node, role),
                group: MultiThreadedEventLoopGroup.singleton, logger: logger,
                cluster: { ClusterID(high: 0, low: 9) },
                addressOf: { [addresses] node in addresses.all.withLock { $0[node] } }))
        pools.append(pool)
        return pool
    }

    private func start(_ index: Int) async throws {
        let id = ids[index]
        let server = WireServer(
            certificates: try certificates(id, .storage), logger: logger,
            cluster: { ClusterID(high: 0, low: 9) })
        var settings = PortListener.Configuration(
            address: "127.0.0.1:0", group: MultiThreadedEventLoopGroup.singleton, logger: logger)
        settings.wire = server
        let listener = try await PortListener.bind(settings)
        servers.append((server, listener))
        addresses.all.withLock { $0[id] = "127.0.0.1:\(listener.port)" }
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        let store = try await ChunkStore.open(
            directory: "\(folder.path)/\(index)", capacityBytes: 256 << 20)
        nodes.append(
            ChunkPuller(
                store: store, gate: WriteGate(me: id), pool: try pool(id, .storage),
                clocks: SystemClocks(), logger: logger))
    }

    /// Nodes that are down or lost refuse all requests.
    func setMap(
        _ place: [Int] = [0, 1, 2, 3, 4], next: [Int] = [], down: [Int] = [], lost: [Int] = []
    ) {
        epoch += 1
        var changes = ProtoChanges.with { ($0.revision, $0.epoch) = (epoch, epoch) }
        changes.partitions = [
            .with {
                $0.partition = UInt32(partition.rawValue)
                $0.nodes = place.map { ids[$0].data }
                $0.next = next.map { ids[$0].data }
            }
        ]
        changes.nodes = ids.enumerated().map { index, id in
            .with {
                ($0.id, $0.role) = (id.data, .storage)
                $0.membership = lost.contains(index) ? .lost : .member
            }
        }
        var map = ClusterState()
        let isTaken = map.apply(changes)
        #expect(isTaken)
        let stopped = down + lost
        map.apply(
            ids.enumerated().map { index, id in
                .with {
                    ($0.node, $0.isReported) = (id.data, true)
                    $0.state = stopped.contains(index) ? .down : .up
                }
            })
        for (index, node) in nodes.enumerated() {
            node.gate.updateMap(map)
            serve(stopped.contains(index) ? [] : ChunkService.methods, on: index)
        }
    }

    func serve(_ methods: [Wire.Method], on index: Int) {
        let node = nodes[index]
        var routes = WireRoutes()
        routes.on(
            methods, ChunkService(store: node.store, gate: node.gate, puller: node, logger: logger))
        servers[index].0.setRoutes(routes)
    }

    /// - Parameters:
    ///   - slots: By node, the fragment that it gets.
    ///   - blocks: The last one is short.
    func put(_ slots: [Int?], blocks: Int = 3) async throws -> Chunk {
        var content = ByteBuffer()
        for block in 1...blocks {
            content.writeInteger(random.next() as UInt64)
            content.writeRepeatingByte(
                UInt8(block), count: block == blocks ? 100 : Limits.encryptedBlockBytes - 8)
        }
        let layout = try #require(
            partition.profile.flatMap { StripeLayout($0, chunkBytes: content.readableBytes) })
        // The low half chooses the sources: zero takes the lowest slots first.
        let id = ChunkID(partition: partition, createdAt: WallTime(milliseconds: 0), using: &random)
        let chunk = Chunk(
            id: ChunkID(high: id.high, low: 0), bytes: layout.chunkBytes,
            fragments: StripeEncoder.fragments(of: content, layout))
        for case (let node, let slot?) in zip(nodes, slots) {
            let begun = try node.store.beginWrite(
                chunk.id, bytes: layout.fragmentBytes(of: slot), owner: chunk.id.bytes,
                fragment: FragmentInfo(slot: slot, chunkBytes: chunk.bytes))
            let write = try #require(begun)
            try await node.store.append(chunk.fragments[slot], to: write)
            _ = try await write.commit()
        }
        return chunk
    }

    /// By node, the slot of its good fragment, whose bytes and owner record are checked.
    func slots(_ chunk: Chunk) -> [Int?] {
        nodes.map { node in
            guard let reader = try? node.store.open(chunk.id), let info = reader.fragment,
                let bytes = try? reader.read(0..<reader.blockCount)
            else { return nil }
            let isSame = ByteBuffer(bytes: bytes) == chunk.fragments[info.slot]
            #expect(isSame && reader.owner == chunk.id.bytes && info.chunkBytes == chunk.bytes)
            return info.slot
        }
    }

    /// Changes the last byte of a node's fragment.
    func corrupt(_ chunk: Chunk, on index: Int) throws {
        let location = try nodes[index].store.open(chunk.id).location
        let file = try nodes[index].store.files.file(location.segment)
        let last = location.offset + location.headerBytes + location.payloadBytes - 1
        try file.write(try file.read(last..<last + 1).map { $0 ^ 1 }, at: last)
    }

    func repair(_ chunk: Chunk, on index: Int) async -> ChunkPuller.Outcome? {
        await nodes[index].repair([chunk.id: []])[chunk.id]
    }

    /// Pulls the partition to the sixth node.
    func move(from sources: [Int]) async throws -> ProtoPullPartitionReply {
        let reply = try await nodes[5].pullPartition(
            .with {
                ($0.partition, $0.epoch) = (UInt32(partition.rawValue), epoch)
                $0.sources = sources.map { ids[$0].data }
            })
        #expect(reply.status == .done)
        return reply
    }

    /// - Returns: Whether none is left.
    func clearStrays(on index: Int) async -> Bool {
        let node = nodes[index]
        let strays = StrayChunks(
            me: ids[index], store: node.store, gate: node.gate, pool: node.pool,
            clocks: node.clocks, logger: logger, graceMilliseconds: 0)
        return await strays.clear([partition]) == 0
    }
}
