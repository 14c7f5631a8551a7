import ChunkStore
import Core
import Testing

@testable import Simulation

/// What becomes of copies that nobody will ever read.
@Suite struct CorruptCopyTests {
    private let payload = [UInt8]("bytes that nobody needs, and that are found again".utf8)

    /// A cluster, a chunk that its three holders have, and who they are.
    private func withChunk(
        _ change: (inout ClusterSimulation.Settings) -> Void = { _ in },
        _ body: (ClusterSimulation, ChunkID, [SimulatedNode]) throws -> Void
    ) throws {
        var scenario = try #require(Scenario.named("quiet"))
        scenario.settings.sweeps = false
        change(&scenario.settings)
        let simulation = ClusterSimulation(seed: 1, scenario)
        defer { simulation.tearDown() }
        try simulation.startAll()
        try #require(simulation.runUntilReady(atMost: 60_000) != nil)

        let partition = try #require(PartitionID(rawValue: 7))
        let born = WallTime(milliseconds: 1_700_000_000_000)
        let chunk = ChunkID(partition: partition, createdAt: born, using: &simulation.time.random)
        let maps = simulation.nodes.compactMap { $0.process?.follower?.state }
        let map = try #require(maps.first)
        let replicaNodes = map[partition].nodes.compactMap { id in
            simulation.nodes.first { $0.process?.identity.node == id }
        }
        try #require(replicaNodes.count == 3)
        for replicaNode in replicaNodes {
            let store = try store(replicaNode)
            let isWritten = simulation.awaitResult { [payload] in
                (try? await store.write(chunk, owner: [], payload: payload)) != nil
            }
            try #require(isWritten == true)
        }
        try body(simulation, chunk, replicaNodes)
    }

    private func store(_ node: SimulatedNode) throws -> ChunkStore {
        try #require(node.process?.storage?.openStore)
    }

    private func corruptCopy(_ node: SimulatedNode) {
        let disk = node.chunkDisk
        for name in disk.list() {
            if let offset = disk.find(payload, in: name) { disk.flip(name, at: offset) }
        }
    }

    private func isGood(_ chunk: ChunkID, in store: ChunkStore, _ simulation: ClusterSimulation)
        -> Bool
    {
        simulation.time.perform { (try? store.open(chunk).read(0..<1)) == payload }
    }

    @Test func `a corrupt copy is removed if another replica node has a tombstone`() throws {
        try withChunk { simulation, chunk, replicaNodes in
            let stores = try replicaNodes.map(store)
            corruptCopy(replicaNodes[0])
            #expect(throws: ChunkStoreError.corrupt(chunk)) {
                try simulation.time.perform { _ = try stores[0].open(chunk).read(0..<1) }
            }
            #expect(stores[0].corruptChunks == [chunk])

            let isDeleted = simulation.awaitResult { [store = stores[1]] in
                (try? await store.delete([chunk])) != nil
            }
            try #require(isDeleted == true)
            simulation.time.run(until: simulation.time.now + SimulatedTime.milliseconds(30_000))
            #expect(stores[0].corruptChunks.isEmpty)
        }
    }

    @Test func `a corrupt copy is found and replaced without a client read`() throws {
        let checkSchedule = try #require(Scenario.named("neglect")?.settings.checkSchedule)
        try withChunk({ $0.checkSchedule = checkSchedule }) { simulation, chunk, replicaNodes in
            let stores = try replicaNodes.map(store)
            corruptCopy(replicaNodes[0])
            // A look would be a read that finds it.
            simulation.time.run(until: simulation.time.now + SimulatedTime.milliseconds(120_000))
            #expect(stores.map { $0.counters.corruptBlocks > 0 } == [true, false, false])
            for store in stores { #expect(isGood(chunk, in: store, simulation)) }
        }
    }

    @Test func `a missing copy is rebuilt although its loss was never reported`() throws {
        let checkSchedule = try #require(Scenario.named("neglect")?.settings.checkSchedule)
        try withChunk({ $0.checkSchedule = checkSchedule }) { simulation, chunk, replicaNodes in
            let stores = try replicaNodes.map(store)
            let isDropped = simulation.awaitResult { [store = stores[1]] in
                (try? await store.drop([chunk])) != nil
            }
            try #require(isDropped == true)
            simulation.time.run(until: simulation.time.now + SimulatedTime.milliseconds(120_000))
            for store in stores { #expect(isGood(chunk, in: store, simulation)) }
            #expect(replicaNodes.map { $0.process?.storage?.recoveredChunks } == [0, 1, 0])
        }
    }

    @Test func `a locally deleted chunk does not count as missing`() throws {
        let checkSchedule = try #require(Scenario.named("neglect")?.settings.checkSchedule)
        try withChunk({ $0.checkSchedule = checkSchedule }) { simulation, chunk, replicaNodes in
            let store = try store(replicaNodes[1])
            let isDeleted = simulation.awaitResult { (try? await store.delete([chunk])) != nil }
            try #require(isDeleted == true)
            simulation.time.run(until: simulation.time.now + SimulatedTime.milliseconds(120_000))
            #expect(try simulation.time.perform { try store.isDeleted(chunk) })
            #expect(replicaNodes[1].process?.storage?.recoveredChunks == 0)
        }
    }
}
