import Core
import NIOCore
import Synchronization
import Testing

@testable import ObjectStore

/// What streams hold is bounded, whatever the object's size.
@Suite(.serialized) struct MemoryTests {
    /// Gives the same piece again and again, and counts.
    private struct EndlessSource: ByteSource {
        let length: Int
        let given: @Sendable (Int) -> Void
        private var position = 0
        private let piece = ByteBuffer(repeating: 5, count: 64 << 10)

        init(length: Int, given: @escaping @Sendable (Int) -> Void) {
            self.length = length
            self.given = given
        }

        mutating func next() async throws -> ByteBuffer? {
            guard position < length else { return nil }
            let count = min(piece.readableBytes, length - position)
            position += count
            given(position)
            return piece.getSlice(at: piece.readerIndex, length: count)
        }
    }

    @Test func `an upload holds no more than its windows`() async throws {
        let fixture = StoreFixture(nodeCount: 3)
        try await fixture.makeBucket()
        let ahead = Mutex(0)
        let chunks = fixture.chunks
        let length = 64 << 20
        let address = try fixture.address("k")
        _ = try await fixture.service.put(
            PutRequest(address, length: length),
            body: EndlessSource(length: length) { position in
                let drained = chunks.state.withLock { $0.drainedBytes / 3 }
                ahead.withLock { $0 = max($0, position - drained) }
            })
        // A chunk that ends and the one that begins: the slowest replica's queue and a piece each;
        // and the piece being filled.
        let piece = ObjectStoreLimits.sendBlocksMax * Limits.encryptedBlockBytes
        let bound = 2 * (ModelChunks.windowBytes + piece) + piece
        #expect(ahead.withLock { $0 } <= bound)
        #expect(fixture.chunks.state.withLock { $0.heldBytesPeak } <= 3 * bound)
        #expect(fixture.chunks.state.withLock { $0.heldBytes } == 0)
    }

    @Test func `a download fetches one step ahead and no more`() async throws {
        let fixture = StoreFixture(nodeCount: 3)
        try await fixture.makeBucket()
        let length = 24 << 20
        let address = try fixture.address("k")
        _ = try await fixture.service.put(
            PutRequest(address, length: length),
            body: EndlessSource(length: length) { _ in })
        let result = try await fixture.service.get(GetRequest(address))
        #expect(fixture.service.memoryBytesUsed == ObjectStoreLimits.getStreamBytes)
        var taken = 0
        var ahead = 0
        for try await piece in result.body {
            taken += piece.readableBytes
            for _ in 0..<20 { await Task.yield() }
            ahead = max(ahead, fixture.chunks.state.withLock { $0.fetchedBytes } - taken)
        }
        #expect(taken == length)
        let step = ObjectStoreLimits.fetchBlocksMax * Limits.encryptedBlockBytes
        #expect(ahead <= 2 * step)
    }

    @Test(.timeLimit(.minutes(1)))
    func `a download keeps two fetches in flight`() async throws {
        let fixture = StoreFixture(nodeCount: 3)
        try await fixture.makeBucket()
        let bytes = pattern(6 << 20)
        try await fixture.put("k", bytes)
        let body = try await fixture.service.get(GetRequest(fixture.address("k"))).body
        #expect(fixture.chunks.state.withLock { $0.fetchesBegun } == 2)
        let step = ObjectStoreLimits.fetchBlocksMax * Limits.encryptedBlockBytes
        while fixture.chunks.state.withLock({ $0.fetchedBytes }) < 2 * step {
            try await Task.sleep(for: .milliseconds(1))
        }
        for node in fixture.nodes { fixture.chunks.set(.unresponsive, on: node) }
        async let read = StoreFixture.bytes(of: body)
        // Two before the response began, and two that cannot finish while the clock is stopped.
        while fixture.chunks.state.withLock({ $0.fetchesBegun }) < 4 {
            try await Task.sleep(for: .milliseconds(1))
        }
        #expect(fixture.chunks.state.withLock { $0.fetchesBegun } == 4)
        for node in fixture.nodes { fixture.chunks.set(.none, on: node) }
        #expect(try await read == bytes)
    }

    /// Clients with slow lines take long with them, and may be many.
    @Test func `a buffered body counts against the budget until it is released`() async throws {
        let fixture = StoreFixture(nodeCount: 3)
        try await fixture.makeBucket()
        let bytes = pattern(900_000)
        try await fixture.put("k", bytes)
        var body =
            try await fixture.service.get(GetRequest(fixture.address("k"))).body as ObjectBody?
        #expect(body?.buffered?.readableBytes == bytes.count)
        #expect(fixture.service.memoryBytesUsed >= bytes.count)
        body = nil
        #expect(fixture.service.memoryBytesUsed == 0 && body == nil)
    }

    @Test func `a reader that is cancelled fetches nothing more`() async throws {
        let fixture = StoreFixture(nodeCount: 3)
        try await fixture.makeBucket()
        try await fixture.put("k", pattern(3 << 20))
        let body = try await fixture.service.get(GetRequest(fixture.address("k"))).body
        // Requests are counted, not answers: the look-ahead's answer may arrive at any time.
        func fetches() -> Int { fixture.chunks.state.withLock { $0.fetchesBegun } }
        let before = fetches()
        let reading = Task {
            while !Task.isCancelled { await Task.yield() }
            return try await StoreFixture.bytes(of: body)
        }
        reading.cancel()
        await #expect(throws: ObjectStoreError.slowDown("cancelled")) { try await reading.value }
        for _ in 0..<20 { await Task.yield() }
        #expect(fetches() == before)
    }

    @Test func `a request over the memory budget gets SlowDown`() async throws {
        let fixture = StoreFixture(nodeCount: 3)
        let service = ObjectService(
            cluster: fixture.cluster, catalogue: fixture.catalogue, chunks: fixture.chunks,
            keys: fixture.keys, clocks: fixture.clocks, memoryBytesMax: 5 << 20)
        _ = try await service.createBucket("b", owner: "root")
        let address = try fixture.address("k")
        let length = 5 << 20
        _ = try await service.put(
            PutRequest(address, length: length), body: EndlessSource(length: length) { _ in })
        var held = try await service.get(GetRequest(address)).body as ObjectBody?
        #expect(service.memoryBytesUsed == ObjectStoreLimits.getStreamBytes)
        // Scarce: smaller steps.
        var second = try await service.get(GetRequest(address)).body as ObjectBody?
        #expect(service.memoryBytesUsed == 4 << 20)
        let third = Task { try await service.get(GetRequest(address)) }
        while service.budget.waiterCount == 0 { await Task.yield() }
        fixture.clocks.advance(by: ObjectStoreLimits.memoryWaitTimeout)
        service.tick()
        await #expect(throws: ObjectStoreError.slowDown(.memoryInUse)) { try await third.value }
        #expect(
            "\(SlowDownCause.memoryInUse)"
                == "all memory for requests is in use: see GATEWAY_MEMORY")
        let bytes = try await StoreFixture.bytes(of: try #require(second))
        #expect(bytes.count == length)
        held = nil
        second = nil
        #expect(held == nil && second == nil && service.memoryBytesUsed == 0)
    }

    /// Two that had the memory for reading, and waited for that for writing, would do so in vain.
    @Test(.timeLimit(.minutes(1)))
    func `copies run one at a time if there is memory for only one`() async throws {
        let fixture = StoreFixture(nodeCount: 3)
        let service = ObjectService(
            cluster: fixture.cluster, catalogue: fixture.catalogue, chunks: fixture.chunks,
            keys: fixture.keys, clocks: fixture.clocks, memoryBytesMax: 7 << 20)
        _ = try await service.createBucket("b", owner: "root")
        let source = try fixture.address("k")
        let length = 5 << 20
        _ = try await service.put(
            PutRequest(source, length: length), body: EndlessSource(length: length) { _ in })
        try await withThrowingTaskGroup(of: Int.self) { group in
            for number in 0..<8 {
                let copy = CopyRequest(from: source, to: try fixture.address("k\(number)"))
                group.addTask { try await service.copy(copy).size }
            }
            for try await size in group { #expect(size == length) }
        }
        #expect(service.memoryBytesUsed == 0)
    }
}
