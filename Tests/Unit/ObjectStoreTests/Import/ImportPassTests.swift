import Core
import Foundation
import Messages
import ObjectStoreModel
import Synchronization
import Testing

@testable import Migration
@testable import ObjectStore

@Suite(.timeLimit(.minutes(2))) struct ImportPassTests {
    private let tags: [ProtoTag] = [.with { ($0.key, $0.value) = ("a", "1") }]

    @Test func `a pass copies each version with one GET, and the next only lists`() async throws {
        let it = try await ImportFixture()
        let first = it.source.put("k", pattern(300_000))
        it.source.delete("k")
        it.source.put("k", [])
        for byte in UInt8(0)..<20 { it.source.put("many", [byte]) }
        it.source.state.withLock { $0.pageLimit = 2 }
        let record = try await it.pass()
        #expect(record.counts.copiedVersions == 23 && record.counts.copiedBytes == 300_020)
        #expect(record.charged == 300_020 && record.cursor == Array("many".utf8))
        #expect(it.source.takeRequests().count { $0.kind != .list } == 22)
        try await it.expectEqual()
        #expect(try await it.bytes("k", first) == pattern(300_000))
        #expect(try await it.head("k").info.checksum == nil)
        #expect(try await it.pass(thorough: true).counts.versions == 23)
        #expect(it.source.takeRequests().allSatisfy { $0.kind == .list })
    }

    @Test(arguments: [true, false])
    func `metadata and locks follow the source without a download`(fingerprints: Bool) async throws
    {
        let it = try await ImportFixture()
        it.source.state.withLock { $0.hasFingerprints = fingerprints }
        try await it.objects.enableObjectLock(
            defaultRetention: .with { ($0.mode, $0.days) = (.compliance, 1) }, of: it.target.bucket)
        let expired = ProtoRetention.with { ($0.mode, $0.untilMs) = (.compliance, 5) }
        it.source.put("expired", [1]) { $0.object.head.retention = expired }
        it.source.put("k", [2])
        try await it.pass()
        #expect(try await it.head("expired").info.retention == expired)
        #expect(try await it.head("k").info.retention == nil)
        it.source.update("k") { ($0.object.tags, $0.object.head.legalHold) = (tags, .on) }
        #expect(try await it.pass(thorough: !fingerprints).counts.updatedVersions == 1)
        let info = try await it.head("k").info
        #expect(info.tags == tags && info.legalHold == true && it.reads.isEmpty)
    }

    @Test func `a version is removed only if a HEAD does not find it`() async throws {
        let it = try await ImportFixture(versioned: false)
        it.clocks.time.advance(by: 123)
        for key in ["gone", "replaced", "unlisted"] { it.source.put(key, [1]) }
        try await it.pass()
        it.clocks.time.advance(by: 877)
        it.source.delete("gone")
        it.source.update("unlisted") { $0.isListed = false }
        it.source.put("replaced", [2]) { $0.isListed = false }
        let counts = try await it.pass().counts
        #expect(counts.removedVersions == 1 && counts.copiedVersions == 1)
        try await it.expectEqual()
    }

    @Test func `a client's write wins, before and during the download`() async throws {
        let it = try await ImportFixture(versioned: false)
        for key in ["deleted", "during", "written"] { it.source.put(key, pattern(20_000)) }
        @Sendable func write(_ key: String) async throws {
            _ = try await it.objects.put(
                PutRequest(it.address(key), length: 1), body: PieceSource([9]))
        }
        _ = try await it.objects.delete(it.address("deleted"))
        try await write("written")
        it.once(before: .read) { try await write("during") }
        let record = try await it.pass()
        #expect(record.counts.skippedVersions == 2 && record.failures.isEmpty)
        #expect(it.reads.map(\.key) == ["during"] && it.chunks.chunkCount == 0)
        #expect(try await it.bytes("during") == [9])
        #expect(try await it.ids("deleted").isEmpty)
    }

    @Test func `an older download does not replace a newer import`() async throws {
        let it = try await ImportFixture(versioned: false)
        it.source.put("k", [1]) { $0.object.tags = tags }
        it.once(before: .tags) {
            it.source.put("k", [2])
            try await it.importNow("k")
        }
        #expect(try await it.pass().failures.isEmpty)
        #expect(try await it.bytes("k") == [2])
    }

    @Test func `an object that changes under the copy is replanned, or reported`() async throws {
        let it = try await ImportFixture(versioned: false)
        it.source.put("k", [1])
        it.once(before: .read) { it.source.put("k", [2]) { $0.isListed = false } }
        #expect(try await it.pass().failures.isEmpty)
        #expect(try await it.bytes("k") == [2])
        it.source.put("hot", [0])
        it.before { if $0.kind == .read { it.source.put("hot", [UInt8(it.reads.count)]) } }
        #expect(try await it.pass().failedKeys == ["hot"])
        it.before(nil)
    }

    @Test func `bad objects are reported, leave nothing behind, and block no other object`()
        async throws
    {
        let it = try await ImportFixture()
        let (bytes, long) = (pattern(20_000), String(repeating: "x", count: 1_025))
        let wrong = ObjectChecksum(algorithm: .crc32, value: [1, 2, 3, 4]).proto
        it.source.put("checksum", bytes) { $0.object.head.checksum = wrong }
        it.source.put("cut", bytes) { $0.breaksAt = 15_000 }
        it.source.put("damaged", bytes) { $0.bytes[7] ^= 1 }
        it.source.put("parts", [1, 2, 3], partSizes: [2, 1]) { $0.bytes[2] = 0 }
        it.source.put("parts-crc", [1, 2], partSizes: [1, 1]) { $0.object.head.checksum = wrong }
        it.source.put("secret", bytes)
        it.source.put("short", bytes) { $0.bytes.removeLast() }
        it.source.put(long, [1])
        it.source.put("z", [1]) { $0.object.head.etag = "opaque" }
        it.before { if $0.key == "secret" { throw SourceError.unreadable("SSE-C") } }
        let record = try await it.pass()
        #expect(
            record.failedKeys == [
                "checksum", "cut", "damaged", "parts", "parts-crc", "secret", "short", long,
            ])
        for key in record.failedKeys { #expect(try await it.ids(key).isEmpty) }
        #expect(try await it.uploadCount() == 0 && it.chunks.chunkCount == 0)
        #expect(it.objects.memoryBytesUsed == 0)
        #expect(try await it.head("z").info.etag == "opaque")
    }

    @Test func `a broken download continues where it stopped`() async throws {
        let it = try await ImportFixture()
        it.source.put("k", pattern(100)) { $0.breaksAt = 60 }
        it.before { if $0.range != nil { it.source.update("k") { $0.breaksAt = nil } } }
        try await it.pass()
        it.before(nil)
        #expect(it.reads.map(\.range) == [nil, 60..<100])
        #expect(try await it.bytes("k") == pattern(100))
    }

    @Test func `an outage or a quota ends the pass without failing objects`() async throws {
        let it = try await ImportFixture()
        for key in ["a", "b", "c"] { it.source.put(key, [1, 2]) }
        it.before { if $0.kind == .read, $0.key != "a" { throw SourceError.unavailable("503") } }
        let recorder = ImportFixture.Recorder()
        await #expect(throws: SourceError.unavailable("503")) {
            try await it.pass(concurrency: 1, recorder)
        }
        #expect(recorder.record.cursor == Array("a".utf8))
        it.before(nil)
        try await it.objects.setQuota(.with { $0.bytes = 5 }, of: it.target.bucket)
        let error = await #expect(throws: ObjectStoreError.self) {
            try await it.pass(concurrency: 1, after: recorder.record.cursor, recorder)
        }
        #expect("\(error as Any)".contains("quotaExceeded") && recorder.record.failures.isEmpty)
        #expect(recorder.record.cursor == Array("b".utf8))
    }

    @Test func `a full cluster ends the pass with that cause`() async throws {
        let it = try await ImportFixture()
        it.source.put("k", pattern(20_000))
        it.cluster.update { snapshot in
            for node in snapshot.health.keys {
                snapshot.health[node]?.acceptsWrites = false
                snapshot.health[node]?.isFull = true
            }
        }
        await #expect(throws: ObjectStoreError.slowDown(.clusterFull)) {
            try await it.pass()
        }
    }

    @Test func `a slow object holds back the cursor, but not the pass`() async throws {
        let it = try await ImportFixture()
        for number in 10..<30 { it.source.put("\(number)", [1]) }
        let recorder = ImportFixture.Recorder()
        it.before {
            guard $0.key == "10" else { return }
            try await ImportFixture.wait { recorder.record.counts.copiedVersions == 19 }
            #expect(recorder.record.cursor.isEmpty)
        }
        #expect(try await it.pass(concurrency: 2, recorder).cursor == Array("29".utf8))
    }

    @Test func `a pass leaves half of the memory to clients`() async throws {
        let it = try await ImportFixture(memory: 1 << 20)
        for number in 0..<30 { it.source.put("\(number % 3)", [1]) }
        it.before { [objects = it.objects] _ in
            try await Task.sleep(for: .milliseconds(2))
            #expect(objects.memoryBytesUsed <= 1 << 19)
        }
        #expect(try await it.pass(concurrency: 32).counts.copiedVersions == 30)
    }

    @Test(arguments: [1, 2] as [UInt64])
    func `concurrent passes and requests converge on random histories`(seed: UInt64) async throws {
        let it = try await ImportFixture()
        var random = SeededRandom(seed: seed)
        it.source.state.withLock { $0.pageLimit = 3 }
        for round in UInt8(0)..<12 {
            for _ in 0..<6 {
                let key = ["a", "a/b"][Int(random.next() % 2)]
                let versions = it.source.state.withLock { $0.keys[Array(key.utf8)] } ?? []
                let some = versions.randomElement(using: &random)?.id
                it.clocks.time.advance(by: random.next() % 2)
                switch random.next() % 9 {
                case 0: it.source.delete(key)
                case 1, 2: it.source.delete(key, version: some)
                case 3: it.source.update(key, version: some) { $0.object.tags = tags }
                case 4: it.source.state.withLock { $0.isVersioned.toggle() }
                case 5:
                    let shuffled = versions.shuffled(using: &random)
                    it.source.state.withLock { $0.keys[Array(key.utf8)] = shuffled }
                default: it.source.put(key, [round])
                }
            }
            async let other = it.pass()
            async let request: Void = it.importNow("a")
            #expect(try await it.pass().failures.isEmpty)
            #expect(try await (other, request).0.failures.isEmpty)
            try await it.expectEqual()
        }
    }
}
