import Core

/// How many more losses a chunk can tolerate. The caller decides which copies or distinct fragments
/// count as available; only this type knows how many a read or a write needs.
///
/// `wanted` is always the replication factor. It is ignored for an erasure-coded chunk, which
/// should have all K+M fragments.
package struct Redundancy: Equatable, Sendable {
    package let available: Int
    /// `nil` for a replicated chunk.
    package let profile: ErasureProfile?

    /// For a whole partition, or when the chunk id is not known.
    package init(available: Int, profile: ErasureProfile? = nil) {
        self.available = available
        self.profile = profile
    }

    package init(of chunk: ChunkID, available: Int) {
        self.init(available: available, profile: chunk.profile)
    }

    /// The copies or fragments that a read needs.
    private var needed: Int { profile?.dataCount ?? 1 }

    /// -1 if the chunk is already unreadable.
    package var lossesTolerated: Int { max(-1, available - needed) }

    package var isReadable: Bool { lossesTolerated >= 0 }

    package func isShort(of wanted: Int) -> Bool { available < profile?.width ?? wanted }

    /// Whether the chunk can tolerate no further loss, although it could at full redundancy.
    package func isExhausted(of wanted: Int) -> Bool {
        lossesTolerated <= 0 && profile?.width ?? wanted > needed
    }

    /// Whether the chunk is readable but one loss from unreadable. These are repaired first.
    package func isLastCopy(of wanted: Int) -> Bool { isReadable && isExhausted(of: wanted) }

    /// How many of `wanted` copies must be durable before a write is acknowledged.
    package static func writeQuorum(of wanted: Int) -> Int { wanted / 2 + 1 }
}
