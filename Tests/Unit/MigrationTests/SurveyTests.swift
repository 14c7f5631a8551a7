import AdminAPI
import Core
import Messages
import Placement
import Testing

@testable import Migration

@Suite struct SurveyTests {
    private func capacity(_ free: [UInt64]) throws -> ClusterCapacity {
        let disks = try free.enumerated().map { index, bytes in
            let id = try #require(NodeID(bytes: [UInt8](repeating: UInt8(index + 1), count: 16)))
            return LayoutNode(id: id, zone: "z\(index)", machine: "", capacityBytes: bytes)
        }
        return ClusterCapacity(disks: disks, copies: 3)
    }

    @Test func theCatalogueIsCheckedAgainstItsSupportedSizeAndItsDisk() {
        func space(objects: UInt64, largest: UInt64, freeGiB: UInt64 = 500) -> MigrationSpace {
            var (capacity, demand) = (ClusterCapacity(disks: [], copies: 3), MigrationDemand())
            (capacity.rangeObjects, capacity.coordinatorFreeBytes) = ([0, 0, 0, 0], freeGiB << 30)
            (demand.objects, demand.metadataBytes) = (objects, objects * 400)
            return capacity.space(for: demand, largest: .init(name: "logs", versions: largest))
        }
        let fitting = space(objects: 200_000_000, largest: 70_000_000)
        #expect(fitting.shortages.isEmpty && fitting.warnings == nil)
        #expect(
            space(objects: 0, largest: 100_000_001).shortages.first?.hasPrefix("Bucket logs has")
                == true)
        for near in [
            space(objects: 90_000_000, largest: 90_000_000),
            space(objects: 360_000_000, largest: 9),
        ] {
            #expect(
                near.shortages.isEmpty
                    && near.warnings?.first?.contains("about 90000000 objects") == true)
        }
        let tight = space(objects: 50_000_000, largest: 50_000_000, freeGiB: 30)
        #expect(
            tight.shortages.isEmpty
                && tight.warnings?.first?.contains("copy of the largest range") == true)
    }

    @Test func bytesGoWhereAWriteWouldPutThem() {
        let layout = StorageLayout(inlineBytesMax: 8 << 10, profile: ErasureProfile("4+2"))
        #expect(layout.demand(of: .with { $0.size = 8_176 }).inlineBytes == 8_192)
        #expect(layout.demand(of: .with { $0.size = 8_177 }).replicatedBytes == 12_288)
        let large = layout.demand(of: .with { $0.size = 8 << 20 + 100 })
        #expect(large.codedBytes == ["4+2": 8 << 20 + 4 * 4096])
        #expect(large.replicatedBytes == 4096)
        let photo = ProtoListedVersion.with { $0.size = 300 << 10 }
        #expect(layout.demand(of: photo).codedBytes == ["4+2": 304 << 10])
    }

    @Test func copiesNeedSpaceOnDifferentNodes() throws {
        var demand = MigrationDemand()
        demand.replicatedBytes = 1_000
        #expect(try capacity([1_000, 1_000, 1_000]).space(for: demand).shortages == [])
        let uneven = try capacity([9_000, 9_000, 999]).space(for: demand)
        #expect(uneven.storage.neededBytes == 3_000)
        #expect(uneven.shortages.first?.contains("different nodes") == true)
    }

    @Test func fragmentsAndCopiesShareTheDisks() throws {
        let six = try capacity(Array(repeating: 1_000, count: 6))
        var demand = MigrationDemand()
        (demand.codedBytes, demand.replicatedBytes) = (["4+2": 3_000], 500)
        #expect(six.space(for: demand).storage.neededBytes == 6_000)
        #expect(six.space(for: demand).shortages == [])
        #expect(
            try capacity([9_000, 9_000, 9_000]).space(for: demand).storage.neededBytes == 10_500)
        demand.replicatedBytes += 1
        #expect(six.space(for: demand).shortages.count == 1)
    }

    @Test func onlyInlineBytesCanLeaveAFullCoordinator() throws {
        var cluster = try capacity([1 << 40, 1 << 40, 1 << 40])
        cluster.coordinatorFreeBytes = 20 << 30
        var demand = MigrationDemand()
        demand.inlineBytes = 100 << 30
        #expect(cluster.space(for: demand).shortages == [])
        #expect(cluster.space(for: demand).storage.neededBytes > 3 * (80 << 30))
        demand.metadataBytes = 20 << 30
        #expect(cluster.space(for: demand).shortages.count == 1)
        (demand.metadataBytes, demand.replicatedBytes, demand.bytes) = (.max, .max, .max)
        cluster.quotaLeftBytes = 5
        #expect(cluster.space(for: demand).shortages.count == 3)
    }
}
