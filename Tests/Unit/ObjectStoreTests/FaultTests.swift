import Core
import Messages
import NIOCore
import Testing

@testable import ObjectStore
@testable import ObjectStoreModel

/// Nodes that fail while bytes are on their way.
@Suite(.serialized) struct FaultTests {
    /// A world of three nodes, so that every partition is on all of them.
    private func fixture() async throws -> StoreFixture {
        let fixture = StoreFixture(nodeCount: 3)
        try await fixture.makeBucket()
        return fixture
    }

    @Test(.timeLimit(.minutes(1)))
    func `a reader that stalls until its chunks are deleted gets the new object`() async throws {
        let setup = try await fixture()
        try await setup.put("k", pattern(100_000))
        for node in setup.nodes { setup.chunks.set(.unresponsive, on: node) }
        async let read = setup.get("k")
        while setup.chunks.state.withLock({ $0.fetchesBegun }) == 0 {
            try await Task.sleep(for: .milliseconds(1))
        }
        try await setup.put("k", [1, 2, 3])
        for node in setup.nodes { setup.chunks.set(.forgetful, on: node) }
        #expect(try await read == [1, 2, 3])
    }

    @Test(arguments: [
        ModelChunks.Fault.unreachable, .full, .failsMidStream(afterBytes: 0),
        .failsMidStream(afterBytes: 3_000_000),
    ])
    func `a failed copy is queued for repair by the commit`(fault: ModelChunks.Fault) async throws {
        let setup = try await fixture()
        setup.chunks.set(fault, on: setup.nodes[1])
        let bytes = pattern(5 << 20)
        try await setup.put("k", bytes)
        let chunk = try #require(setup.catalogue.referenced.first)
        #expect(setup.chunks.copies(of: chunk) == [setup.nodes[0], setup.nodes[2]])
        let missing = setup.catalogue.state.withLock { $0.missing }
        #expect(missing.map(\.chunk) == [chunk.data])
        #expect(missing.map(\.node) == [setup.nodes[1].data])
        let got = try await setup.get("k")
        #expect(got == bytes)
    }

    @Test func `an unresponsive node delays a small write only by the grace period`() async throws {
        let setup = try await fixture()
        setup.chunks.set(.unresponsive, on: setup.nodes[2])
        let before = setup.clocks.monotonic.milliseconds
        try await setup.withTime { try await setup.put("k", pattern(20_000)) }
        let missing = setup.catalogue.state.withLock { $0.missing }
        #expect(missing.map(\.node) == [setup.nodes[2].data])
        #expect(setup.clocks.monotonic.milliseconds - before >= ObjectStoreLimits.stragglerWait)
    }

    @Test(.timeLimit(.minutes(1)))
    func `a late node is avoided for the next writes, and its copy holds no memory`() async throws {
        let fixture = StoreFixture(nodeCount: 9)
        try await fixture.makeBucket()
        fixture.chunks.set(.unresponsive, on: fixture.nodes[0])
        // On a busy machine the clock can outrun the avoidance, or a healthy node can be late.
        // So the state is checked while the clock is stopped.
        func avoided() -> Set<NodeID> {
            fixture.service.avoided.current(now: fixture.clocks.monotonic)
        }
        for _ in 0..<200 where avoided() != [fixture.nodes[0]] {
            try await fixture.withTime { try await fixture.put("k", pattern(400_000)) }
            // The straggler's grace outlasts the request.
            fixture.clocks.advance(by: ObjectStoreLimits.writeGrace)
            fixture.service.tick()
        }
        try #require(avoided() == [fixture.nodes[0]])
        let missingCount = fixture.catalogue.state.withLock { $0.missing.count }
        #expect(missingCount > 0)
        #expect(fixture.chunks.state.withLock { $0.heldBytes } == 0)
        // Time stands still: whoever waited for it would wait for ever.
        for number in 0..<40 { try await fixture.put("k\(number)", pattern(400_000)) }
        #expect(fixture.catalogue.state.withLock { $0.missing.count } == missingCount)
    }

    @Test func `a copy whose flow-control window stays closed is abandoned`() async throws {
        let setup = try await fixture()
        setup.chunks.set(.unresponsive, on: setup.nodes[0])
        let bytes = pattern(12 << 20)
        try await setup.withTime { try await setup.put("k", bytes) }
        let missing = setup.catalogue.state.withLock { $0.missing }
        #expect(missing.count == 2)
        #expect(missing.allSatisfy { $0.node == setup.nodes[0].data })
        // The read may try the unresponsive node first, and then needs its timeout.
        let got = try await setup.withTime { try await setup.get("k") }
        #expect(got == bytes)
    }

    @Test func `a small chunk that misses its quorum is retried on another partition`() async throws
    {
        let fixture = StoreFixture(nodeCount: 9)
        try await fixture.makeBucket()
        for node in fixture.nodes.prefix(6) { fixture.chunks.set(.full, on: node) }
        for index in 0..<20 {
            let bytes = pattern(20_000 + index)
            try await fixture.put("k\(index)", bytes)
            let got = try await fixture.get("k\(index)")
            #expect(got == bytes)
        }
        #expect(fixture.chunks.chunkCount == 20)
    }

    @Test func `a chunk that fails within a stream's window and queue is retried elsewhere`()
        async throws
    {
        let fixture = StoreFixture(nodeCount: 9)
        try await fixture.makeBucket()
        for node in fixture.nodes.prefix(6) {
            fixture.chunks.set(.failsMidStream(afterBytes: 1_400_000), on: node)
        }
        let bytes = pattern(3 << 20)
        for _ in 0..<3 { try await fixture.put("k", bytes) }
        let got = try await fixture.get("k")
        #expect(got == bytes)
    }

    @Test func `a large chunk that loses its quorum late returns a retryable error`() async throws {
        let setup = try await fixture()
        for node in setup.nodes.prefix(2) {
            setup.chunks.set(.failsMidStream(afterBytes: 3 << 20), on: node)
        }
        await #expect(throws: ObjectStoreError.self) { try await setup.put("k", pattern(8 << 20)) }
        #expect(setup.chunks.chunkCount == 0)
        #expect(setup.service.chunkWritesInFlight == 0)
    }

    @Test func `a write fails at once with SlowDown if all storage nodes are down`() async throws {
        let setup = try await fixture()
        setup.cluster.update { snapshot in
            for node in snapshot.health.keys { snapshot.health[node]?.state = .down }
        }
        await #expect(
            throws: ObjectStoreError.slowDown(
                "no partition has a write quorum of storage nodes that accept writes")
        ) { try await setup.put("k", pattern(20_000)) }
        // What needs no chunk goes on.
        try await setup.put("small", pattern(100))
    }

    @Test func `a node known to be down gets no requests`() async throws {
        let setup = try await fixture()
        setup.cluster.update { $0.health[setup.nodes[0]]?.state = .down }
        try await setup.put("k", pattern(20_000))
        #expect(setup.chunks.state.withLock { $0.nodes[setup.nodes[0]]?.writes } == 0)
        #expect(setup.catalogue.state.withLock { $0.missing.count } == 1)
    }

    // MARK: Reading

    @Test(.timeLimit(.minutes(1)))
    func `a read starts with the local copy, and switches if it is slow`() async throws {
        let setup = try await fixture()
        let bytes = pattern(100_000)
        try await setup.put("k", bytes)
        setup.cluster.update {
            $0.health[setup.nodes[0]]?.isSameZone = true
            $0.health[setup.nodes[1]]?.isLocal = true
        }
        setup.chunks.set(.unresponsive, on: setup.nodes[1])
        async let read = setup.get("k")
        while setup.chunks.state.withLock({ $0.fetchesBegun }) == 0 { await Task.yield() }
        setup.clocks.advance(by: ObjectStoreLimits.hedgeMin)
        while setup.chunks.state.withLock({ $0.fetchesBegun }) == 1 {
            setup.service.tick()
            try await Task.sleep(for: .milliseconds(1))
        }
        #expect(try await read == bytes)
        // The clock is stopped, so a read that asked the node again would never end.
        #expect(try await setup.get("k") == bytes)
        #expect(setup.service.hedgedReadCount == 1)
        #expect(setup.chunks.state.withLock { $0.sources.isEmpty })
    }

    @Test(arguments: [
        ModelChunks.Fault.unreachable, .unresponsive, .failsMidStream(afterBytes: 200_000),
        .corrupt,
        .detectsCorruption, .forgetful,
    ])
    func `a read succeeds when one copy fails`(fault: ModelChunks.Fault) async throws {
        let setup = try await fixture()
        let bytes = pattern(10 << 20)
        try await setup.put("k", bytes)
        // Two of three fail, in every place of the order.
        for pair in [[0, 1], [0, 2], [1, 2]] {
            for (index, node) in setup.nodes.enumerated() {
                setup.chunks.set(pair.contains(index) ? fault : .none, on: node)
            }
            let got = try await setup.withTime { try await setup.get("k") }
            #expect(got == bytes)
        }
        let reported = setup.chunks.state.withLock { Set($0.sources.keys) }
        let isBad = [.corrupt, .detectsCorruption, .forgetful].contains(fault)
        #expect(reported.isEmpty != isBad)
    }

    @Test func `a copy that fails in mid-stream is replaced from the block it failed at`()
        async throws
    {
        let setup = try await fixture()
        let bytes = pattern(8 << 20)
        try await setup.put("k", bytes)
        let result = try await setup.service.get(GetRequest(try setup.address("k")))
        var got: [UInt8] = []
        var reads = 0
        for try await piece in result.body {
            got += piece.readableBytesView
            reads += 1
            // Whoever serves just now stops, and another comes back.
            let bad = setup.nodes[reads % 3]
            for node in setup.nodes {
                setup.chunks.set(
                    node == bad ? .failsMidStream(afterBytes: 300_000) : .none, on: node)
            }
        }
        #expect(got == bytes)
        #expect(reads == 8)
        // No block was read twice for each failure: far less than another whole pass.
        #expect(setup.chunks.state.withLock { $0.fetchedBytes } < 13 << 20)
    }

    @Test func `a read without an intact copy fails and never returns wrong bytes`() async throws {
        let setup = try await fixture()
        try await setup.put("k", pattern(100_000))
        for node in setup.nodes { setup.chunks.set(.corrupt, on: node) }
        await #expect(throws: ObjectStoreError.self) { try await setup.get("k") }
        #expect(setup.chunks.state.withLock { $0.sources.count } == 3)
        for node in setup.nodes { setup.chunks.set(.unreachable, on: node) }
        do {
            _ = try await setup.get("k")
            Issue.record("nobody could have answered")
        } catch ObjectStoreError.slowDown {
            // The client may come again.
        }
        #expect(setup.service.memoryBytesUsed == 0)
    }
}
