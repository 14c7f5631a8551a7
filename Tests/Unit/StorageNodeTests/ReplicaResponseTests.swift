import ChunkStore
import ClusterView
@_spi(ChunkPartition) import Core
import Foundation
import Logging
import Messages
import NIOPosix
import Synchronization
import Testing
import Wire

@testable import StorageNode

/// How a storage node handles the responses of a partition's replica nodes.
@Suite(.timeLimit(.minutes(2))) struct ReplicaResponseTests {
    private let cluster = ClusterID(high: 0, low: 9)
    private let me = NodeID(high: 0, low: 1)
    private let replicaNode = NodeID(high: 0, low: 2)
    private let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
    private let gate: WriteGate

    init() { gate = WriteGate(me: me) }

    private func certificates(_ node: NodeID) throws -> NodeCertificates {
        try NodeCertificates(
            identity: PeerIdentity(node: node, role: .storage),
            secrets: [[UInt8](repeating: 7, count: 32)])
    }

    /// Gives `body` an empty store, and a pool that reaches a replica node serving `routes`.
    private func withReplicaNode(
        _ routes: WireRoutes, _ body: (ChunkStore, WirePool) async throws -> Void
    ) async throws {
        let server = WireServer(
            certificates: try certificates(replicaNode), logger: logger, cluster: { cluster })
        server.setRoutes(routes)
        var settings = PortListener.Configuration(
            address: "127.0.0.1:0", group: MultiThreadedEventLoopGroup.singleton, logger: logger)
        settings.wire = server
        let listener = try await PortListener.bind(settings)
        let address = "127.0.0.1:\(listener.port)"
        let pool = WirePool(
            WirePool.Configuration(
                certificates: try certificates(me), group: MultiThreadedEventLoopGroup.singleton,
                logger: logger, cluster: { cluster },
                addressOf: { $0 == replicaNode ? address : nil }))
        let folder = FileManager.default.temporaryDirectory
            .appendingPathComponent("holders-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: folder) }
        let store = try await ChunkStore.open(directory: folder.path, capacityBytes: 64 << 20)
        do {
            try await body(store, pool)
        } catch {
            Issue.record(error)
        }
        await pool.shutdown()
        await store.close()
        await listener.close()
        await server.shutdown(deadline: .now())
    }

    /// Only the node that does not respond is reported as unreachable.
    @Test func `a replica node with writes in flight is not reported as unreachable`() async throws
    {
        let downNode = NodeID(high: 0, low: 3)
        var routes = WireRoutes()
        routes.on(.chunkList) { $0.reply(ProtoListChunksReply.with { $0.status = .staleEpoch }) }
        try await withReplicaNode(routes) { store, pool in
            let puller = ChunkPuller(
                store: store, gate: gate, pool: pool, clocks: SystemClocks(), logger: logger)
            let reply = try await puller.pullPartition(
                .with { $0.sources = [replicaNode.data, downNode.data] })
            #expect(reply.status == .staleEpoch)
            #expect(reply.unreachable == [downNode.data])
        }
    }

    @Test func `the first replica node requests a valid copy from the others`() async throws {
        var map = ClusterState()
        let place = ProtoPartitionNodes.with { $0.nodes = [me.data, replicaNode.data] }
        _ = map.apply(ProtoChanges.with { $0.partitions = [place] })
        gate.updateMap(map)
        let isAsked = Atomic(false)
        var routes = WireRoutes()
        routes.on(.chunkRead) { call in
            isAsked.store(true, ordering: .relaxed)
            call.reply(ProtoReadChunkReply.with { $0.status = .notFound })
        }
        try await withReplicaNode(routes) { store, pool in
            let clocks = SystemClocks()
            let puller = ChunkPuller(
                store: store, gate: gate, pool: pool, clocks: clocks, logger: logger)
            let corrupt = CorruptChunks(
                me: me, store: store, gate: gate, puller: puller,
                census: CensusRequests(clocks: clocks), clocks: clocks, logger: logger)
            #expect(await corrupt.replace(ChunkID(high: 0, low: 1)) == .irreparable)
        }
        let wasAsked = isAsked.load(ordering: .relaxed)
        #expect(wasAsked)
    }

    // MARK: Strays

    /// Assigns partition 0 to the other node.
    private func setMap(next: [NodeID] = []) {
        var map = ClusterState()
        let place = ProtoPartitionNodes.with {
            ($0.nodes, $0.next) = ([replicaNode.data], next.map(\.data))
        }
        _ = map.apply(ProtoChanges.with { $0.partitions = [place] })
        gate.updateMap(map)
    }

    /// - Parameter fetches: Whether the replica node succeeds in pulling the offered chunks.
    private func expectStray(
        stays: Bool, fetches: @escaping @Sendable (ProtoPullChunksRequest) -> Bool
    ) async throws {
        setMap()
        var routes = WireRoutes()
        routes.on(.chunkPull) { call in
            call.respond { call in
                let request: ProtoPullChunksRequest = try call.decode()
                return ProtoPullChunksReply.with {
                    $0.status = .done
                    $0.failed = fetches(request) ? [] : request.chunks
                }
            }
        }
        try await withReplicaNode(routes) { store, pool in
            let chunk = ChunkID(high: 0, low: 1)
            _ = try await store.write(chunk, owner: [], payload: [1])
            let strays = StrayChunks(
                me: me, store: store, gate: gate, pool: pool, clocks: SystemClocks(),
                logger: logger, graceMilliseconds: 0)
            _ = await strays.clear([chunk.partition])
            #expect(store.usage.chunkCount == (stays ? 1 : 0))
        }
    }

    @Test func `a stray that is the only copy is pulled from this node, then dropped`() async throws
    {
        try await expectStray(stays: false) { $0.sources.contains(me.data) }
    }

    @Test func `a stray that its replica node could not pull is kept`() async throws {
        try await expectStray(stays: true) { _ in false }
    }

    @Test func `a stray is kept if its partition has begun to move back`() async throws {
        try await expectStray(stays: true) { _ in
            setMap(next: [me])
            return true
        }
    }
}
