import Core
import Messages
import NIOCore
import Testing

@testable import ObjectStore
@testable import ObjectStoreModel

/// Nodes that fail while bytes are on their way.
@Suite(.serialized) struct FaultTests {
    /// A world of three nodes, so that every partition is on all of them.
    private func world() async throws -> World {
        let world = World(nodeCount: 3)
        try await world.makeBucket()
        return world
    }

    @Test(.timeLimit(.minutes(1)))
    func `a reader that stalls until its chunks are deleted gets the new object`() async throws {
        let world = try await world()
        try await world.put("k", pattern(100_000))
        for node in world.nodes { world.chunks.set(.silent, on: node) }
        async let read = world.get("k")
        while world.chunks.state.withLock({ $0.fetchesBegun }) == 0 {
            try await Task.sleep(for: .milliseconds(1))
        }
        try await world.put("k", [1, 2, 3])
        for node in world.nodes { world.chunks.set(.forgetful, on: node) }
        #expect(try await read == [1, 2, 3])
    }

    @Test(arguments: [
        ModelChunks.Fault.unreachable, .full, .dies(afterBytes: 0), .dies(afterBytes: 3_000_000),
    ])
    func `a failed copy is queued for repair by the commit`(fault: ModelChunks.Fault) async throws {
        let world = try await world()
        world.chunks.set(fault, on: world.nodes[1])
        let bytes = pattern(5 << 20)
        try await world.put("k", bytes)
        let chunk = try #require(world.catalogue.referenced.first)
        #expect(world.chunks.copies(of: chunk) == [world.nodes[0], world.nodes[2]])
        let missing = world.catalogue.state.withLock { $0.missing }
        #expect(missing.map(\.chunk) == [chunk.data])
        #expect(missing.map(\.node) == [world.nodes[1].data])
        let got = try await world.get("k")
        #expect(got == bytes)
    }

    @Test func `an unresponsive node delays a small write only by the grace period`() async throws {
        let world = try await world()
        world.chunks.set(.silent, on: world.nodes[2])
        let before = world.clocks.monotonic.milliseconds
        try await world.withTime { try await world.put("k", pattern(20_000)) }
        let missing = world.catalogue.state.withLock { $0.missing }
        #expect(missing.map(\.node) == [world.nodes[2].data])
        #expect(world.clocks.monotonic.milliseconds - before >= ObjectStoreLimits.stragglerWait)
    }

    @Test(.timeLimit(.minutes(1)))
    func `a late node is avoided for the next writes, and its copy holds no memory`() async throws {
        let world = World(nodeCount: 9)
        try await world.makeBucket()
        world.chunks.set(.silent, on: world.nodes[0])
        // On a busy machine the clock can outrun the avoidance, or a healthy node can be late.
        // So the state is checked while the clock is stopped.
        func avoided() -> Set<NodeID> { world.service.avoided.current(now: world.clocks.monotonic) }
        for _ in 0..<200 where avoided() != [world.nodes[0]] {
            try await world.withTime { try await world.put("k", pattern(400_000)) }
            // The straggler's grace outlasts the request.
            world.clocks.advance(by: ObjectStoreLimits.writeGrace)
            world.service.tick()
        }
        try #require(avoided() == [world.nodes[0]])
        let missingCount = world.catalogue.state.withLock { $0.missing.count }
        #expect(missingCount > 0)
        #expect(world.chunks.state.withLock { $0.heldBytes } == 0)
        // Time stands still: whoever waited for it would wait for ever.
        for number in 0..<40 { try await world.put("k\(number)", pattern(400_000)) }
        #expect(world.catalogue.state.withLock { $0.missing.count } == missingCount)
    }

    @Test func `a copy whose flow-control window stays closed is abandoned`() async throws {
        let world = try await world()
        world.chunks.set(.silent, on: world.nodes[0])
        let bytes = pattern(12 << 20)
        try await world.withTime { try await world.put("k", bytes) }
        let missing = world.catalogue.state.withLock { $0.missing }
        #expect(missing.count == 2)
        #expect(missing.allSatisfy { $0.node == world.nodes[0].data })
        // The read may try the unresponsive node first, and then needs its timeout.
        let got = try await world.withTime { try await world.get("k") }
        #expect(got == bytes)
    }

    @Test func `a small chunk that misses its quorum is retried on another partition`() async throws
    {
        let world = World(nodeCount: 9)
        try await world.makeBucket()
        for node in world.nodes.prefix(6) { world.chunks.set(.full, on: node) }
        for index in 0..<20 {
            let bytes = pattern(20_000 + index)
            try await world.put("k\(index)", bytes)
            let got = try await world.get("k\(index)")
            #expect(got == bytes)
        }
        #expect(world.chunks.chunkCount == 20)
    }

    @Test func `a chunk that fails within a stream's window and queue is retried elsewhere`()
        async throws
    {
        let world = World(nodeCount: 9)
        try await world.makeBucket()
        for node in world.nodes.prefix(6) {
            world.chunks.set(.dies(afterBytes: 1_400_000), on: node)
        }
        let bytes = pattern(3 << 20)
        for _ in 0..<3 { try await world.put("k", bytes) }
        let got = try await world.get("k")
        #expect(got == bytes)
    }

    @Test func `a large chunk that loses its quorum late returns a retryable error`() async throws {
        let world = try await world()
        for node in world.nodes.prefix(2) {
            world.chunks.set(.dies(afterBytes: 3 << 20), on: node)
        }
        await #expect(throws: ObjectStoreError.self) { try await world.put("k", pattern(8 << 20)) }
        #expect(world.chunks.chunkCount == 0)
        #expect(world.service.chunkWritesInFlight == 0)
    }

    @Test func `a write fails at once with SlowDown if all storage nodes are down`() async throws {
        let world = try await world()
        world.cluster.update { snapshot in
            for node in snapshot.health.keys { snapshot.health[node]?.state = .down }
        }
        await #expect(
            throws: ObjectStoreError.slowDown(
                "no partition has a write quorum of storage nodes that accept writes")
        ) { try await world.put("k", pattern(20_000)) }
        // What needs no chunk goes on.
        try await world.put("small", pattern(100))
    }

    @Test func `a node known to be down gets no requests`() async throws {
        let world = try await world()
        world.cluster.update { $0.health[world.nodes[0]]?.state = .down }
        try await world.put("k", pattern(20_000))
        #expect(world.chunks.state.withLock { $0.nodes[world.nodes[0]]?.writes } == 0)
        #expect(world.catalogue.state.withLock { $0.missing.count } == 1)
    }

    // MARK: Reading

    @Test(.timeLimit(.minutes(1)))
    func `a read starts with the local copy, and switches if it is slow`() async throws {
        let world = try await world()
        let bytes = pattern(100_000)
        try await world.put("k", bytes)
        world.cluster.update {
            $0.health[world.nodes[0]]?.isSameZone = true
            $0.health[world.nodes[1]]?.isLocal = true
        }
        world.chunks.set(.silent, on: world.nodes[1])
        async let read = world.get("k")
        while world.chunks.state.withLock({ $0.fetchesBegun }) == 0 { await Task.yield() }
        world.clocks.advance(by: ObjectStoreLimits.hedgeMin)
        while world.chunks.state.withLock({ $0.fetchesBegun }) == 1 {
            world.service.tick()
            try await Task.sleep(for: .milliseconds(1))
        }
        #expect(try await read == bytes)
        // The clock is stopped, so a read that asked the node again would never end.
        #expect(try await world.get("k") == bytes)
        #expect(world.service.hedgedReadCount == 1)
        #expect(world.chunks.state.withLock { $0.sources.isEmpty })
    }

    @Test(arguments: [
        ModelChunks.Fault.unreachable, .silent, .dies(afterBytes: 200_000), .corrupt,
        .detectsCorruption, .forgetful,
    ])
    func `a read succeeds when one copy fails`(fault: ModelChunks.Fault) async throws {
        let world = try await world()
        let bytes = pattern(10 << 20)
        try await world.put("k", bytes)
        // Two of three fail, in every place of the order.
        for pair in [[0, 1], [0, 2], [1, 2]] {
            for (index, node) in world.nodes.enumerated() {
                world.chunks.set(pair.contains(index) ? fault : .none, on: node)
            }
            let got = try await world.withTime { try await world.get("k") }
            #expect(got == bytes)
        }
        let reported = world.chunks.state.withLock { Set($0.sources.keys) }
        let isBad = [.corrupt, .detectsCorruption, .forgetful].contains(fault)
        #expect(reported.isEmpty != isBad)
    }

    @Test func `a copy that fails in mid-stream is replaced from the block it failed at`()
        async throws
    {
        let world = try await world()
        let bytes = pattern(8 << 20)
        try await world.put("k", bytes)
        let result = try await world.service.get(GetRequest(try world.address("k")))
        var got: [UInt8] = []
        var reads = 0
        for try await piece in result.body {
            got += piece.readableBytesView
            reads += 1
            // Whoever serves just now stops, and another comes back.
            let bad = world.nodes[reads % 3]
            for node in world.nodes {
                world.chunks.set(node == bad ? .dies(afterBytes: 300_000) : .none, on: node)
            }
        }
        #expect(got == bytes)
        #expect(reads == 8)
        // No block was read twice for each failure: far less than another whole pass.
        #expect(world.chunks.state.withLock { $0.fetchedBytes } < 13 << 20)
    }

    @Test func `a read without an intact copy fails and never returns wrong bytes`() async throws {
        let world = try await world()
        try await world.put("k", pattern(100_000))
        for node in world.nodes { world.chunks.set(.corrupt, on: node) }
        await #expect(throws: ObjectStoreError.self) { try await world.get("k") }
        #expect(world.chunks.state.withLock { $0.sources.count } == 3)
        for node in world.nodes { world.chunks.set(.unreachable, on: node) }
        do {
            _ = try await world.get("k")
            Issue.record("nobody could have answered")
        } catch ObjectStoreError.slowDown {
            // The client may come again.
        }
        #expect(world.service.memoryBytesUsed == 0)
    }
}
