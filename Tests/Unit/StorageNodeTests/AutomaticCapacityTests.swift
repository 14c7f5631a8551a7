import Core
import Testing

@testable import ChunkStore
@testable import StorageNode

@Suite struct AutomaticCapacityTests {
    private let gib: Int = 1 << 30

    @Test func `only a large and lasting difference is advertised`() {
        var capacity = AdvertisedCapacity()
        func advertised(_ measured: Int, second: UInt64) -> Int? {
            capacity.update(
                measured: measured * gib, now: MonotonicTime(milliseconds: second * 1000))
            return capacity.bytes.map { $0 / gib }
        }
        #expect(advertised(100, second: 0) == 100)
        #expect(advertised(50, second: 1) == 100)
        #expect(advertised(97, second: 2) == 100)
        #expect(advertised(97, second: 60) == 100)
        #expect(advertised(200, second: 61) == 100)
        #expect(advertised(200, second: 64) == 200)
    }

    @Test func `chunks leave the catalogue's reserve free, whatever the capacity`() {
        let capacities: [Int?] = [nil, 500 * gib]
        for capacity in capacities {
            let space = ChunkSpace(capacityBytes: capacity, keptFreeBytes: gib)
            let plenty = space.allocatableBytes(used: 0, diskFree: 100 * gib)
            #expect(plenty / gib == 98)
            #expect(space.allocatableBytes(used: plenty, diskFree: gib) == 0)
        }
    }
}
