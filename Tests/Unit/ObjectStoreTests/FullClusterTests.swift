import Core
import Testing

@testable import ObjectStore

/// Nodes refuse a write for lack of space before their heartbeats report it.
struct FullClusterTests {
    /// Delivers the heartbeats of `full` during the first pause.
    private struct HeartbeatClocks: Clocks {
        let time: TestClocks
        let cluster: ModelCluster
        let full: [NodeID]
        var wall: WallTime { time.wall }
        var monotonic: MonotonicTime { time.monotonic }

        func sleep(for duration: Duration) async throws {
            cluster.update { snapshot in
                for node in full {
                    snapshot.health[node]?.acceptsWrites = false
                    snapshot.health[node]?.isFull = true
                }
            }
        }
    }

    private func refusal(bytes: Int, reporting count: Int) async throws -> ObjectStoreError? {
        let fixture = StoreFixture(nodeCount: 3)
        try await fixture.makeBucket()
        for node in fixture.nodes { fixture.chunks.set(.full, on: node) }
        let clocks = HeartbeatClocks(
            time: fixture.clocks, cluster: fixture.cluster, full: Array(fixture.nodes.prefix(count))
        )
        let service = ObjectService(
            cluster: fixture.cluster, catalogue: fixture.catalogue, chunks: fixture.chunks,
            keys: fixture.keys, clocks: clocks, random: StoreFixture.seeded(1))
        let request = PutRequest(try fixture.address("k"), length: bytes)
        let error = await #expect(throws: ObjectStoreError.self) {
            try await service.put(request, body: PieceSource(pattern(bytes)))
        }
        #expect(service.memoryBytesUsed == 0)
        #expect(service.chunkWritesInFlight == 0)
        return error
    }

    @Test(arguments: [20_000, 7 << 20])
    func `the first refused write reports that the cluster is full`(bytes: Int) async throws {
        let error = try await refusal(bytes: bytes, reporting: 3)
        #expect(error == .slowDown(.clusterFull))
    }

    @Test(arguments: [0, 1])
    func `while a write quorum reports space, the nodes' reasons are kept`(count: Int) async throws
    {
        let error = try #require(try await refusal(bytes: 20_000, reporting: count))
        #expect("\(error)".contains("refused: full"))
    }
}
