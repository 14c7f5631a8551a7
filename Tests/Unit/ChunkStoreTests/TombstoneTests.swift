@_spi(ChunkPartition) import Core
import Simulation
import Testing

@testable import ChunkStore

/// The files of tombstones: full disks, older versions, holes that were lost.
@Suite struct TombstoneTests {
    private static let fileBytes = 4096
    private static let perFile = UInt64(
        (fileBytes - SegmentHeader.byteCount) / TombstoneRecord.byteCount)

    private func tombstoneFiles(_ disk: SimulatedChunkDisk) -> [String] {
        disk.list().filter { $0.hasPrefix("deleted-") }.sorted()
    }

    @Test func `a full disk accepts deletes until the spare tombstone file is full too`()
        async throws
    {
        var test = try TestStore(tombstoneFileBytes: Self.fileBytes)
        _ = try await test.store.write(chunk(0), owner: [], payload: [1])
        test.disk.with { $0.freeBytes = 0 }
        for number in 0..<2 * Self.perFile {
            try await test.store.delete([chunk(number)])
            if number % 50 == 0 { await test.store.maintain() }
        }
        let next = chunk(2 * Self.perFile)
        await #expect(throws: ChunkStoreError.full) { try await test.store.delete([next]) }
        #expect(test.store.failure == nil)
        #expect(try test.store.isDeleted(chunk(0)))
        #expect(try !test.store.isDeleted(next))
        // With free space, deletes work again and the spare file is recreated.
        test.disk.with { $0.freeBytes = 1 << 30 }
        await test.store.maintain()
        try await test.store.delete([next])
        #expect(tombstoneFiles(test.disk).count == 3)
        await test.store.close()
        test.removeIndex()
        try test.reopen()
        for number in 0...2 * Self.perFile { #expect(try test.store.isDeleted(chunk(number))) }
        await test.store.close()
    }

    @Test func `a store without tombstone files opens on a full disk`() async throws {
        var test = try TestStore()
        _ = try await test.store.write(chunk(1), owner: [], payload: [1])
        await test.store.close()
        for name in tombstoneFiles(test.disk) { try test.disk.remove(name) }
        test.disk.with { $0.freeBytes = 0 }
        try test.reopen()
        #expect(try test.store.readAll(chunk(1)) == [1])
        await #expect(throws: ChunkStoreError.full) { try await test.store.delete([chunk(1)]) }
        test.disk.with { $0.freeBytes = 1 << 30 }
        await test.store.maintain()
        #expect(tombstoneFiles(test.disk).count == 2)
        try await test.store.delete([chunk(1)])
        #expect(throws: ChunkStoreError.deleted(chunk(1))) { try test.store.open(chunk(1)) }
        await test.store.close()
    }

    @Test(arguments: [false, true])
    func `tombstone files of version 1 are read but not appended to`(isIndexLost: Bool) async throws
    {
        var test = try TestStore()
        for number in 1...3 as ClosedRange<UInt64> {
            _ = try await test.store.write(chunk(number), owner: [], payload: [1])
        }
        await test.store.close()
        for name in tombstoneFiles(test.disk) { try test.disk.remove(name) }
        // What the former version left: a delete of the first, a drop of the second.
        let bytes = ChunkStoreLimits.tombstoneFileBytes
        let file = try test.disk.create("deleted-00000001", bytes: bytes)
        let header = SegmentHeader(
            kind: nil, number: 1, store: test.store.identity,
            identity: StorageIdentity(high: 0, low: 0), bytes: bytes)
        #expect(header.version == 1)
        try file.write(header.encoded(), at: 0)
        for (place, mark) in [0x5454_5344, 0x4454_5344].enumerated() as EnumeratedSequence<[UInt32]>
        {
            var writer = RecordWriter(capacity: 32)
            writer.append(UInt32(0))
            writer.append(mark)
            writer.append(Int64(1_000_000))
            writer.append(chunk(UInt64(place) + 1).bytes)
            writer.put(CRC32C.of(writer.bytes[4...]), at: 0)
            try file.write(writer.bytes, at: 64 + 32 * place)
        }
        if isIndexLost { test.removeIndex() }
        try test.reopen()
        #expect(throws: ChunkStoreError.deleted(chunk(1))) { try test.store.open(chunk(1)) }
        // Without an index, a drop that names no extent has no effect. The chunk reappears intact.
        if isIndexLost {
            #expect(try test.store.readAll(chunk(2)) == [1])
        } else {
            #expect(throws: ChunkStoreError.notFound(chunk(2))) { try test.store.open(chunk(2)) }
        }
        #expect(try test.store.readAll(chunk(3)) == [1])
        try await test.store.drop([chunk(3)])
        #expect(
            tombstoneFiles(test.disk)
                == ["deleted-00000001", "deleted-00000002", "deleted-00000003"])
        await test.store.close()
        test.removeIndex()
        try test.reopen()
        #expect(throws: ChunkStoreError.notFound(chunk(3))) { try test.store.open(chunk(3)) }
        await test.store.close()
    }

    @Test func `a drop applies to one copy only, even if its hole and the index are lost`()
        async throws
    {
        var random = SeededRandom(seed: 1)
        var test = try TestStore()
        let bytes = payload(chunk(1), bytes: 9_000)
        let store = test.store
        _ = try await store.write(chunk(1), owner: [], payload: bytes)
        _ = try await store.write(chunk(2), owner: [], payload: bytes)
        try await store.drop([chunk(1), chunk(2)])
        _ = try await store.write(chunk(1), owner: [], payload: bytes)
        await store.runMaintenance { _ in }
        // No hole was synced, and the index is gone.
        test.disk = test.disk.crashed(.nothing, using: &random)
        await store.close()
        test.removeIndex()
        try test.reopen()
        #expect(try test.store.readAll(chunk(1)) == bytes)
        #expect(throws: ChunkStoreError.notFound(chunk(2))) { try test.store.open(chunk(2)) }
        #expect(try test.store.listAll(chunk(1).partition) == [chunk(1)])
        await test.store.close()
    }

    @Test func `the store opens even if a tombstone file has lost its records`() async throws {
        var test = try TestStore()
        // More than a page of records.
        try await test.store.delete((1...100 as ClosedRange<UInt64>).map { chunk($0) })
        await test.store.runMaintenance { $0.reclaim() }
        await test.store.close()
        test.disk.with { state in
            for (name, number) in state.files where name.hasPrefix("deleted-") {
                state.contents[number]?.pages = [:]
            }
        }
        try test.reopen()
        try await test.store.delete([chunk(101)])
        await #expect(throws: ChunkStoreError.deleted(chunk(1))) {
            _ = try await test.store.write(chunk(1), owner: [], payload: [1])
        }
        await test.store.close()
    }

    @Test func `removed chunks do not reappear if hole punching is unsupported`() async throws {
        var test = try TestStore()
        test.disk.with { $0.failsPunches = true }
        for number in 1...3 as ClosedRange<UInt64> {
            _ = try await test.store.write(
                chunk(number), owner: [], payload: payload(chunk(number), bytes: 9_000))
        }
        try await test.store.drop([chunk(1)])
        try await test.store.delete([chunk(2)])
        await test.store.close()
        // They stay removed even without the index and the tombstone files.
        test.removeIndex()
        for name in tombstoneFiles(test.disk) { try test.disk.remove(name) }
        try test.reopen()
        #expect(try test.store.listAll(chunk(1).partition) == [chunk(3)])
        await test.store.close()
    }

    /// Deletes and writes wait while a file expires, and after a long downtime there may be many.
    @Test func `expired tombstone files are deleted one per round`() async throws {
        let test = try TestStore(tombstoneFileBytes: Self.fileBytes)
        let store = test.store
        for number in 0...2 * Self.perFile { try await store.delete([chunk(number)]) }
        // Recreates the spare file.
        await store.maintain()
        let count = tombstoneFiles(test.disk).count
        test.clocks.advance(milliseconds: UInt64(ChunkStoreLimits.tombstoneMilliseconds) + 1)
        for round in 1...3 {
            await store.maintain()
            // The one in use stays.
            #expect(tombstoneFiles(test.disk).count == count - min(round, 2))
            #expect(try !store.isDeleted(chunk(0)))
            #expect(try store.isDeleted(chunk(Self.perFile)) == (round == 1))
            #expect(try store.isDeleted(chunk(2 * Self.perFile)))
        }
        await store.close()
    }

    /// Otherwise it would be read again every second, and deletes would wait for it.
    @Test(arguments: [false, true])
    func `an unreadable expired file is tried once and does not block the others`(
        isReopened: Bool
    ) async throws {
        // More pages than may be bad.
        let pageCount = ChunkStoreLimits.unreadablePagesMax + 1
        var test = try TestStore(tombstoneFileBytes: pageCount * SimulatedChunkDisk.pageBytes)
        // Four groups fill a file.
        let groups = (0..<9 as Range<UInt64>).map { group in
            (group * 1_000..<(group + 1) * 1_000).map { chunk($0) }
        }
        for group in groups { try await test.store.delete(group) }
        #expect(tombstoneFiles(test.disk).count >= 3)
        if isReopened {
            await test.store.close()
            try test.reopen()
        }
        let store = test.store
        for page in 0..<pageCount { test.disk.makeUnreadable("deleted-00000001", page: page) }
        test.clocks.advance(milliseconds: UInt64(ChunkStoreLimits.tombstoneMilliseconds) + 1)
        for _ in 0..<3 { await store.maintain() }
        #expect(store.counters.expiryFailures == 1)
        #expect(try store.isDeleted(groups[0][0]))
        #expect(try !store.isDeleted(groups[4][0]))
        #expect(try store.isDeleted(groups[8][0]))
        let names = tombstoneFiles(test.disk)
        #expect(names.contains("deleted-00000001") && !names.contains("deleted-00000002"))
        await store.close()
    }

    @Test func `the expiry of a drop record keeps a newer tombstone of the same chunk`()
        async throws
    {
        let test = try TestStore(tombstoneFileBytes: Self.fileBytes)
        let store = test.store
        _ = try await store.write(chunk(1), owner: [], payload: [1])
        try await store.drop([chunk(1)])
        for number in 100..<100 + Self.perFile { try await store.delete([chunk(number)]) }
        let half = UInt64(ChunkStoreLimits.tombstoneMilliseconds) / 2 + 1_000
        test.clocks.advance(milliseconds: half)
        try await store.delete([chunk(1)])
        test.clocks.advance(milliseconds: half)
        await store.maintain()
        #expect(try !store.isDeleted(chunk(100)))
        #expect(try store.isDeleted(chunk(1)))
        await store.close()
    }
}
