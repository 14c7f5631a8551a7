import ChunkStore
import ClusterView
import Core
import Foundation
import Logging
import Messages
import NIOCore
import NIOPosix
import Testing
import Wire

@testable import StorageNode

/// Deletions on hold, probes and owner records, over the node protocol.
@Suite(.timeLimit(.minutes(2))) struct ChunkServiceTests {
    private struct Node {
        let store: ChunkStore
        let gate: WriteGate
        let pool: WirePool
    }

    private let cluster = ClusterID(high: 0, low: 9)
    private let me = NodeID(high: 0, low: 1)
    private let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

    private func certificates(_ node: NodeID, _ role: NodeRole) throws -> NodeCertificates {
        try NodeCertificates(
            identity: PeerIdentity(node: node, role: role),
            secrets: [[UInt8](repeating: 7, count: 32)])
    }

    private func withNode(calledBy role: NodeRole, _ body: (Node) async throws -> Void) async throws
    {
        let server = WireServer(
            certificates: try certificates(me, .storage), logger: logger, cluster: { cluster })
        var settings = PortListener.Configuration(
            address: "127.0.0.1:0", group: MultiThreadedEventLoopGroup.singleton, logger: logger)
        settings.wire = server
        let listener = try await PortListener.bind(settings)
        let address = "127.0.0.1:\(listener.port)"
        let pool = WirePool(
            WirePool.Configuration(
                certificates: try certificates(NodeID(high: 0, low: 2), role),
                group: MultiThreadedEventLoopGroup.singleton, logger: logger, cluster: { cluster },
                addressOf: { _ in address }))
        let folder = FileManager.default.temporaryDirectory
            .appendingPathComponent("service-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: folder) }
        let store = try await ChunkStore.open(directory: folder.path, capacityBytes: 256 << 20)
        let gate = WriteGate(me: me)
        let puller = ChunkPuller(
            store: store, gate: gate, pool: pool, clocks: SystemClocks(), logger: logger)
        var routes = WireRoutes()
        routes.on(
            ChunkService.methods,
            ChunkService(store: store, gate: gate, puller: puller, logger: logger))
        server.setRoutes(routes)
        await #expect(throws: Never.self) {
            try await body(Node(store: store, gate: gate, pool: pool))
        }
        await pool.shutdown()
        await listener.close()
        await server.shutdown(deadline: .now())
        await store.close()
    }

    /// In order, three to a partition; each has its id as its owner record.
    private func write(_ count: Int, to store: ChunkStore) async throws -> [ChunkID] {
        let chunks = (0..<UInt64(count)).map { ChunkID(high: ($0 / 3) << 53, low: $0 + 1) }
        try await withThrowingTaskGroup(of: Void.self) { group in
            for chunk in chunks {
                group.addTask { _ = try await store.write(chunk, owner: chunk.bytes, payload: [1]) }
            }
            try await group.waitForAll()
        }
        return chunks
    }

    @Test(arguments: [NodeRole.coordinator, .gateway], [false, true])
    func `during a hold only gateways may delete`(role: NodeRole, isOnHold: Bool) async throws {
        try await withNode(calledBy: role) { node in
            let chunks = try await write(1, to: node.store)
            var state = ClusterState()
            let isTaken = state.apply(ProtoChanges.with { $0.hold.isSet = isOnHold })
            #expect(isTaken)
            node.gate.updateMap(state)
            let reply = try? await node.pool.call(
                .chunkDelete, to: me,
                ProtoDeleteChunksRequest.with { $0.chunks = [chunks[0].data] },
                deadline: node.pool.now + .seconds(30), as: ProtoDeleteChunksReply.self)
            let isRefused = isOnHold && role == .coordinator
            #expect(reply?.status == (isRefused ? nil : .done))
            #expect(try node.store.contains(chunks[0]) == isRefused)
        }
    }

    @Test(arguments: [100, 1 << 20], [false, true])
    func `a chunk is stored only if it matches its checksum`(size: Int, isDamaged: Bool)
        async throws
    {
        try await withNode(calledBy: .gateway) { node in
            var map = ClusterState()
            _ = map.apply(ProtoChanges.with { $0.partitions = [.with { $0.nodes = [me.data] }] })
            node.gate.updateMap(map)
            let chunk = ChunkID(high: 0, low: 1)
            let payload = [UInt8](repeating: 7, count: size)
            var bytes = ByteBuffer(bytes: payload)
            bytes.writeInteger(CRC32C.of(payload))
            if isDamaged { bytes.setInteger(UInt8(8), at: 50) }
            let request = ProtoWriteChunkRequest.with {
                ($0.chunk, $0.bytes, $0.isChecksummed) = (chunk.data, UInt32(size), true)
            }
            let stream = node.pool.open(
                .chunkWrite, to: me, request, deadline: node.pool.now + .seconds(30))
            stream.enqueue(bytes, end: true)
            let reply = try await stream.reply(as: ProtoWriteChunkReply.self)
            #expect(reply.status == (isDamaged ? .invalid : .done))
            #expect(try node.store.contains(chunk) == !isDamaged)
        }
    }

    @Test(arguments: [-1, 0, 1])
    func `a chunk of several windows is stored only at its announced length`(excess: Int)
        async throws
    {
        try await withNode(calledBy: .gateway) { node in
            var map = ClusterState()
            _ = map.apply(ProtoChanges.with { $0.partitions = [.with { $0.nodes = [me.data] }] })
            node.gate.updateMap(map)
            let chunk = ChunkID(high: 0, low: 1)
            let size = 3_000_000
            let request = ProtoWriteChunkRequest.with {
                ($0.chunk, $0.bytes) = (chunk.data, UInt32(size))
            }
            let stream = node.pool.open(
                .chunkWrite, to: me, request, deadline: node.pool.now + .seconds(60))
            stream.enqueue(ByteBuffer(repeating: 7, count: size + excess), end: true)
            let reply = try await stream.reply(as: ProtoWriteChunkReply.self)
            #expect(reply.status == (excess == 0 ? .done : .invalid))
            #expect(try node.store.contains(chunk) == (excess == 0))
        }
    }

    @Test func `a probe distinguishes copies, tombstones and absent chunks`() async throws {
        try await withNode(calledBy: .storage) { node in
            func probe(_ ids: [Data]) async throws -> [ProtoChunkPresence] {
                try await node.pool.call(
                    .chunkProbe, to: me, ProtoProbeChunksRequest.with { $0.chunks = ids },
                    deadline: node.pool.now + .seconds(30), as: ProtoProbeChunksReply.self
                ).presence
            }
            let chunks = try await write(3, to: node.store)
            try await node.store.delete([chunks[1]])
            try await node.store.drop([chunks[2]])
            #expect(try await probe(chunks.map(\.data)) == [.present, .tombstone, .absent])
            await #expect(throws: WireError.self) { try await probe([Data(count: 15)]) }
            await #expect(throws: WireError.self) {
                try await probe(Array(repeating: chunks[0].data, count: 1_001))
            }
        }
    }

    @Test func `ids are listed across partitions, and owner records on request`() async throws {
        try await withNode(calledBy: .gateway) { node in
            func ask(_ request: ProtoChunkOwnersRequest) async throws -> ProtoChunkOwnersReply {
                try await node.pool.call(
                    .chunkOwners, to: me, request, deadline: node.pool.now + .seconds(30))
            }
            let chunks = try await write(1_010, to: node.store)
            let first = try await ask(ProtoChunkOwnersRequest())
            let second = try await ask(.with { $0.after = chunks[999].data })
            #expect(first.isTruncated && !second.isTruncated)
            #expect((first.chunks + second.chunks).map(\.chunk) == chunks.map(\.data))
            try await node.store.delete([chunks[1]])
            let owners = try await ask(.with { $0.chunks = chunks[..<3].map(\.data) })
            #expect(owners.chunks.map(\.owner) == [chunks[0].data, chunks[2].data])
        }
    }
}
