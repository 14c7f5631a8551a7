import Core
import Messages
import Testing

@testable import ObjectStore

/// Chunks whose last stripe is split.
@Suite(.timeLimit(.minutes(2))) struct SmallErasureTests {
    private func stored(_ bytes: [UInt8], _ profile: String = "3+2") async throws -> StoreFixture {
        let fixture = try await StoreFixture.coded(profile)
        try await fixture.put("k", bytes)
        #expect(fixture.storedChunks.map(\.profile) == [ErasureProfile(profile)])
        return fixture
    }

    private func expectReads(_ bytes: [UInt8], _ fixture: StoreFixture) async throws {
        #expect(
            try await fixture.get("k").withUnsafeBytes(CRC32C.of)
                == bytes.withUnsafeBytes(CRC32C.of))
        for start in [0, Limits.blockBytes - 4, bytes.count - 70_000, bytes.count - 9] {
            let part = try await fixture.get("k") { $0.range = .closed(start, start + 8) }
            #expect(part == Array(bytes[start...start + 8]))
        }
    }

    @Test(arguments: [
        ("3+2", 128 << 10), ("3+2", 196_609), ("3+2", 300 << 10), ("2+1", 1 << 20 - 1),
        ("12+4", 128 << 10), ("12+4", 786_433),
    ])
    func `reads succeed with up to M nodes down`(profile: String, size: Int) async throws {
        let bytes = pattern(size)
        let fixture = try await stored(bytes, profile)
        try await expectReads(bytes, fixture)
        #expect(fixture.service.erasureCounters.values == .init(codedChunks: 1))
        for node in fixture.nodes.prefix(try #require(ErasureProfile(profile)).parityCount) {
            fixture.chunks.set(.unreachable, on: node)
            try await expectReads(bytes, fixture)
        }
    }

    @Test(arguments: [[0], [1], [2], [1, 3]])
    func `a read recovers from damage that no checksum detects`(slots: [Int]) async throws {
        let bytes = pattern(300 << 10)
        let fixture = try await stored(bytes)
        let chunk = fixture.storedChunks[0]
        fixture.chunks.state.withLock { state in
            for slot in slots {
                state.nodes[fixture.nodes[slot]]?.chunks[chunk]?[90_000 + slot] ^= 1
            }
        }
        try await expectReads(bytes, fixture)
    }

    @Test func `a chunk below 128 KiB is stored as copies`() async throws {
        let fixture = try await StoreFixture.coded()
        try await fixture.put("k", pattern(128 << 10 - 1))
        #expect(fixture.storedChunks.map(\.profile) == [nil])
        #expect(fixture.service.erasureCounters.values == .init())
    }
}
