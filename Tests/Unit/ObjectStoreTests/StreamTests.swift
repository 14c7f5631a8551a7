import Core
import Messages
import NIOCore
import Testing

@testable import ObjectStore

/// One large transfer: read-ahead, chunks in flight, and the digests of a copy.
@Suite(.timeLimit(.minutes(2))) struct StreamTests {
    private static let chunk = Limits.chunkBytesMax

    private func stored(_ bytes: [UInt8]) async throws -> StoreFixture {
        let fixture = try await StoreFixture.coded()
        try await fixture.put("k", bytes)
        return fixture
    }

    private func hintedChunks(_ fixture: StoreFixture) -> Int {
        fixture.chunks.state.withLock { Set($0.hints.map(\.chunk)).count }
    }

    @Test func `read-ahead grows with what the client takes, and names each fragment once`()
        async throws
    {
        let bytes = pattern(4 * Self.chunk + 2_000_000)
        let fixture = try await stored(bytes)
        var body = try await fixture.service.get(GetRequest(fixture.address("k"))).body
            .makeAsyncIterator()
        #expect(hintedChunks(fixture) <= 2)
        var taken: [UInt8] = []
        while taken.count < Self.chunk / 2 {
            taken += try #require(try await body.next()).readableBytesView
        }
        #expect(hintedChunks(fixture) == 3)
        while let piece = try await body.next() { taken += piece.readableBytesView }
        #expect(taken == bytes)
        let hints = fixture.chunks.state.withLock { $0.hints }
        #expect(hints.count == 5 * 3)
        #expect(hints.prefix(3).map(\.blocks.count).reduce(0, +) == Self.chunk / Limits.blockBytes)
        #expect(Set(hints.map(\.node)) == Set(fixture.nodes.prefix(3)))
    }

    @Test func `a short read gets no hints`() async throws {
        let fixture = try await stored(pattern(1 << 20))
        #expect(try await fixture.get("k") == pattern(1 << 20))
        #expect(hintedChunks(fixture) == 0)
    }

    @Test(arguments: [true, false])
    func `an upload runs ahead of slow acknowledgements only with spare memory`(hasSpare: Bool)
        async throws
    {
        let fixture = try await StoreFixture.coded()
        let others = try await fixture.service.budget.reserve(hasSpare ? 1 : 64 << 20)
        fixture.chunks.state.withLock { $0.heldAcks = [] }
        let bytes = pattern(7 * Self.chunk)
        async let written = fixture.put("k", bytes)
        let expected = 5 * (hasSpare ? ObjectStoreLimits.chunksInFlightMax : 2)
        while fixture.chunks.state.withLock({ $0.heldAcks?.count ?? 0 }) < expected {
            try await Task.sleep(for: .milliseconds(1))
        }
        let reserved = fixture.service.memoryBytesUsed - others.bytes
        let stream = ObjectService.memoryForWrite(of: bytes.count, ErasureProfile("3+2"))
        #expect(reserved == stream * (hasSpare ? ObjectStoreLimits.chunksInFlightMax - 1 : 1))
        let acks = fixture.chunks.state.withLock { $0.heldAcks.take() ?? [] }
        #expect(acks.count == expected)
        for ack in acks.reversed() { ack() }
        _ = try await written
        #expect(fixture.service.memoryBytesUsed == others.bytes)
        #expect(try await fixture.get("k") == bytes)
    }

    @Test func `a copy has the right digests, and fails if its source is corrupt`() async throws {
        let fixture = try await StoreFixture.coded()
        let bytes = pattern(2 << 20)
        let source = try await fixture.put("k", bytes) { $0.checksum = .sha256 }
        var request = try CopyRequest(from: fixture.address("k"), to: fixture.address("c"))
        for algorithm in [nil, .crc32] as [ObjectChecksum.Algorithm?] {
            request.checksum = algorithm
            let copy = try await fixture.service.copy(request)
            #expect(copy.etag == source.etag && source.head.isHashed && copy.head.isHashed)
            #expect(copy.checksum?.value == checksum(bytes, algorithm ?? .sha256))
        }
        for node in fixture.nodes { fixture.chunks.set(.corrupt, on: node) }
        let (service, last) = (fixture.service, request)
        await #expect(throws: ObjectStoreError.self) { _ = try await service.copy(last) }
    }

    @Test func `only an ETag that this cluster computed as an MD5 is taken over`() {
        var head = ProtoObjectHead()
        (head.etag, head.isHashed) = (String(repeating: "ab", count: 16), true)
        head.checksum = ObjectChecksum(algorithm: .crc32, value: [1, 2, 3, 4]).proto
        var digests = BodyDigests(
            BodyClaims(checksum: .crc32).knowing(KnownDigests(of: ObjectInfo(head))))
        digests.update(ByteBuffer(string: "not hashed"))
        let values = digests.finish()
        #expect(Hex.encode(values.md5) == head.etag && values.checksum?.value == [1, 2, 3, 4])
        var keyed = head
        keyed.customerKey = .init()
        #expect(KnownDigests(of: ObjectInfo(keyed)).md5 == nil)
        // As after the restore of an object that was migrated.
        head.isHashed = false
        let unknown = KnownDigests(of: ObjectInfo(head))
        #expect(unknown.md5 == nil && unknown.checksum == nil)
    }
}
