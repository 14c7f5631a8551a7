import Core
import Testing

@testable import StorageNode

@Suite struct MissingChunksTests {
    /// In a cluster the census repairs such a chunk too, so simulations do not depend on this.
    @Test func `a partition with no local chunk is compared too`() async throws {
        try await CodedCluster.run { cluster in
            let chunk = try await cluster.put([nil, 1, 2, 3, 4])
            let node = cluster.nodes[0]
            var checkSchedule = StorageNode.CheckSchedule()
            (checkSchedule.firstComparisonDelay, checkSchedule.chunkAgeMin) = (
                .milliseconds(1), .milliseconds(1)
            )
            let missing = MissingChunks(
                me: cluster.ids[0], store: node.store, gate: node.gate, puller: node,
                schedule: checkSchedule,
                census: CensusRequests(clocks: node.clocks), isAcceptedAndFresh: { true },
                recovered: ChunkCount(), clocks: node.clocks, logger: cluster.logger)
            let comparing = Task { try await missing.run() }
            for _ in 0..<3_000 where missing.recovered.chunks == 0 {
                try await Task.sleep(for: .milliseconds(10))
            }
            comparing.cancel()
            await #expect(throws: CancellationError.self) { try await comparing.value }
            #expect(cluster.slots(chunk) == [0, 1, 2, 3, 4, nil])
        }
    }
}
