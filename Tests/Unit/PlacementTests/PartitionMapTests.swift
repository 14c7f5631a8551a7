import Core
import Placement
import Testing

struct PartitionMapTests {
    private struct Map: PartitionMap {
        let partitions: [PartitionPlace]
        var codedPartitions: [ErasureProfile: [PartitionPlace]] = [:]
    }

    private func ids(_ numbers: UInt64...) -> [NodeID] { numbers.map { NodeID(high: 0, low: $0) } }

    @Test func `a chunk lives on the nodes of its partition, in their order`() {
        func place(_ partition: PartitionID) -> PartitionPlace {
            PartitionPlace(nodes: ids(2, 10 + UInt64(partition.rawValue), 1), next: ids(3, 2, 1))
        }
        let map = Map(partitions: PartitionID.all.map(place))
        var random = SeededRandom(seed: 1)
        for partition in PartitionID.all {
            let chunk = ChunkID(
                partition: partition, createdAt: WallTime(milliseconds: .max), using: &random)
            #expect(map.place(of: chunk) == place(partition))
        }
    }

    @Test func `a chunk has no nodes before the map exists`() {
        #expect(Map(partitions: []).place(of: ChunkID(high: .max, low: 1)) == PartitionPlace())
    }

    @Test func `the destinations of a move add no redundancy`() {
        let place = PartitionPlace(nodes: ids(1, 2, 3), next: ids(5, 1, 4))
        #expect(place.destinations == ids(5, 4))
        #expect(place.redundancy { _ in true }.lossesTolerated == 2)
        #expect(place.redundancy(counting: ids(3, 4, 5).contains).lossesTolerated == 0)
        #expect(!place.redundancy(counting: ids(4, 5).contains).isReadable)
    }
}
