import Core

/// Estimates how many bytes of objects fit on disks of mixed sizes, under the layout's rules for
/// spreading replicas over zones and machines. Used by status reports, and to check whether a
/// migration from another store will fit.
package struct UsableSpace {
    private let domains: FailureDomains
    private let free: [Int]

    /// - Parameter nodes: The storage nodes, each with its free space as `capacityBytes`.
    package init(_ nodes: [LayoutNode]) {
        domains = FailureDomains(nodes)
        let bytesMax = Int.max / ErasureProfile.widthMax / max(1, nodes.count)
        free = nodes.map { min(Int(clamping: $0.capacityBytes), bytesMax) }
    }

    package func bytes(copies: Int) -> UInt64 { bytesPerSlot(width: copies, parity: nil) }

    package func bytes(of profile: ErasureProfile) -> UInt64 {
        bytesPerSlot(width: profile.width, parity: profile.parityCount) * UInt64(profile.dataCount)
    }

    /// The bytes that fit in each of `width` copies or fragments. A binary search finds the largest
    /// number of one-byte partitions that can be placed.
    private func bytesPerSlot(width: Int, parity: Int?) -> UInt64 {
        guard width > 0, free.count >= width else { return 0 }
        var low = 0
        var high = free.reduce(0, +) / width
        while low < high {
            let middle = high - (high - low) / 2
            let pool = PoolShares(
                domains, partitions: middle, copies: width, parity: parity, held: [])
            if pool.fits(free) { low = middle } else { high = middle - 1 }
        }
        return UInt64(low)
    }
}
