import Core
import Simulation
import Testing

@testable import ChunkStore

struct SegmentRewriteTests {
    private let chunks = (0..<40).map { chunk($0) }
    private var kept: [ChunkID] { stride(from: 0, to: 40, by: 5).map { chunks[$0] } }

    /// Four full segments, of whose chunks four in five are deleted.
    private func mostlyEmpty(_ configure: (inout SimulatedChunkDisk.State) -> Void) async throws
        -> TestStore
    {
        let disk = SimulatedChunkDisk()
        disk.with(configure)
        let test = try TestStore(disk)
        for id in chunks + [chunk(40)] {
            _ = try await test.store.write(id, owner: [1], payload: payload(id, bytes: 100_000))
        }
        try await test.store.delete(chunks.filter { !kept.contains($0) })
        return test
    }

    /// Runs maintenance until the first four segments are gone, or the disk has failed.
    private func rewrite(_ test: TestStore) async throws {
        for _ in 0..<2_000 where test.store.failure == nil {
            await test.store.maintain()
            if test.disk.segmentNames.allSatisfy({ $0 > SegmentHeader.fileName(4) }) { return }
            try await Task.sleep(for: .milliseconds(1))
        }
    }

    @Test(arguments: [false, true])
    func `mostly empty segments are rewritten if hole punching frees nothing`(isCopyOnWrite: Bool)
        async throws
    {
        let test = try await mostlyEmpty {
            ($0.isCopyOnWrite, $0.failsPunches) = (isCopyOnWrite, !isCopyOnWrite)
        }
        let reader = try test.store.open(kept[0])
        try await rewrite(test)
        #expect(test.disk.segmentNames.count == 1)
        #expect(try reader.read(0..<reader.blockCount) == payload(kept[0], bytes: 100_000))
        for id in kept {
            #expect(try test.store.readAll(id) == payload(id, bytes: 100_000))
            #expect(try test.store.open(id).owner == [1])
        }
        #expect(test.store.problems.isEmpty)
        await test.store.close()
    }

    @Test func `no segment is rewritten if hole punching frees the space`() async throws {
        let test = try await mostlyEmpty { _ in }
        for _ in 0..<5 { await test.store.maintain() }
        #expect(test.store.counters.chunksWritten == 41)
        await test.store.close()
    }

    @Test func `a power cut at any point of a rewrite loses and revives nothing`() async throws {
        var random = SeededRandom(seed: 1)
        for operations in stride(from: 0, to: 120, by: 3) {
            let test = try await mostlyEmpty { $0.isCopyOnWrite = true }
            test.disk.with { $0.operationsLeft = operations }
            try await rewrite(test)
            await test.store.close()
            // Without the index, every extent that is left is found.
            let after = try TestStore(test.disk.crashed(.random, using: &random))
            for id in chunks {
                let expected = kept.contains(id) ? payload(id, bytes: 100_000) : nil
                #expect(
                    (try? after.store.readAll(id)) == expected, "after \(operations) operations")
            }
            await after.store.close()
        }
    }
}
