@_spi(ChunkPartition) import Core
import Messages
import Placement
import Testing

@testable import ObjectStore

@Suite(.timeLimit(.minutes(1))) struct ErasureTests {
    /// Two steps of a reader, and a last stripe that is short and incomplete.
    private static let bytes = pattern(34 * Limits.blockBytes + 77)

    private func stored(_ profile: String = "3+2") async throws -> World {
        let world = try await World.coded(profile)
        try await world.put("k", Self.bytes)
        #expect(world.storedChunks.map(\.profile) == [ErasureProfile(profile)])
        return world
    }

    private func reads(_ world: World) async throws -> Bool {
        try await world.get("k").withUnsafeBytes(CRC32C.of) == Self.bytes.withUnsafeBytes(CRC32C.of)
    }

    /// Damage that the node's own checksums do not detect.
    private func flip(_ world: World, slots: [Int]) {
        let chunk = world.storedChunks[0]
        world.chunks.state.withLock { state in
            for slot in slots { state.nodes[world.nodes[slot]]?.chunks[chunk]?[slot] ^= 1 }
        }
    }

    private func check(_ world: World) async throws -> CopyCheck {
        let bucket = try #require(world.cluster.bucket(named: "b"))
        let found = try await world.service.find(
            world.address("k"), bucket, withBody: true, withTags: false, nil)
        var entry = ProtoWalkEntry()
        (entry.body, entry.size) = (found.body, UInt64(Self.bytes.count))
        return try #require(try await world.service.check([entry], formerMembers: []).first)
    }

    @Test func `a healthy read fetches only its blocks and decodes nothing`() async throws {
        let world = try await stored()
        let range = 5 * Limits.blockBytes - 1...5 * Limits.blockBytes
        let part = try await world.get("k") {
            $0.range = .closed(range.lowerBound, range.upperBound)
        }
        #expect(part == Array(Self.bytes[range]))
        #expect(world.chunks.state.withLock { $0.fetchedBytes } == 2 * Limits.encryptedBlockBytes)
        #expect(try await reads(world))
        #expect(world.service.erasureCounters.values == .init(codedChunks: 1))
    }

    @Test(arguments: ["2+1", "3+2", "8+4"])
    func `a read survives the loss of M data fragments`(profile: String) async throws {
        let world = try await stored(profile)
        for node in world.nodes.prefix(try #require(ErasureProfile(profile)).parityCount) {
            world.chunks.set(.unreachable, on: node)
        }
        #expect(try await reads(world))
        #expect(try await world.get("k") { $0.range = .suffix(80) } == Self.bytes.suffix(80))
    }

    @Test(arguments: [ModelChunks.Fault.corrupt, .detectsCorruption, .forgetful])
    func `a bad fragment is reconstructed and reported`(fault: ModelChunks.Fault) async throws {
        let world = try await stored()
        world.chunks.set(fault, on: world.nodes[1])
        world.chunks.set(.dies(afterBytes: 100_000), on: world.nodes[2])
        #expect(try await reads(world))
        #expect(world.chunks.state.withLock { Array($0.sources.keys) } == [world.nodes[1]])
    }

    @Test func `bad parity is found by trying other fragments`() async throws {
        let world = try await stored()
        flip(world, slots: [0, 3])
        #expect(try await reads(world))
    }

    @Test func `a slow node is abandoned before its timeout`() async throws {
        let world = try await stored()
        world.chunks.set(.silent, on: world.nodes[0])
        let task = Task { try await world.get("k") { $0.range = .closed(0, 9) } }
        while world.chunks.state.withLock({ $0.fetchesBegun }) == 0 { await Task.yield() }
        world.clocks.advance(by: ObjectStoreLimits.fetch / 4)
        while world.service.erasureCounters.values.hedgedReads == 0 {
            world.service.tick()
            try await Task.sleep(for: .milliseconds(1))
        }
        #expect(try await task.value == Array(Self.bytes[0...9]))
        // The clock stands still, so a read that asked the node again would never end.
        #expect(try await reads(world))
    }

    @Test func `fragments are found where the map does not expect them`() async throws {
        let world = try await stored()
        let profile = try #require(ErasureProfile("3+2"))
        let number = world.storedChunks[0].partition.number
        world.cluster.update {
            $0.codedPartitions[profile]?[number].nodes = [5, 4, 3, 2, 1].map { world.nodes[$0] }
        }
        #expect(try await reads(world))
        world.cluster.update { $0.codedPartitions = [:] }
        #expect(try await reads(world))
    }

    @Test(arguments: [true, false])
    func `a read fails beyond M losses`(isPermanent: Bool) async throws {
        let world = try await stored()
        flip(world, slots: [0, 3])
        world.chunks.set(isPermanent ? .forgetful : .unreachable, on: world.nodes[4])
        switch await #expect(throws: ObjectStoreError.self, performing: { try await reads(world) })
        {
        case .damaged: #expect(isPermanent)
        case .slowDown: #expect(!isPermanent)
        case let other: Issue.record("\(String(describing: other))")
        }
    }

    @Test(arguments: [("3+2", 1, true), ("3+2", 2, false), ("2+1", 1, false)])
    func `a write that misses its quorum falls back to copies`(
        profile: String, failing: Int, isCoded: Bool
    ) async throws {
        let world = try await World.coded(profile)
        for node in world.nodes.prefix(failing) { world.chunks.set(.dies(afterBytes: 0), on: node) }
        try await world.put("k", Self.bytes)
        #expect(world.storedChunks.map { $0.profile != nil } == [isCoded])
        #expect(world.service.erasureCounters.values.fallbackChunks == (isCoded ? 0 : 1))
        #expect(try await reads(world))
    }

    @Test func `small chunks, a bucket override and a down node give copies`() async throws {
        let world = try await World.coded()
        try await world.put("small", Array(Self.bytes.prefix((1 << 20) - 1)))
        let bucket = try #require(world.cluster.bucket(named: "b")).id
        world.cluster.update { $0.bucketProfiles = [bucket: nil] }
        try await world.put("override", Self.bytes)
        world.cluster.update {
            $0.bucketProfiles = [:]
            $0.health[world.nodes[4]]?.state = .down
        }
        try await world.put("down", Self.bytes)
        #expect(world.storedChunks.map(\.profile) == [nil, nil, nil])
        #expect(world.service.erasureCounters.values == .init(fallbackChunks: 1))
    }

    @Test func `the deep check verifies parity`() async throws {
        let world = try await stored()
        #expect(try await check(world).finding == nil)
        flip(world, slots: [4])
        world.chunks.set(.detectsCorruption, on: world.nodes[0])
        let degraded = try await check(world)
        #expect(degraded.corruptCopies == 2 && degraded.finding?.damage == .badCopy)
        #expect(degraded.finding?.lacking.map(Array.init) == [world.nodes[0].bytes])
        flip(world, slots: [3])
        #expect(try await check(world).finding?.damage == .corrupt)
    }
}
