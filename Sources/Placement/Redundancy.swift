import Core

/// How many more losses a chunk can take. The caller decides which copies count as available; only
/// this type knows how many a read or a write needs.
package struct Redundancy: Equatable, Sendable {
    package let available: Int
    /// For a read.
    private let needed = 1

    /// Of a whole partition, or where the chunk is not known.
    package init(available: Int) { self.available = available }

    /// Of one chunk. All chunks are stored as full copies, so the id makes no difference.
    package init(of _: ChunkID, available: Int) { self.init(available: available) }

    /// -1 if too many copies are lost already.
    package var lossesTolerated: Int { max(-1, available - needed) }

    package var isReadable: Bool { lossesTolerated >= 0 }

    package func isShort(of wanted: Int) -> Bool { available < wanted }

    /// Whether it can take no loss, although it could with `wanted` copies.
    package func isExhausted(of wanted: Int) -> Bool { lossesTolerated <= 0 && wanted > needed }

    /// Exhausted but still readable: the most urgent to repair.
    package func isLastCopy(of wanted: Int) -> Bool { isReadable && isExhausted(of: wanted) }

    /// How many of `wanted` copies must be durable before a write is acknowledged.
    package static func writeQuorum(of wanted: Int) -> Int { wanted / 2 + 1 }
}
