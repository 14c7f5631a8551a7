import Core
import Testing

@testable import ChunkStore
@testable import StorageNode

private func usage(chunks: Int = 0, used: Int = 0, free: Int, capacity: Int) -> ChunkStoreUsage {
    ChunkStoreUsage(
        chunkCount: chunks, usedBytes: used, reservedBytes: 0, freeBytes: free,
        capacityBytes: capacity, segmentCount: 0)
}

@Suite struct DiskSpaceCheckTests {
    @Test func `a new node without free space is refused, but a node with chunks starts`() {
        let tiny = usage(free: 60 << 20, capacity: 10 << 30)
        #expect(
            throws: InsufficientDiskSpace(
                path: "/data", freeBytes: 60 << 20, capacityBytes: 10 << 30)
        ) { try DiskSpaceCheck.check(tiny, path: "/data") }
        #expect(throws: Never.self) {
            try DiskSpaceCheck.check(
                usage(chunks: 1, used: 1 << 20, free: 0, capacity: 10 << 30), path: "/data")
        }
        // The least capacity that may be set, on a disk that holds it.
        #expect(throws: Never.self) {
            try DiskSpaceCheck.check(usage(free: 64 << 20, capacity: 64 << 20), path: "/data")
        }
    }

    @Test func `a disk smaller than the capacity is a problem`() {
        #expect(DiskSpaceCheck.problem(usage(free: 10 << 30, capacity: 10 << 30)) == nil)
        #expect(
            DiskSpaceCheck.problem(
                usage(chunks: 9, used: 4 << 30, free: 6 << 30, capacity: 10 << 30)) == nil)
        let text = DiskSpaceCheck.problem(
            usage(chunks: 9, used: 1 << 30, free: 3 << 30, capacity: 10 << 30))
        #expect(
            text
                == "CAPACITY_GB is 10 GiB, but the disk has space for only 4 GiB of it: free up space, or "
                + "lower CAPACITY_GB")
    }
}
