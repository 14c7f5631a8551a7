@_spi(ChunkPartition) import Core
import Messages
import Placement
import Testing

@testable import ObjectStore

@Suite(.timeLimit(.minutes(1))) struct ErasureTests {
    /// Two steps of a reader, and a last stripe that is short and incomplete.
    private static let bytes = pattern(34 * Limits.blockBytes + 77)

    private func stored(_ profile: String = "3+2") async throws -> StoreFixture {
        let fixture = try await StoreFixture.coded(profile)
        try await fixture.put("k", Self.bytes)
        #expect(fixture.storedChunks.map(\.profile) == [ErasureProfile(profile)])
        return fixture
    }

    private func reads(_ fixture: StoreFixture) async throws -> Bool {
        try await fixture.get("k").withUnsafeBytes(CRC32C.of)
            == Self.bytes.withUnsafeBytes(CRC32C.of)
    }

    /// Damage that the node's own checksums do not detect.
    private func flip(_ fixture: StoreFixture, slots: [Int]) {
        let chunk = fixture.storedChunks[0]
        fixture.chunks.state.withLock { state in
            for slot in slots { state.nodes[fixture.nodes[slot]]?.chunks[chunk]?[slot] ^= 1 }
        }
    }

    private func check(_ fixture: StoreFixture) async throws -> CopyCheck {
        let bucket = try #require(fixture.cluster.bucket(named: "b"))
        let found = try await fixture.service.find(
            fixture.address("k"), bucket, withBody: true, withTags: false, nil)
        var entry = ProtoWalkEntry()
        (entry.body, entry.size) = (found.body, UInt64(Self.bytes.count))
        return try #require(try await fixture.service.check([entry], formerMembers: []).first)
    }

    @Test func `a healthy read fetches only its blocks and decodes nothing`() async throws {
        let fixture = try await stored()
        let range = 5 * Limits.blockBytes - 1...5 * Limits.blockBytes
        let part = try await fixture.get("k") {
            $0.range = .closed(range.lowerBound, range.upperBound)
        }
        #expect(part == Array(Self.bytes[range]))
        #expect(fixture.chunks.state.withLock { $0.fetchedBytes } == 2 * Limits.encryptedBlockBytes)
        #expect(try await reads(fixture))
        #expect(fixture.service.erasureCounters.values == .init(codedChunks: 1))
    }

    @Test(arguments: ["2+1", "3+2", "8+4"])
    func `a read survives the loss of M data fragments`(profile: String) async throws {
        let fixture = try await stored(profile)
        for node in fixture.nodes.prefix(try #require(ErasureProfile(profile)).parityCount) {
            fixture.chunks.set(.unreachable, on: node)
        }
        #expect(try await reads(fixture))
        #expect(try await fixture.get("k") { $0.range = .suffix(80) } == Self.bytes.suffix(80))
    }

    @Test(arguments: [ModelChunks.Fault.corrupt, .detectsCorruption, .forgetful])
    func `a bad fragment is reconstructed and reported`(fault: ModelChunks.Fault) async throws {
        let fixture = try await stored()
        fixture.chunks.set(fault, on: fixture.nodes[1])
        fixture.chunks.set(.failsMidStream(afterBytes: 100_000), on: fixture.nodes[2])
        #expect(try await reads(fixture))
        #expect(fixture.chunks.state.withLock { Array($0.sources.keys) } == [fixture.nodes[1]])
    }

    @Test func `bad parity is found by trying other fragments`() async throws {
        let fixture = try await stored()
        flip(fixture, slots: [0, 3])
        #expect(try await reads(fixture))
    }

    @Test func `a slow node is abandoned before its timeout`() async throws {
        let fixture = try await stored()
        fixture.chunks.set(.unresponsive, on: fixture.nodes[0])
        let task = Task { try await fixture.get("k") { $0.range = .closed(0, 9) } }
        while fixture.chunks.state.withLock({ $0.fetchesBegun }) == 0 { await Task.yield() }
        fixture.clocks.advance(by: ObjectStoreLimits.fetchTimeout / 4)
        while fixture.service.erasureCounters.values.hedgedReads == 0 {
            fixture.service.tick()
            try await Task.sleep(for: .milliseconds(1))
        }
        #expect(try await task.value == Array(Self.bytes[0...9]))
        // The clock stands still, so a read that asked the node again would never end.
        #expect(try await reads(fixture))
    }

    @Test func `fragments are found where the map does not expect them`() async throws {
        let fixture = try await stored()
        let profile = try #require(ErasureProfile("3+2"))
        let number = fixture.storedChunks[0].partition.number
        fixture.cluster.update {
            $0.codedPartitions[profile]?[number].nodes = [5, 4, 3, 2, 1].map { fixture.nodes[$0] }
        }
        #expect(try await reads(fixture))
        fixture.cluster.update { $0.codedPartitions = [:] }
        #expect(try await reads(fixture))
    }

    @Test(arguments: [true, false])
    func `a read fails beyond M losses`(isPermanent: Bool) async throws {
        let fixture = try await stored()
        flip(fixture, slots: [0, 3])
        fixture.chunks.set(isPermanent ? .forgetful : .unreachable, on: fixture.nodes[4])
        switch await #expect(
            throws: ObjectStoreError.self, performing: { try await reads(fixture) })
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
        let fixture = try await StoreFixture.coded(profile)
        for node in fixture.nodes.prefix(failing) {
            fixture.chunks.set(.failsMidStream(afterBytes: 0), on: node)
        }
        try await fixture.put("k", Self.bytes)
        #expect(fixture.storedChunks.map { $0.profile != nil } == [isCoded])
        #expect(fixture.service.erasureCounters.values.fallbackChunks == (isCoded ? 0 : 1))
        #expect(try await reads(fixture))
    }

    @Test func `small chunks, a bucket override and a down node give copies`() async throws {
        let fixture = try await StoreFixture.coded()
        try await fixture.put("small", Array(Self.bytes.prefix((128 << 10) - 1)))
        let bucket = try #require(fixture.cluster.bucket(named: "b")).id
        fixture.cluster.update { $0.bucketProfiles = [bucket: nil] }
        try await fixture.put("override", Self.bytes)
        fixture.cluster.update {
            $0.bucketProfiles = [:]
            $0.health[fixture.nodes[4]]?.state = .down
        }
        try await fixture.put("down", Self.bytes)
        #expect(fixture.storedChunks.map(\.profile) == [nil, nil, nil])
        #expect(fixture.service.erasureCounters.values == .init(fallbackChunks: 1))
    }

    @Test func `the deep check verifies parity`() async throws {
        let fixture = try await stored()
        #expect(try await check(fixture).finding == nil)
        flip(fixture, slots: [4])
        fixture.chunks.set(.detectsCorruption, on: fixture.nodes[0])
        let degraded = try await check(fixture)
        #expect(degraded.corruptCopies == 2 && degraded.finding?.damage == .badCopy)
        #expect(degraded.finding?.lacking.map(Array.init) == [fixture.nodes[0].bytes])
        flip(fixture, slots: [3])
        #expect(try await check(fixture).finding?.damage == .corrupt)
    }
}
