import Core
import Foundation
import Messages
import NIOCore
import Testing

@testable import ObjectStore
@testable import ObjectStoreModel

@Suite(.serialized) struct PutTests {
    @Test(arguments: [
        0, 1, 8175, 8176, 8177, 16_384, 65_535, 65_536, 65_537, 262_144, 300_001, 1 << 20,
        (8 << 20) - 1, 8 << 20, (8 << 20) + 1, 17 << 20,
    ])
    func `an object of any size is read back as it was written`(size: Int) async throws {
        let fixture = StoreFixture()
        try await fixture.makeBucket()
        let bytes = pattern(size)
        let info = try await fixture.put("k", bytes)
        #expect(info.size == size)
        #expect(info.etag == Hex.encode(Digest.of(bytes, .md5)))
        let got = try await fixture.get("k")
        #expect(got == bytes)
        let expected = size <= 8176 ? 0 : (size + (8 << 20) - 1) / (8 << 20)
        #expect(fixture.catalogue.referenced.count == expected)
        for chunk in fixture.catalogue.referenced {
            #expect(fixture.chunks.copies(of: chunk).count == 3)
        }
        #expect(fixture.service.chunkWritesInFlight == 0)
        #expect(fixture.service.memoryBytesUsed == 0)
    }

    @Test func `a slow client's body is cut into shorter chunks, and reads back normally`()
        async throws
    {
        let fixture = StoreFixture()
        try await fixture.makeBucket()
        let bytes = pattern((10 << 20) + 77)
        // 64 KiB a second at first: 2 MiB take half a minute; then 4 KiB a second; then at once.
        let pauses =
            Array(repeating: UInt64(1_000), count: 32) + Array(repeating: 16_000, count: 16)
        let source = SlowSource(bytes, pauses: pauses + [0], clocks: fixture.clocks)
        let request = PutRequest(try fixture.address("k"), length: bytes.count)
        let info = try await fixture.service.put(request, body: source)
        #expect(info.etag == Hex.encode(Digest.of(bytes, .md5)))
        let body = fixture.catalogue.state.withLock { $0.bodies.first }
        let sizes = try #require(body).chunked.chunks.map { Int($0.bytes) }
        #expect(sizes == [2 << 20, 1 << 20, (7 << 20) + 77])
        let got = try await fixture.get("k")
        #expect(got == bytes)
        for first in [0, (2 << 20) - 1, 2 << 20, 3 << 20, (3 << 20) + 70_000] {
            let part = try await fixture.get("k") { $0.range = .closed(first, first + 100_000) }
            #expect(part == Array(bytes[first...first + 100_000]))
        }
    }

    @Test func `the chunk size follows what the client sends in a minute`() {
        func chunk(_ bytes: Int, _ milliseconds: UInt64) -> Int {
            ChunkPace(
                bytes: bytes, from: MonotonicTime(milliseconds: 5),
                to: MonotonicTime(milliseconds: 5 + milliseconds)
            ).chunkBytes
        }
        #expect(chunk(256 << 10, 0) == 8 << 20)
        #expect(chunk(256 << 10, 1_875) == 8 << 20)
        #expect(chunk(256 << 10, 1_876) == 4 << 20)
        #expect(chunk(256 << 10, 15_000) == 1 << 20)
        #expect(chunk(256 << 10, 10_000_000) == 1 << 20)
        #expect(chunk(1, 0) == 8 << 20)
        ObjectStoreLimits.check()
    }

    @Test func `headers, metadata and checksum round-trip`() async throws {
        let fixture = StoreFixture()
        try await fixture.makeBucket()
        let bytes = pattern(10_000)
        let sum = ObjectChecksum(algorithm: .crc64nvme, value: checksum(bytes, .crc64nvme))
        let header = ProtoNameValue.with {
            $0.name = "content-type"
            $0.value = "text/plain"
        }
        let metadata = ProtoNameValue.with {
            $0.name = "colour"
            $0.value = "blue"
        }
        try await fixture.put("k", bytes) {
            $0.attributes = ObjectAttributes(headers: [header], userMetadata: [metadata])
            $0.declaredChecksum = sum
            $0.contentMD5 = Digest.of(bytes, .md5)
        }
        let head = try await fixture.service.head(HeadRequest(try fixture.address("k")))
        #expect(head.info.headers == [header])
        #expect(head.info.userMetadata == [metadata])
        #expect(head.info.checksum == sum)
        #expect(head.range == 0..<10_000 && !head.isPartial)
    }

    @Test func `the owner record identifies the object, the write and its key`() async throws {
        let fixture = StoreFixture()
        try await fixture.makeBucket()
        try await fixture.put("dir/k", pattern(9 << 20))
        let chunk = try #require(fixture.catalogue.referenced.last)
        let encrypted = fixture.chunks.state.withLock { state in
            state.nodes.values.compactMap { $0.owners[chunk] }.first
        }
        let owner = try OwnerRecord(decrypting: try #require(encrypted), by: fixture.keys)
        #expect(owner.key == (try ObjectKey("dir/k")))
        #expect(owner.chunk == 1 && owner.chunkBytes == 1 << 20 && owner.bodyBytes == 9 << 20)
        #expect(owner.bucket == fixture.catalogue.bucket(named: "b")?.id)
        #expect(try fixture.keys.unwrap(owner.wrappedKey).count == 32)
    }

    @Test(arguments: [100, 20_000, 9 << 20])
    func `a body that does not match its declaration leaves nothing behind`(size: Int) async throws
    {
        let fixture = StoreFixture()
        try await fixture.makeBucket()
        let bytes = pattern(size)
        let address = try fixture.address("k")
        func attempt(
            _ source: PieceSource, _ change: (inout PutRequest) -> Void = { _ in }
        ) async throws {
            var request = PutRequest(address, length: size)
            change(&request)
            _ = try await fixture.service.put(request, body: source)
        }
        await #expect(throws: PieceSource.Broken()) {
            try await attempt(PieceSource(bytes, breaksAt: size / 2))
        }
        await #expect(throws: PieceSource.Broken()) {
            try await attempt(PieceSource(bytes, breaksAtEnd: true))
        }
        await #expect(throws: ObjectStoreError.incompleteBody) {
            try await attempt(PieceSource(Array(bytes.dropLast())))
        }
        await #expect(throws: ObjectStoreError.incompleteBody) {
            try await attempt(PieceSource(bytes + [1]))
        }
        await #expect(throws: ObjectStoreError.badDigest(declared: "Content-MD5")) {
            try await attempt(PieceSource(bytes)) { $0.contentMD5 = pattern(16) }
        }
        let wrong = ObjectChecksum(algorithm: .crc32c, value: [1, 2, 3, 4])
        await #expect(throws: ObjectStoreError.badDigest(declared: "crc32c")) {
            try await attempt(PieceSource(bytes)) { $0.declaredChecksum = wrong }
        }
        await #expect(throws: ObjectStoreError.badDigest(declared: "crc32c")) {
            try await attempt(PieceSource(bytes, trailing: wrong)) { $0.checksum = .crc32c }
        }
        await #expect(throws: ObjectStoreError.noSuchKey) { try await fixture.get("k") }
        #expect(fixture.chunks.chunkCount == 0)
        #expect(fixture.service.chunkWritesInFlight == 0)
        #expect(fixture.service.memoryBytesUsed == 0)
    }

    @Test func `a refused or impossible commit leaves nothing behind`() async throws {
        let fixture = StoreFixture()
        try await fixture.makeBucket()
        let first = try await fixture.put("k", pattern(20_000))
        await #expect(throws: ObjectStoreError.preconditionFailed(condition: "If-None-Match")) {
            try await fixture.put("k", pattern(30_000)) { $0.conditions.ifNoneMatchAny = true }
        }
        await #expect(throws: ObjectStoreError.noSuchKey) {
            try await fixture.put("n", pattern(30_000)) { $0.conditions.ifMatch = "*" }
        }
        fixture.catalogue.failNext(.unavailable)
        await #expect(throws: ObjectStoreError.slowDown("no leader")) {
            try await fixture.put("k", pattern(30_000))
        }
        #expect(fixture.chunks.chunkCount == 1)
        try await fixture.put("k", pattern(25_000)) { $0.conditions.ifMatch = first.etag }
        let got = try await fixture.get("k")
        #expect(got == pattern(25_000))
        await #expect(throws: ObjectStoreError.noSuchBucket) {
            try await fixture.put("k", pattern(9)) {
                $0.address = ObjectAddress(bucket: "none", key: $0.address.key)
            }
        }
    }

    @Test(arguments: [true, false])
    func `chunks are kept when the outcome of the commit is uncertain`(applies: Bool) async throws {
        let fixture = StoreFixture()
        try await fixture.makeBucket()
        fixture.catalogue.failNext(.uncertain(applies: applies))
        await #expect(throws: ObjectStoreError.uncertain("the leader has gone")) {
            try await fixture.put("k", pattern(30_000))
        }
        #expect(fixture.chunks.chunkCount == 1)
        if applies {
            let got = try await fixture.get("k")
            #expect(got == pattern(30_000))
        }
    }

    /// As by a gateway whose machine stood still for longer than the ledger remembers.
    @Test func `chunks are kept when a command is retried after the ledger has dropped it`()
        async throws
    {
        let fixture = StoreFixture()
        try await fixture.makeBucket()
        fixture.catalogue.failNext(.forgotten)
        await #expect {
            try await fixture.put("k", pattern(30_000))
        } throws: { error in
            if case ObjectStoreError.uncertain = error { true } else { false }
        }
        let got = try await fixture.get("k")
        #expect(got == pattern(30_000))
    }

    @Test func `a client that disconnects leaves nothing behind`() async throws {
        let fixture = StoreFixture()
        try await fixture.makeBucket()
        for node in fixture.nodes { fixture.chunks.set(.unresponsive, on: node) }
        let address = try fixture.address("k")
        let put = Task {
            try await fixture.service.put(
                PutRequest(address, length: 30_000), body: PieceSource(pattern(30_000)))
        }
        while fixture.service.chunkWritesInFlight == 0 { await Task.yield() }
        put.cancel()
        await #expect(throws: CancellationError.self) { try await put.value }
        #expect(fixture.service.chunkWritesInFlight == 0)
        #expect(fixture.chunks.state.withLock { $0.tombstones.count } == 1)
        #expect(fixture.service.memoryBytesUsed == 0)
    }

    @Test func `a write does not go into a bucket that was deleted and recreated meanwhile`()
        async throws
    {
        let fixture = StoreFixture()
        try await fixture.makeBucket()
        let old = try #require(fixture.catalogue.bucket(named: "b"))
        try await fixture.service.deleteBucket("b")
        fixture.cluster.stale.withLock { $0["b"] = old }
        await #expect(throws: ObjectStoreError.noSuchBucket) {
            try await fixture.put("k", pattern(30_000))
        }
        try await fixture.makeBucket()
        await #expect(throws: ObjectStoreError.self) { try await fixture.put("k", pattern(30_000)) }
        #expect(fixture.chunks.chunkCount == 0)
        // Questions find the new bucket at once.
        await #expect(throws: ObjectStoreError.noSuchKey) { try await fixture.get("k") }
    }
}
