import Core
import Messages
import Placement
import Testing

@testable import Coordinator
@testable import RaftGroups

struct EvictionPlanTests {
    private let histories: [ProtoHistory] = [1500, 100].map { bytes in
        .with { ($0.chunkBytes, $0.catalogueBytes) = (bytes << 20, (1600 - bytes) << 20) }
    }

    /// In MiB.
    private func kept(_ plan: inout EvictionPlan, _ pressure: EvictionPlan.Pressure, at: UInt64)
        -> Int64?
    {
        let trim = plan.trim(of: histories, under: pressure, at: MonotonicTime(milliseconds: at))
        return trim.hasBytesKept ? trim.bytesKept >> 20 : nil
    }

    @Test func `the largest histories are cut first`() {
        let levels = [10, 60, 80, 500].map { EvictionPlan.level(of: [40, 100, 0], freeing: $0) }
        #expect(levels == [90, 40, 30, 0])
        #expect(EvictionPlan.level(of: [], freeing: 1) == 0)
    }

    @Test func `cuts grow only while space is critical, and wait for their effect`() {
        var plan = EvictionPlan()
        #expect(kept(&plan, .init(), at: 0) == nil)
        #expect([0, 5000].map { kept(&plan, .init(storage: .short), at: $0) } == [1399, 1399])
        let levels = [10_000, 11_000, 12_000, 14_000, 16_000].map {
            kept(&plan, .init(storage: .critical), at: $0)
        }
        #expect(levels == [1299, 1299, 1099, 699, 2])
    }

    @Test func `a coordinator's disk goes by the size of the rows`() {
        var plan = EvictionPlan()
        let now = MonotonicTime(milliseconds: 0)
        let trim = plan.trim(of: histories, under: .init(coordinators: .critical), at: now)
        #expect(histories.map { trim.bytes(of: $0) > trim.bytesKept } == [false, true])
        #expect(trim.evictsRecent)
    }

    @Test func `recent inline objects give way to chunks on a full shared disk`() {
        var plan = EvictionPlan()
        let pressure = EvictionPlan.Pressure(storage: .critical, rowsDisplaceChunks: true)
        // The worker's rounds are two seconds apart, or slightly less.
        let trims = (0..<4).map {
            plan.trim(of: histories, under: pressure, at: MonotonicTime(milliseconds: $0 * 1990))
        }
        #expect(trims.map(\.evictsRecent) == [false, true, false, true])
        #expect(trims.allSatisfy { $0.countsCatalogue && $0.countsChunks != $0.evictsRecent })
    }

    @Test func `a disk is short below a quarter of what it can take`() {
        let refused = UInt64(PlacementLimits.refusalBytes)
        let pressures = [260, 240, 50].map { free in
            ProtoSpacePressure(storage: DiskUse(usedBytes: 1000 - free, freeBytes: refused + free))
        }
        #expect(pressures == [.none, .short, .critical])
        let disk = HostDiskSpace.Reading(freeBytes: 200, reservedBytes: 60)
        #expect(ProtoSpacePressure(catalogue: disk, diskBytes: 1000, reusableBytes: 0) == .short)
        #expect(ProtoSpacePressure(catalogue: disk, diskBytes: 1000, reusableBytes: 60) == .none)
    }
}
