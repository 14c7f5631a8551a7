import Placement
import Testing

@Suite struct SizeMixTests {
    @Test(arguments: [
        (0, 0, 1_800), (100, 0, 1_000), (50, 0, 1_285), (0, 20, 1_500), (900, 0, 1_000),
    ])
    func `small chunks count as copies`(replicated: UInt32, padding: UInt32, usable: UInt64) {
        let mix = SizeMix(replicatedPercent: replicated, paddingPercent: padding)
        #expect(mix.usableBytes(asCopies: 1_000, asFragments: 1_800) == usable)
    }

    @Test func `disks count by their used bytes`() {
        let mean = SizeMix(of: [
            (SizeMix(replicatedPercent: 80), 1), (SizeMix(paddingPercent: 4), 3),
        ])
        #expect(mean == SizeMix(replicatedPercent: 20, paddingPercent: 3))
        #expect(SizeMix(of: []) == SizeMix())
        #expect(mean.usableBytes(asCopies: 0, asFragments: 0) == 0)
    }
}
