import Core
import Messages
import NIOCore
import Testing

@testable import ObjectStore
@testable import ObjectStoreModel

/// Get, head, delete and copy.
@Suite struct ObjectTests {
    private func fixture() async throws -> StoreFixture {
        let fixture = StoreFixture()
        try await fixture.makeBucket()
        return fixture
    }

    @Test(arguments: [5_000, 20_000, 200_000, 9 << 20])
    func `ranges are exact, and read no more than they need`(size: Int) async throws {
        let setup = try await fixture()
        let bytes = pattern(size)
        try await setup.put("k", bytes)
        var random = SeededRandom(seed: UInt64(size))
        for _ in 0..<20 {
            let first = Int.random(in: 0..<size, using: &random)
            let last = min(size - 1, first + Int.random(in: 0...70_000, using: &random))
            let before = setup.chunks.state.withLock { $0.fetchedBytes }
            let got = try await setup.get("k") { $0.range = .closed(first, last) }
            #expect(got == Array(bytes[first...last]))
            let fetched = setup.chunks.state.withLock { $0.fetchedBytes } - before
            let blocks = last / Limits.blockBytes - first / Limits.blockBytes + 1
            #expect(fetched <= blocks * Limits.encryptedBlockBytes)
        }
        let tail = try await setup.get("k") { $0.range = .suffix(10) }
        #expect(tail == Array(bytes.suffix(10)))
        await #expect(throws: ObjectStoreError.invalidRange(size: size)) {
            try await setup.get("k") { $0.range = .from(size) }
        }
        var request = GetRequest(try setup.address("k"))
        request.range = .from(1)
        let result = try await setup.service.get(request)
        #expect(result.isPartial && result.range == 1..<size && result.body.length == size - 1)
    }

    @Test func `a small object is returned buffered, after one query and one fetch`() async throws {
        let setup = try await fixture()
        try await setup.put("k", pattern(100_000))
        let result = try await setup.service.get(GetRequest(try setup.address("k")))
        let whole = try #require(result.body.buffered)
        #expect(Array(whole.readableBytesView) == pattern(100_000))
        #expect(setup.catalogue.state.withLock { $0.queries } == 1)
        #expect(setup.chunks.state.withLock { $0.nodes.values.map(\.fetches).reduce(0, +) } == 1)
    }

    @Test func `a read honours its conditions`() async throws {
        let setup = try await fixture()
        let info = ObjectInfo(try await setup.put("k", [1, 2, 3]).head)
        let got = try await setup.get("k") { $0.conditions.ifMatch = [info.etag] }
        #expect(got == [1, 2, 3])
        await #expect(throws: ObjectStoreError.notModified(info)) {
            try await setup.get("k") { $0.conditions.ifNoneMatch = ["*"] }
        }
        await #expect(throws: ObjectStoreError.preconditionFailed(condition: "If-Match")) {
            try await setup.get("k") { $0.conditions.ifMatch = ["x"] }
        }
        var head = HeadRequest(try setup.address("k"))
        head.conditions.ifNoneMatch = [info.etag]
        await #expect(throws: ObjectStoreError.notModified(info)) {
            try await setup.service.head(head)
        }
        head.conditions = ReadConditions()
        head.range = .closed(1, 1)
        let part = try await setup.service.head(head)
        #expect(part.range == 1..<2 && part.isPartial)
    }

    @Test func `an object from a single PUT has one part`() async throws {
        let setup = try await fixture()
        try await setup.put("k", [1, 2, 3])
        let got = try await setup.get("k") { $0.partNumber = 1 }
        #expect(got == [1, 2, 3])
        for number in [0, 2, 10_001] {
            await #expect(throws: ObjectStoreError.invalidPartNumber) {
                try await setup.get("k") { $0.partNumber = number }
            }
        }
    }

    @Test func `deletes`() async throws {
        let setup = try await fixture()
        let info = try await setup.put("k", [1])
        await #expect(throws: ObjectStoreError.self) {
            try await setup.service.delete(
                setup.address("k"), conditions: WriteConditions(ifMatch: "x"))
        }
        try await setup.service.delete(
            setup.address("k"), conditions: WriteConditions(ifMatch: info.etag))
        try await setup.service.delete(setup.address("k"))
        await #expect(throws: ObjectStoreError.noSuchKey) { try await setup.get("k") }
        for index in 0..<10 { try await setup.put("m\(index)", [1]) }
        let keys = try (0..<12).map { try ObjectKey("m\($0)") }
        try await setup.service.deleteMany(bucket: "b", keys: keys)
        let page = try await setup.service.list(ListRequest(bucket: "b"))
        #expect(page.objects.isEmpty)
        await #expect(throws: ObjectStoreError.self) {
            try await setup.service.deleteMany(
                bucket: "b", keys: Array(repeating: try ObjectKey("a"), count: 1001))
        }
    }

    @Test func `a copy has the source's bytes and the requested attributes`() async throws {
        let setup = try await fixture()
        let bytes = pattern(9 << 20)
        let name = ProtoNameValue.with {
            $0.name = "content-type"
            $0.value = "a/b"
        }
        try await setup.put("k", bytes) {
            $0.attributes.headers = [name]
            $0.checksum = .crc32
        }
        let plain = try await setup.service.copy(
            CopyRequest(from: setup.address("k"), to: setup.address("c")))
        #expect(plain.headers == [name] && plain.size == bytes.count)
        #expect(plain.checksum?.value == checksum(bytes, .crc32))
        var request = CopyRequest(from: try setup.address("k"), to: try setup.address("k"))
        do {
            _ = try await setup.service.copy(request)
            Issue.record("a copy to itself changes nothing")
        } catch ObjectStoreError.invalidRequest {
            // As S3 answers.
        }
        request.replacement = ObjectAttributes(userMetadata: [name])
        let referenced = Set(setup.catalogue.referenced)
        let replaced = try await setup.service.copy(request)
        #expect(replaced.headers.isEmpty && replaced.userMetadata == [name])
        // Not a byte was written, nor left behind.
        #expect(Set(setup.catalogue.referenced) == referenced)
        #expect(replaced.etag == plain.etag && replaced.checksum == plain.checksum)
        for key in ["k", "c"] {
            let got = try await setup.get(key)
            #expect(got == bytes)
        }
        request.sourceConditions.ifMatch = ["x"]
        await #expect(
            throws: ObjectStoreError.preconditionFailed(
                condition: "x-amz-copy-source-If-Match")
        ) { try await setup.service.copy(request) }
        request.sourceConditions = ReadConditions()
        request.sourceConditions.ifNoneMatch = [replaced.etag]
        await #expect(
            throws: ObjectStoreError.preconditionFailed(
                condition: "x-amz-copy-source-If-None-Match")
        ) { try await setup.service.copy(request) }
    }

    /// Only the commit found out, when all was copied and the answer to a long copy had begun.
    @Test func `a copy whose condition already fails writes nothing`() async throws {
        let setup = try await fixture()
        try await setup.put("k", pattern(200_000))
        let old = try await setup.put("c", [1])
        let writes = { setup.chunks.state.withLock { $0.nodes.values.map(\.writes).reduce(0, +) } }
        let before = writes()
        for (key, conditions, error) in [
            (
                "c", WriteConditions(ifNoneMatchAny: true),
                ObjectStoreError.preconditionFailed(condition: "If-None-Match")
            ),
            ("c", WriteConditions(ifMatch: "x"), .preconditionFailed(condition: "If-Match")),
            ("new", WriteConditions(ifMatch: "*"), .noSuchKey),
        ] {
            var request = CopyRequest(from: try setup.address("k"), to: try setup.address(key))
            request.conditions = conditions
            await #expect(throws: error) { try await setup.service.copy(request) }
        }
        #expect(writes() == before)
        for (key, conditions) in [
            ("c", WriteConditions(ifMatch: old.etag)),
            ("new", WriteConditions(ifNoneMatchAny: true)),
        ] {
            var request = CopyRequest(from: try setup.address("k"), to: try setup.address(key))
            request.conditions = conditions
            _ = try await setup.service.copy(request)
            #expect(try await setup.get(key) == pattern(200_000))
        }
    }

    @Test func `a self-copy checks its conditions, and rewrites the body for another checksum`()
        async throws
    {
        let setup = try await fixture()
        let bytes = pattern(200_000)
        let info = try await setup.put("k", bytes) { $0.checksum = .crc32 }
        let address = try setup.address("k")
        var request = CopyRequest(from: address, to: address)
        request.replacement = ObjectAttributes()
        request.conditions = WriteConditions(ifNoneMatchAny: true)
        await #expect(
            throws: ObjectStoreError.preconditionFailed(condition: "If-None-Match")
        ) { try await setup.service.copy(request) }
        request.conditions = WriteConditions(ifMatch: "other")
        await #expect(
            throws: ObjectStoreError.preconditionFailed(condition: "If-Match")
        ) { try await setup.service.copy(request) }
        request.conditions = WriteConditions(ifMatch: info.etag)
        let referenced = Set(setup.catalogue.referenced)
        setup.clocks.advance(by: 5_000)
        let same = try await setup.service.copy(request)
        #expect(Set(setup.catalogue.referenced) == referenced)
        #expect(same.modified.milliseconds == info.modified.milliseconds + 5_000)
        request.checksum = .sha256
        let rewritten = try await setup.service.copy(request)
        #expect(rewritten.checksum?.value == checksum(bytes, .sha256))
        #expect(Set(setup.catalogue.referenced) != referenced)
        let got = try await setup.get("k")
        #expect(got == bytes)
        let missing = try setup.address("missing")
        var none = CopyRequest(from: missing, to: missing)
        none.replacement = ObjectAttributes()
        await #expect(throws: ObjectStoreError.noSuchKey) { try await setup.service.copy(none) }
    }

    @Test(arguments: [ObjectChecksum.Algorithm?.none, .sha256])
    func `a self-copy does not undo a concurrent write`(
        checksum: ObjectChecksum.Algorithm?
    ) async throws {
        let setup = try await fixture()
        try await setup.put("k", pattern(200_000)) { $0.checksum = .crc32 }
        var request = CopyRequest(from: try setup.address("k"), to: try setup.address("k"))
        request.replacement = ObjectAttributes()
        request.checksum = checksum
        let newer = pattern(100_000)
        setup.catalogue.beforeNext { try await setup.put("k", newer) { $0.checksum = .crc32 } }
        _ = try await setup.service.copy(request)
        #expect(try await setup.get("k") == newer)
    }
}
