import ChunkStore
import Core
import Placement

extension SizeMix {
    /// Summarizes the store's chunk sizes for a heartbeat: the share of the data that is too small
    /// for erasure coding, and the overhead of headers and padding. `dstnode status` estimates
    /// usable space from the result.
    ///
    /// - Parameter copies: The replication factor.
    init(_ sizes: ChunkSizes, copies: Int) {
        let all =
            sizes.tinyCopyBytes + sizes.smallCopyBytes + sizes.largeCopyBytes
            + sizes.codedBytes * Double(max(1, copies))
        func percent(_ part: Double, of whole: Double) -> UInt32 {
            whole > 0 ? UInt32(clamping: Int((100 * part / whole).rounded())) : 0
        }
        self.init(
            replicatedPercent: percent(sizes.tinyCopyBytes, of: all),
            paddingPercent: percent(sizes.extentBytes - sizes.payloadBytes, of: sizes.payloadBytes))
    }
}
