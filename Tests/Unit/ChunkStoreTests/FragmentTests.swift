@_spi(ChunkPartition) import Core
import Simulation
import Testing

@testable import ChunkStore

@Suite struct FragmentTests {
    /// 2+1, in the partition with the number of `chunk(_:)`'s.
    private let coded = chunk(1, partition: 0x1007)
    /// Slot 1 has 100 bytes, and the others one block.
    private let chunkBytes = Limits.encryptedBlockBytes + 100

    private func content(_ slot: Int) -> [UInt8] {
        [UInt8](repeating: UInt8(slot + 1), count: slot == 1 ? 100 : Limits.encryptedBlockBytes)
    }

    private func begin(
        _ slot: Int, in store: ChunkStore, replacing: Bool = false
    ) throws -> ChunkWrite? {
        try store.beginWrite(
            coded, bytes: content(slot).count, owner: [5],
            fragment: FragmentInfo(slot: slot, chunkBytes: chunkBytes), replacing: replacing)
    }

    @discardableResult
    private func write(
        _ slot: Int, to store: ChunkStore, replacing: Bool = false
    ) async throws -> ChunkWriteOutcome {
        guard let write = try begin(slot, in: store, replacing: replacing) else { return .known }
        try content(slot).withUnsafeBytes { try write.append($0) }
        return try await write.commit()
    }

    private func version(_ disk: SimulatedChunkDisk) throws -> UInt16 {
        try SegmentHeader.decode(try disk.open("store").read(0..<64), versions: 1...9).version
    }

    @Test func `a fragment's header has the bytes of version 2`() throws {
        let header = ExtentHeader(
            chunk: ChunkID(high: 0x0071 << 48, low: 2), segment: StorageIdentity(high: 0, low: 3),
            offset: 0x5000, payloadBytes: 100, checksums: [0xAABB_CCDD], owner: [1, 2, 3],
            fragment: FragmentInfo(slot: 1, chunkBytes: chunkBytes))
        let bytes = header.encoded()
        let fields = [
            "4453544302000100", "4f000300", "00710000000000000000000000000002",
            "00000000000000000000000000000003", "0050000000000000", "64000000", "01000000",
            "ddccbbaa", "010203", "01000000", "74000100",
        ]
        #expect(Hex.encode(Array(bytes[4...])) == fields.joined())
        #expect(try bytes.withUnsafeBytes { try ExtentHeader.decode($0) } == header)
    }

    @Test func `a small chunk's fragment raises the store's version to lock out older binaries`()
        async throws
    {
        var test = try TestStore()
        let (small, payload) = (chunk(9, partition: 0x1007), [UInt8](repeating: 4, count: 70_024))
        let fragment = FragmentInfo(slot: 2, chunkBytes: 140_048)
        let outcome = await withCheckedContinuation { continuation in
            payload.withUnsafeBytes {
                test.store.write(small, owner: [], payload: $0, fragment: fragment) {
                    continuation.resume(returning: $0)
                }
            }
        }
        #expect(outcome == .success(.written))
        try test.reopen()
        try await write(2, to: test.store)
        #expect(try version(test.disk) == 3)
        let reader = try test.store.open(small)
        #expect(try reader.fragment == fragment && reader.read(0..<2) == payload)
    }

    @Test func `slots and pools survive a restart and an index rebuild`() async throws {
        var test = try TestStore()
        let all = [chunk(2), coded, chunk(3, partition: 8)]
        for copy in [all[0], all[2]] {
            _ = try await test.store.write(copy, owner: [], payload: [1])
        }
        try await write(2, to: test.store)
        for round in 0..<3 {
            if round == 2 { test.removeIndex() }
            if round > 0 { try test.reopen() }
            #expect(try test.store.lookUp(all).map(\.slot) == [nil, 2, nil])
            #expect(test.store.counters.chunksOpened == 0)
            #expect(test.store.partitions == all.map(\.partition))
            for chunk in all { #expect(try test.store.listAll(chunk.partition) == [chunk]) }
            #expect(test.store.usage.fragmentCount == 1)
            #expect(try test.store.open(coded).fragment?.chunkBytes == chunkBytes)
            #expect(try test.store.readAll(coded) == content(2))
            await test.store.close()
        }
    }

    @Test func `another slot of the same length is not the same fragment`() async throws {
        let test = try TestStore()
        let (store, refusal) = (test.store, ChunkStoreError.otherSlot(coded))
        let inFlight = try begin(0, in: store)
        await #expect(throws: refusal) { try await write(2, to: store, replacing: true) }
        inFlight?.abort()
        #expect(try await write(0, to: store) == .written)
        #expect(try await write(0, to: store) == .known)
        await #expect(throws: refusal) { try await write(2, to: store) }
        #expect(try await write(1, to: store, replacing: true) == .written)
        #expect(try store.readAll(coded) == content(1))
        #expect(store.usage.fragmentCount == 1)
        try await store.drop([coded])
        #expect(store.usage.fragmentCount == 0)
        await test.store.close()
    }

    @Test func `only a valid fragment raises the store's version`() async throws {
        var test = try TestStore()
        _ = try await test.store.write(chunk(2), owner: [], payload: [1])
        try await test.store.delete([chunk(4, partition: 0x1007)])
        let invalid: [(ChunkID, FragmentInfo?)] = [
            (coded, nil), (ChunkID(high: 15 << 48, low: 1), nil),
            (chunk(3), FragmentInfo(slot: 1, chunkBytes: chunkBytes)),
            (coded, FragmentInfo(slot: 0, chunkBytes: chunkBytes)),
            (coded, FragmentInfo(slot: 3, chunkBytes: chunkBytes)),
            (coded, FragmentInfo(slot: 0, chunkBytes: 100)),
        ]
        for (id, fragment) in invalid {
            #expect(throws: ChunkStoreError.self) {
                try test.store.beginWrite(id, bytes: 100, owner: [], fragment: fragment)
            }
        }
        #expect(try version(test.disk) == 1)
        try await write(1, to: test.store)
        #expect(try version(test.disk) == 2)
        await test.store.close()
        try test.disk.remove("store")
        try test.reopen()
        #expect(try version(test.disk) == 2)
        await test.store.close()
    }

    @Test func `a version that failed to sync is written again`() async throws {
        var test = try TestStore()
        test.disk.with { $0.failsSyncs = true }
        await #expect(throws: ChunkStoreError.self) { try await write(1, to: test.store) }
        await test.store.close()
        test.disk = test.disk.killed()
        try test.reopen()
        try await write(1, to: test.store)
        var random = SeededRandom(seed: 1)
        #expect(try version(test.disk.crashed(.nothing, using: &random)) == 2)
        await test.store.close()
    }

    @Test func `a power cut keeps the acknowledged slot, and never under version 1`() async throws {
        var random = SeededRandom(seed: 1)
        for operations in 0..<100 {
            let test = try TestStore()
            test.disk.with { $0.operationsLeft = operations }
            var possible: [Int?] = [nil, 2]
            if (try? await write(2, to: test.store)) != nil { possible = [2, 1] }
            if (try? await write(1, to: test.store, replacing: true)) != nil { possible = [1] }
            await test.store.close()
            for loss in [PowerLoss.nothing, .everything, .random] {
                let disk = test.disk.crashed(loss, using: &random)
                let found = try version(disk)
                let after = try TestStore(disk)
                let slot = try after.store.lookUp([coded])[0].slot
                #expect(possible.contains(slot), "after \(operations) operations, \(loss)")
                if let slot {
                    #expect(found == 2)
                    #expect(try after.store.readAll(coded) == content(slot))
                }
                await after.store.close()
            }
            if possible == [1] { return }
        }
        Issue.record("the writes never completed")
    }
}
