import Core

/// How many more losses a chunk can take. The caller decides which copies or distinct fragments
/// count as available; only this type knows how many a read or a write needs.
///
/// `wanted` is always a number of copies. An erasure-coded chunk wants all its fragments instead.
package struct Redundancy: Equatable, Sendable {
    package let available: Int
    /// `nil` for copies.
    package let profile: ErasureProfile?

    /// Of a whole partition, or where the chunk is not known.
    package init(available: Int, profile: ErasureProfile? = nil) {
        self.available = available
        self.profile = profile
    }

    package init(of chunk: ChunkID, available: Int) {
        self.init(available: available, profile: chunk.profile)
    }

    /// For a read.
    private var needed: Int { profile?.dataCount ?? 1 }

    /// -1 if too many are lost already.
    package var lossesTolerated: Int { max(-1, available - needed) }

    package var isReadable: Bool { lossesTolerated >= 0 }

    package func isShort(of wanted: Int) -> Bool { available < profile?.width ?? wanted }

    /// Whether it can take no loss, although it could if it were complete.
    package func isExhausted(of wanted: Int) -> Bool {
        lossesTolerated <= 0 && profile?.width ?? wanted > needed
    }

    /// Exhausted but still readable: the most urgent to repair.
    package func isLastCopy(of wanted: Int) -> Bool { isReadable && isExhausted(of: wanted) }

    /// How many of `wanted` copies must be durable before a write is acknowledged.
    package static func writeQuorum(of wanted: Int) -> Int { wanted / 2 + 1 }
}
