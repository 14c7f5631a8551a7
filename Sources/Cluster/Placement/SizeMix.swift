/// How the sizes of the stored chunks affect the space that more of the same will take.
package struct SizeMix: Hashable, Sendable {
    /// Of the objects' bytes: the share in chunks that are too small for erasure coding.
    package var replicatedPercent: UInt32
    /// What headers and the rounding to whole pages add.
    package var paddingPercent: UInt32

    package init(replicatedPercent: UInt32 = 0, paddingPercent: UInt32 = 0) {
        self.replicatedPercent = min(replicatedPercent, 100)
        self.paddingPercent = paddingPercent
    }

    /// The mean over disks, by their used bytes.
    package init(of disks: [(mix: SizeMix, usedBytes: UInt64)]) {
        let total = max(1, disks.reduce(0) { $0 + Double($1.usedBytes) })
        func mean(_ field: KeyPath<SizeMix, UInt32>) -> UInt32 {
            let sum = disks.reduce(0) { $0 + Double($1.mix[keyPath: field]) * Double($1.usedBytes) }
            return UInt32(clamping: Int((sum / total).rounded()))
        }
        self.init(
            replicatedPercent: mean(\.replicatedPercent), paddingPercent: mean(\.paddingPercent))
    }

    /// Bytes of objects of this mix that fit.
    ///
    /// - Parameters:
    ///   - copies: How many would fit if all were stored as copies.
    ///   - fragments: The same for fragments. Writes fall back to copies if more of those fit.
    package func usableBytes(asCopies copies: UInt64, asFragments fragments: UInt64) -> UInt64 {
        let best = max(copies, fragments)
        guard self != SizeMix() else { return best }
        let share = Double(replicatedPercent) / 100
        let cost = 1 - share + share * Double(best) / Double(max(1, copies))
        return UInt64(Double(best) / max(1, cost) / (1 + Double(paddingPercent) / 100))
    }
}
