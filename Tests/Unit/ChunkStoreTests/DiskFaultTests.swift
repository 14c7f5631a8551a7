import Core
import Simulation
import Testing

@testable import ChunkStore

/// Disks that fill up and fail.
@Suite struct DiskFaultTests {
    @Test func `concurrent writers do not exceed the capacity`() async throws {
        let test = try TestStore(capacity: 1 << 20)
        let store = test.store
        let outcomes = await withTaskGroup(of: (UInt64, Bool).self) { group in
            for number in 0..<200 as Range<UInt64> {
                group.addTask {
                    let id = chunk(number)
                    let bytes = payload(id, bytes: 10_000)
                    do throws(ChunkStoreError) {
                        if number % 2 == 0 {
                            _ = try await store.write(id, owner: [], payload: bytes)
                        } else {
                            var random = SeededRandom(seed: number)
                            _ = try await store.writeInPieces(
                                id, payload: bytes, using: &random)
                        }
                        return (number, true)
                    } catch {
                        #expect(error == .full)
                        return (number, false)
                    }
                }
            }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
        let stored = outcomes.filter(\.value).map(\.key)
        #expect(stored.count == (1 << 20) / 12_288)
        #expect(store.usage.usedBytes == stored.count * 12_288)
        #expect(store.usage.freeBytes < 12_288)
        for number in stored { #expect(try store.readAll(chunk(number)).count == 10_000) }
        // Deleting frees space.
        try await store.delete(stored.prefix(3).map { chunk($0) })
        _ = try await store.write(chunk(1_000), owner: [], payload: [1])
        await store.close()
    }

    /// One bad sector must not keep a node with many good copies from starting.
    @Test(arguments: [false, true])
    func `unreadable pages at startup lose only the chunks that they hold`(isMadeAnew: Bool)
        async throws
    {
        var test = try TestStore()
        let chunks = (1...9 as ClosedRange<UInt64>).map { chunk($0) }
        for chunk in chunks {
            _ = try await test.store.write(chunk, owner: [], payload: payload(chunk, bytes: 9_000))
        }
        try await test.store.delete([chunks[8]])
        if !isMadeAnew { test.store.flush() }
        await test.store.close()
        let victim = chunks[4]
        let name = try #require(
            test.disk.segmentNames.first { test.disk.find(victim.bytes, in: $0) != nil })
        let start = Array(payload(victim, bytes: 9_000)[16..<32])
        let place = try #require(test.disk.find(start, in: name))
        // The middle of one chunk, the segment's own header, and one of tombstones.
        test.disk.makeUnreadable(name, page: place / SimulatedChunkDisk.pageBytes + 1)
        if !isMadeAnew { test.disk.makeUnreadable(name, page: 0) }
        for file in test.disk.list() where file.hasPrefix("deleted-") {
            test.disk.makeUnreadable(file, page: 700)
        }
        if isMadeAnew { test.removeIndex() }
        try test.reopen()
        #expect(test.store.counters.unreadablePages > 0)
        #expect(test.store.problems.contains { $0.contains("could not be read") })
        for chunk in chunks.dropLast() where chunk != victim {
            #expect(try test.store.readAll(chunk) == payload(chunk, bytes: 9_000))
        }
        #expect(throws: ChunkStoreError.self) { try test.store.readAll(victim) }
        // Its segment is kept even if all other chunks are deleted, as the page may be readable
        // again.
        try await test.store.delete(chunks.filter { $0 != victim && $0 != chunks[8] })
        await test.store.maintain()
        await test.store.close()
        test.disk.with { state in
            for number in state.contents.keys { state.contents[number]?.unreadable = [] }
        }
        try test.reopen()
        #expect(try test.store.readAll(victim) == payload(victim, bytes: 9_000))
        await test.store.close()
    }

    @Test func `a store on a mostly unreadable disk fails to open, and deletes nothing`()
        async throws
    {
        var test = try TestStore()
        let id = chunk(1)
        _ = try await test.store.write(id, owner: [], payload: payload(id, bytes: 100_000))
        await test.store.close()
        test.removeIndex()
        let names = test.disk.segmentNames
        for name in names {
            for page in 0..<256 { test.disk.makeUnreadable(name, page: page) }
        }
        #expect(throws: (any Error).self) { try test.reopen() }
        #expect(test.disk.segmentNames == names)
        test.disk.with { state in
            for number in state.contents.keys { state.contents[number]?.unreadable = [] }
        }
        try test.reopen()
        #expect(try test.store.readAll(id) == payload(id, bytes: 100_000))
        await test.store.close()
    }

    /// A scan meets a page in its block, and again as a place where a header might be.
    @Test func `a store opens at the limit of bad pages, counting each page once`()
        async throws
    {
        var test = try TestStore()
        let bytes = ChunkStoreLimits.unreadablePagesMax * SimulatedChunkDisk.pageBytes
        for id in [chunk(1), chunk(2)] {
            _ = try await test.store.write(id, owner: [], payload: payload(id, bytes: bytes))
        }
        await test.store.close()
        test.removeIndex()
        let name = try #require(
            test.disk.segmentNames.first { test.disk.find(chunk(1).bytes, in: $0) != nil })
        let header = try #require(test.disk.find(chunk(1).bytes, in: name))
        for page in 1...ChunkStoreLimits.unreadablePagesMax {
            test.disk.makeUnreadable(name, page: header / SimulatedChunkDisk.pageBytes + page)
        }
        try test.reopen()
        #expect(test.store.counters.unreadablePages == ChunkStoreLimits.unreadablePagesMax)
        #expect(try test.store.readAll(chunk(2)) == payload(chunk(2), bytes: bytes))
        await test.store.close()
    }

    @Test func `a store with too many bad pages fails to open, and reports them`() async throws {
        var test = try TestStore()
        for id in [chunk(1), chunk(2), chunk(3)] {
            _ = try await test.store.write(id, owner: [], payload: payload(id, bytes: 200_000))
        }
        await test.store.close()
        test.removeIndex()
        for name in test.disk.segmentNames {
            for page in 1..<256 { test.disk.makeUnreadable(name, page: page) }
        }
        let text = "the disk failed to read 65 pages, the last with EIO"
        #expect(throws: DiskError.failed(text)) { try test.reopen() }
    }

    @Test func `disk space that is too small for a segment does not count as free`() async throws {
        let test = try TestStore()
        let store = test.store
        _ = try await store.write(chunk(1), owner: [], payload: [1])
        let needed = ChunkStoreLimits.reserveBytes(capacity: test.capacity) + test.segmentBytes
        test.disk.with { $0.freeBytes = needed - 4096 }
        await store.maintain()
        #expect(store.usage.freeBytes == 0)
        var random = SeededRandom(seed: 1)
        let large = payload(chunk(2), bytes: ChunkStoreLimits.smallBytesMax + 1)
        await #expect(throws: ChunkStoreError.full) {
            _ = try await store.writeInPieces(chunk(2), payload: large, using: &random)
        }
        #expect(store.usage.freeBytes == 0)
        test.disk.with { $0.freeBytes = needed }
        await store.maintain()
        #expect(store.usage.freeBytes > test.segmentBytes)
        _ = try await store.writeInPieces(chunk(2), payload: large, using: &random)
        await store.close()
    }

    @Test func `running out of space during a write reports full, not a disk failure`() async throws
    {
        let test = try TestStore()
        let store = test.store
        _ = try await store.write(chunk(1), owner: [], payload: [1])
        _ = try await store.write(
            chunk(4), owner: [], payload: payload(chunk(4), bytes: 9))
        var random = SeededRandom(seed: 1)
        test.disk.with { $0.isWriteFull = true }
        await #expect(throws: ChunkStoreError.full) {
            _ = try await store.write(chunk(2), owner: [], payload: [2])
        }
        await #expect(throws: ChunkStoreError.full) {
            _ = try await store.writeInPieces(chunk(3), payload: [3], using: &random)
        }
        test.disk.with { $0.isWriteFull = false }
        _ = try await store.write(chunk(2), owner: [], payload: [2])
        #expect(try store.readAll(chunk(2)) == [2])
        #expect(store.failure == nil)
        await store.close()
    }

    @Test func `after a failed sync no write is acknowledged, but reads continue`() async throws {
        var test = try TestStore()
        let store = test.store
        _ = try await store.write(chunk(1), owner: [], payload: [1])
        test.disk.with { $0.failsSyncs = true }
        await #expect(throws: ChunkStoreError.self) {
            _ = try await store.write(chunk(2), owner: [], payload: [2])
        }
        test.disk.with { $0.failsSyncs = false }
        for number in 2..<5 as Range<UInt64> {
            do throws(ChunkStoreError) {
                _ = try await store.write(chunk(number), owner: [], payload: [2])
                Issue.record("acknowledged after a failed sync")
            } catch {
                guard case .diskFailed = error else {
                    Issue.record("\(error)")
                    continue
                }
            }
        }
        await #expect(throws: ChunkStoreError.self) { try await store.delete([chunk(1)]) }
        #expect(throws: ChunkStoreError.self) {
            try store.beginWrite(chunk(9), bytes: 1, owner: [])
        }
        #expect(store.failure != nil)
        #expect(!store.problems.isEmpty)
        #expect(try store.readAll(chunk(1)) == [1])
        await store.close()
        try test.reopen()
        #expect(try test.store.readAll(chunk(1)) == [1])
        _ = try await test.store.write(chunk(7), owner: [], payload: [7])
        await test.store.close()
    }

    /// Without a reboot, the next process reads the data that its predecessor failed to sync, and
    /// reports it as stored. A later power cut must not lose that data.
    @Test(arguments: 1...6)
    func `reopening the store makes the data of a failed sync durable`(
        failed: Int
    ) async throws {
        var test = try TestStore()
        _ = try? await test.store.write(chunk(1), owner: [], payload: [1])
        test.disk.with { $0.syncsUntilFailure = failed }
        var random = SeededRandom(seed: 1)
        let large = payload(chunk(2), bytes: ChunkStoreLimits.smallBytesMax + 1)
        _ = try? await test.store.writeInPieces(chunk(2), payload: large, using: &random)
        for number in 3..<9 as Range<UInt64> {
            _ = try? await test.store.write(chunk(number), owner: [], payload: [3])
            _ = try? await test.store.delete([chunk(number - 2)])
        }
        #expect(test.store.failure != nil)
        await test.store.close()
        test.disk = test.disk.killed()
        try test.reopen()
        let chunks = (1..<9 as Range<UInt64>).map { chunk($0) }
        let found = chunks.map { try? test.store.readAll($0) }
        await test.store.close()
        test.disk = test.disk.crashed(.nothing, using: &random)
        try test.reopen()
        #expect(chunks.map { try? test.store.readAll($0) } == found)
        await test.store.close()
    }

    @Test func `waiting writes share a sync`() async throws {
        let test = try TestStore()
        let store = test.store
        _ = try await store.write(chunk(1_000), owner: [], payload: [1])
        test.disk.with { $0.syncMicroseconds = 5_000 }
        let before = store.counters
        await withTaskGroup(of: Void.self) { group in
            for number in 0..<64 as Range<UInt64> {
                group.addTask {
                    _ = try? await store.write(
                        chunk(number), owner: [], payload: payload(chunk(number), bytes: 1_000))
                }
            }
        }
        let after = store.counters
        #expect(after.chunksWritten - before.chunksWritten == 64)
        #expect((after.segmentSyncs - before.segmentSyncs) * 5 <= 64)
        await store.close()
    }

    @Test func `with a failed index, recent chunks are readable and other look-ups fail`()
        async throws
    {
        let test = try TestStore()
        let store = test.store
        for number in 0..<10 as Range<UInt64> {
            _ = try await store.write(chunk(number), owner: [], payload: [1])
        }
        store.index.close()
        // Recent chunks are found without the index, and look-ups that need it fail.
        #expect(try store.readAll(chunk(3)) == [1])
        #expect(throws: ChunkStoreError.self) { try store.readAll(chunk(99)) }
        #expect(store.failure != nil)
    }
}
