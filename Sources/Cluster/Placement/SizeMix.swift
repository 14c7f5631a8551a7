/// A summary of the stored chunks' sizes, used to estimate how many more bytes of similar objects
/// will fit. Storage nodes report it in their heartbeats.
package struct SizeMix: Hashable, Sendable {
    /// The percentage of object bytes in chunks that are too small for erasure coding.
    package var replicatedPercent: UInt32
    /// The overhead of headers and of rounding to whole pages, in percent.
    package var paddingPercent: UInt32

    package init(replicatedPercent: UInt32 = 0, paddingPercent: UInt32 = 0) {
        self.replicatedPercent = min(replicatedPercent, 100)
        self.paddingPercent = paddingPercent
    }

    /// The mean over the disks, weighted by their used bytes.
    package init(of disks: [(mix: SizeMix, usedBytes: UInt64)]) {
        let total = max(1, disks.reduce(0) { $0 + Double($1.usedBytes) })
        func mean(_ field: KeyPath<SizeMix, UInt32>) -> UInt32 {
            let sum = disks.reduce(0) { $0 + Double($1.mix[keyPath: field]) * Double($1.usedBytes) }
            return UInt32(clamping: Int((sum / total).rounded()))
        }
        self.init(
            replicatedPercent: mean(\.replicatedPercent), paddingPercent: mean(\.paddingPercent))
    }

    /// How many bytes of objects with this mix fit.
    ///
    /// - Parameters:
    ///   - copies: How many bytes would fit if all chunks were replicated.
    ///   - fragments: The same with erasure coding. Writes fall back to copies if more of those
    ///     fit.
    package func usableBytes(asCopies copies: UInt64, asFragments fragments: UInt64) -> UInt64 {
        let best = max(copies, fragments)
        guard self != SizeMix() else { return best }
        let share = Double(replicatedPercent) / 100
        let cost = 1 - share + share * Double(best) / Double(max(1, copies))
        return UInt64(Double(best) / max(1, cost) / (1 + Double(paddingPercent) / 100))
    }
}
