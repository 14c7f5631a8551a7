import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite struct CatalogueBudgetTests {
    @Test func `a large or unknown disk has the full reserves`() {
        let sizes: [Int?] = [nil, 0, 16 << 30, Int.max]
        for budget in sizes.map({ CatalogueBudget(diskBytes: $0) }) {
            #expect(!budget.isReduced)
            #expect(budget.reservedBytes == 1 << 30)
            #expect(budget.ballastBytes == 80 << 20)
            #expect(budget.checkpoints == RaftHost.Configuration.Checkpoints())
        }
    }

    @Test func `a small disk reserves a sixteenth, and at least 65 MiB`() {
        #expect(CatalogueBudget(diskBytes: 4 << 30).reservedBytes == 256 << 20)
        #expect(CatalogueBudget(diskBytes: 1_000_000_000).reservedBytes == 65 << 20)
        #expect(CatalogueBudget(diskBytes: 1).reservedBytes == 65 << 20)
        #expect(CatalogueBudget(diskBytes: 3_333_333_333).segmentBytes.isMultiple(of: 4096))
    }
}
