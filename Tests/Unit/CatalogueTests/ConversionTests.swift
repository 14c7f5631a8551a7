import Core
import Foundation
import Messages
import SQLite
import Testing

@testable import Catalogue

@Suite struct ConversionTests {
    private let bucket: VersionedBucket
    private let large = Limits.chunkBytesMax
    private let coded: UInt32 = 2

    init() throws {
        bucket = try VersionedBucket()
        try bucket.apply(bucket.make.raiseFeatureVersion(to: FeatureVersion.interoperability))
    }

    @discardableResult
    private func setPolicy(
        _ profile: UInt32, revision: UInt64 = 5, overrides: [(UInt64, UInt32)] = []
    ) throws -> ProtoCatalogueFailure {
        var policy = ProtoConversionPolicy()
        (policy.profile, policy.revision) = (profile, revision)
        policy.overrides = overrides.map { pair in .with { ($0.bucket, $0.profile) = pair } }
        return try bucket.send { $0.setConversionPolicy = policy }.failure
    }

    private func queue(retryBefore: Int64 = 0, blocked: UInt32 = 0) throws -> ProtoConversionQueue {
        var query = ProtoGetConversionQueue()
        (query.retryBeforeMs, query.blockedProfiles) = (retryBefore, blocked)
        return try bucket.store.runQuery { $0.getConversionQueue = query }.conversionQueue
    }

    private func firstPage() throws -> (task: ProtoConversionTask, page: ProtoConversionPage) {
        let task = try #require(try queue(retryBefore: .max).due.first)
        return (task, try bucket.store.runQuery { $0.walkConversion = task }.conversionPage)
    }

    private func chunk(_ profile: UInt32) -> Data {
        var id = bucket.make.chunk()
        (id[0], id[1]) = (0, UInt8(profile))
        return id
    }

    private func swap(_ entry: ProtoWalkEntry, to profile: UInt32) -> ProtoSwapChunk {
        .with {
            ($0.address, $0.position) = (entry.address, entry.firstChunk)
            ($0.oldChunk, $0.newChunk) = (entry.body.chunkIDs[0], chunk(profile))
        }
    }

    @discardableResult
    private func send(_ swap: ProtoSwapChunk) throws -> ProtoCatalogueFailure {
        try bucket.send { $0.swapChunk = swap }.failure
    }

    /// Works as the job does. Returns the swaps.
    @discardableResult
    private func work(pages: Int = 100, skipping: String = "") throws -> [ProtoSwapChunk] {
        var swaps: [ProtoSwapChunk] = []
        for _ in 0..<pages where try queue().taskCount > 0 {
            let (task, page) = try firstPage()
            var advance = ProtoAdvanceConversion()
            (advance.row, advance.examinedBytes) = (task.row, page.examinedBytes)
            if page.hasNext { advance.next = page.next }
            for entry in page.entries {
                if entry.address.key == Data(skipping.utf8) {
                    advance.skipped.append(
                        .with { ($0.key, $0.reason) = (entry.address.key, "gone") })
                    continue
                }
                swaps.append(swap(entry, to: task.profile))
                #expect(try send(swaps[swaps.count - 1]) == .none)
            }
            #expect(try bucket.send { $0.advanceConversion = advance }.failure == .none)
            #expect(
                try bucket.send { $0.advanceConversion = advance }.failure == .preconditionFailed)
        }
        return swaps
    }

    /// Returns the command that completes it.
    private func upload(_ key: String) throws -> ProtoRangeCommand {
        let (create, id) = bucket.make.createUpload(key)
        try bucket.apply(create)
        for number: UInt32 in [2, 5] {
            try bucket.apply(bucket.make.putPart(number, of: id, key: key, size: large, etag: "p"))
        }
        return bucket.make.complete(id, key: key, parts: [(2, "p"), (5, "p")], size: 2 * large)
    }

    @Test func `locked versions and parts convert both ways, and only their chunks change`() throws
    {
        try bucket.lock(default: .with { ($0.mode, $0.days) = (.compliance, 1) })
        var versions = try [large + 5, 20 * large].map { size in
            try bucket.put(size: size) { $0.tags = VersionedBucket.tags("t") }.version
        }
        versions += [try bucket.apply(upload("k")).version, try bucket.put(size: large).version]
        func visible() throws -> [ProtoObjectFound] {
            try versions.map { version in
                var found = try bucket.get(version: version).object
                found.clearBody()
                return found
            }
        }
        let before = (try visible(), try bucket.usage())
        #expect(try queue() == ProtoConversionQueue())
        try bucket.send { $0.pinGarbage.backup = "b" }
        try setPolicy(coded)
        #expect(try queue().remainingBytes == 24 * large + 5)
        var swaps = try work(pages: 1)
        #expect(try queue().remainingBytes == 8 * large + 5)
        swaps += try work()
        #expect(try swaps.count == 24 && queue().convertedBytes == 24 * large)
        #expect(
            try bucket.store.runQuery { $0.listPins = .init() }.pins.pins[0].heldBytes == 24 * large
        )
        try bucket.send { $0.unpinGarbage.backup = "b" }
        #expect(try bucket.store.garbage().flatMap(\.chunks) == swaps.map(\.oldChunk))
        try setPolicy(0)
        let back = try work()
        #expect(back.map(\.oldChunk) == swaps.map(\.newChunk))
        #expect(try (visible(), bucket.usage()) == before)
        #expect(try bucket.store.unreferenced(back.map(\.newChunk), make: &bucket.make).isEmpty)
    }

    @Test func `a swap is refused after an overwrite, a delete, another swap or the fence`() throws
    {
        for key in ["a", "b", "c"] { try bucket.put(key, size: large) }
        try bucket.apply(upload("d"))
        try setPolicy(coded)
        let entries = try firstPage().page.entries
        try bucket.put("a", size: large)
        let first = swap(entries[1], to: coded)
        #expect(try send(first) == .none && send(first) == .none)
        try bucket.delete("d")
        for index in [0, 1, 3] {
            #expect(try send(swap(entries[index], to: coded)) == .preconditionFailed)
        }
        var shared = swap(entries[2], to: coded)
        shared.newChunk = first.newChunk
        #expect(try send(shared) == .invalidCommand)
        try bucket.apply(bucket.make.raiseFence(to: .max))
        #expect(try send(swap(entries[2], to: coded)) == .chunkTooOld)
        #expect(try queue().convertedChunks == 1)
    }

    @Test func `a swap queues repairs, outdates findings and survives a new head`() throws {
        let head = try bucket.put(size: large).head
        try setPolicy(coded)
        var swap = swap(try firstPage().page.entries[0], to: coded)
        swap.lacking = [Data(repeating: 7, count: 16)]
        let finding = ProtoFinding.with {
            ($0.address, $0.witness, $0.damage) = (swap.address, swap.oldChunk, .noCopy)
        }
        try bucket.send { $0.recordFindings.findings = [finding] }
        try send(swap)
        #expect(try bucket.send { $0.recordFindings.findings = [finding] }.findings.outdated == [0])
        #expect(try bucket.store.runQuery { $0.getCensus = .init() }.census.damaged == 0)
        let repairs = try bucket.store.runQuery { $0.listRepairs = .init() }.repairs.rows
        #expect(repairs.map(\.chunk) == [swap.newChunk])
        let replace = ProtoReplaceHead.with {
            ($0.bucket, $0.key, $0.ifEtag, $0.ifModifiedMs) = (
                1, swap.address.key, "e", head.modifiedMs
            )
        }
        #expect(try bucket.send { $0.replaceHead = replace }.failure == .none)
        #expect(try bucket.get().object.body.chunkIDs == [swap.newChunk])
    }

    @Test func `only a write in another layout queues its key`() throws {
        let completion = try upload("parts")
        try setPolicy(coded)
        try bucket.put("small")
        let id = chunk(coded)
        try bucket.put("coded", size: large) { $0.body.chunked.chunks[0].id = id }
        #expect(try queue().taskCount == 0)
        try bucket.put("copies", size: large)
        try bucket.apply(completion)
        #expect(try queue().due.map(\.key) == [Data("copies".utf8), Data("parts".utf8)])
        #expect(try work().count == 3)
    }

    @Test func `a coded write before the first policy is queued`() throws {
        let id = chunk(coded)
        try bucket.put(size: large) { $0.body.chunked.chunks[0].id = id }
        #expect(try work().map(\.oldChunk) == [id])
    }

    @Test func `a write behind the cursor gets another pass`() throws {
        try setPolicy(coded)
        try bucket.put(size: 20 * large)
        try work(pages: 1)
        try bucket.put(size: 20 * large)
        #expect(try work().count == 20)
    }

    @Test func `a full queue falls back to the whole bucket`() throws {
        let scratch = try ScratchDirectory(isInMemory: true)
        let (path, range) = (scratch.file("range"), RangeID(rawValue: 1))
        try RangeStore.open(path: path, range: range).close()
        // Filling the queue with commands would take seconds.
        let slot = Registers.Name.conversionTaskCount.rawValue
        try SQLiteConnection(path: path, mode: .readWrite, cacheKiB: 64)
            .execute("INSERT INTO registers VALUES (\(slot), \(ConversionLimits.tasksMax - 1))")
        let store = try RangeStore.open(path: path, range: range)
        _ = try store.apply(bucket.make.raiseFeatureVersion(to: FeatureVersion.interoperability))
        _ = try store.apply(bucket.make.range { $0.setConversionPolicy.profile = coded })
        for key in ["a", "b", "c"] { _ = try store.apply(bucket.make.put(key, size: large)) }
        let due = try store.runQuery { $0.getConversionQueue = .init() }.conversionQueue.due
        #expect(due.map(\.key) == [Data("a".utf8), Data()])
        #expect(due.map(\.needsAnotherPass) == [false, true])
        withExtendedLifetime(scratch) {}
    }

    @Test func `a policy queues the buckets that it changes, unless it is older`() throws {
        for id: UInt64 in [1, 2, .max] { try bucket.put(size: large) { $0.bucket = id } }
        try setPolicy(coded, overrides: [(2, 0), (.max, 3)])
        #expect(try queue().due.map(\.bucket) == [1, .max])
        #expect(try queue(blocked: 1 << coded).due.map(\.profile) == [3])
        #expect(try setPolicy(0, revision: 4) == .preconditionFailed)
        #expect(try setPolicy(15) == .invalidCommand)
        #expect(try setPolicy(0, overrides: [(2, 0), (2, 1)]) == .invalidCommand)
        #expect(try work().map(\.address.bucket) == [1, .max])
    }

    @Test func `a skipped key is reported, and retried alone`() throws {
        for key in ["a", "b"] { try bucket.put(key, size: large) }
        try setPolicy(coded)
        try work(pages: 2, skipping: "a")
        let left = try queue()
        #expect(left.due.isEmpty && left.failedCount == 1 && left.taskCount == 1)
        #expect(left.failed.first?.key == Data("a".utf8) && left.failed.first?.failure == "gone")
        #expect(try work().count == 1 && queue().taskCount == 0)
    }

    @Test func `small chunks are converted once feature version 5 is active`() throws {
        try setPolicy(coded)
        for (key, size) in [("tiny", 128 << 10 - 1), ("small", 128 << 10)] {
            let id = chunk(0)
            try bucket.put(key, size: size) { $0.body.chunked.chunks[0].id = id }
        }
        #expect(try work().isEmpty)
        try bucket.apply(bucket.make.raiseFeatureVersion(to: FeatureVersion.integrity))
        #expect(try work().map(\.address.key) == [Data("small".utf8)])
        #expect(try queue().taskCount == 0)
    }

    @Test func `nothing is queued before feature version 4`() throws {
        let old = try VersionedBucket()
        let id = chunk(coded)
        try old.put(size: large) { $0.body.chunked.chunks[0].id = id }
        #expect(try old.send { $0.setConversionPolicy.profile = coded }.failure == .invalidCommand)
        #expect(
            try old.store.runQuery { $0.getConversionQueue = .init() }.conversionQueue == .init())
    }
}
