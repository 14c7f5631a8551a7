import Core
import Messages
import Testing

@testable import ObjectStore

/// Chunks whose last stripe is split.
@Suite(.timeLimit(.minutes(2))) struct SmallErasureTests {
    private func stored(_ bytes: [UInt8], _ profile: String = "3+2") async throws -> World {
        let world = try await World.coded(profile)
        world.cluster.update { $0.codesSmallChunks = true }
        try await world.put("k", bytes)
        #expect(world.storedChunks.map(\.profile) == [ErasureProfile(profile)])
        return world
    }

    private func expectReads(_ bytes: [UInt8], _ world: World) async throws {
        #expect(
            try await world.get("k").withUnsafeBytes(CRC32C.of) == bytes.withUnsafeBytes(CRC32C.of))
        for start in [0, Limits.blockBytes - 4, bytes.count - 70_000, bytes.count - 9] {
            let part = try await world.get("k") { $0.range = .closed(start, start + 8) }
            #expect(part == Array(bytes[start...start + 8]))
        }
    }

    @Test(arguments: [
        ("3+2", 128 << 10), ("3+2", 196_609), ("3+2", 300 << 10), ("2+1", 1 << 20 - 1),
        ("12+4", 128 << 10), ("12+4", 786_433),
    ])
    func `reads succeed with up to M nodes down`(profile: String, size: Int) async throws {
        let bytes = pattern(size)
        let world = try await stored(bytes, profile)
        try await expectReads(bytes, world)
        #expect(world.service.erasureCounters.values == .init(codedChunks: 1))
        for node in world.nodes.prefix(try #require(ErasureProfile(profile)).parityCount) {
            world.chunks.set(.unreachable, on: node)
            try await expectReads(bytes, world)
        }
    }

    @Test(arguments: [[0], [1], [2], [1, 3]])
    func `a read recovers from damage that no checksum detects`(slots: [Int]) async throws {
        let bytes = pattern(300 << 10)
        let world = try await stored(bytes)
        let chunk = world.storedChunks[0]
        world.chunks.state.withLock { state in
            for slot in slots { state.nodes[world.nodes[slot]]?.chunks[chunk]?[90_000 + slot] ^= 1 }
        }
        try await expectReads(bytes, world)
    }

    @Test(arguments: [(128 << 10 - 1, true), (128 << 10, false), (1 << 20 - 1, false)])
    func `copies are kept below 128 KiB and before feature version 5`(
        size: Int, isActive: Bool
    ) async throws {
        let world = try await World.coded()
        world.cluster.update { $0.codesSmallChunks = isActive }
        try await world.put("k", pattern(size))
        #expect(world.storedChunks.map(\.profile) == [nil])
        #expect(world.service.erasureCounters.values == .init())
    }
}
