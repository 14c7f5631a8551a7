/// Identifies a fragment within its chunk. Stored with the fragment, so that it can be used without
/// the cluster map or the catalogue.
package struct FragmentInfo: Hashable, Sendable {
    /// 0..<K for data, K..<K+M for parity.
    package let slot: Int
    /// Encrypted bytes of the whole chunk.
    package let chunkBytes: Int

    package init(slot: Int, chunkBytes: Int) {
        self.slot = slot
        self.chunkBytes = chunkBytes
    }
}

/// How the encrypted blocks of one chunk are spread over its fragments. This is a stored format.
///
/// ```
///            slot 0   slot 1   slot 2   slot 3   slot 4      3+2, seven blocks
/// stripe 0   block 0  block 1  block 2  parity   parity
/// stripe 1   block 3  block 4  block 5  parity   parity
/// stripe 2   block 6                    parity   parity
/// ```
///
/// A fragment is a column, and its nth block belongs to stripe n. A parity block is as long as the
/// first block of its stripe; shorter and absent data blocks count as padded with zeros.
///
/// In a small chunk, that padding would be much of the parity. So the bytes of its incomplete last
/// stripe are split into K equal parts, which ignore the borders of the encrypted blocks.
package struct StripeLayout: Hashable, Sendable {
    /// Plaintext bytes of a small chunk. These are erasure-coded since feature version 5.
    ///
    /// They end where earlier releases began to code, so that their fragments keep their layout.
    package static let smallChunkBytes: Range<Int> = (128 << 10..<1 << 20).clamped(
        to: Int.min..<max(128 << 10, ErasureProfile.usualBytesMin))

    package let profile: ErasureProfile
    /// Encrypted.
    package let chunkBytes: Int
    /// The last stripe, if it is split into equal parts.
    package let splitStripe: Int?

    /// - Parameter chunkBytes: Encrypted.
    package static func isSmall(chunkBytes: Int) -> Bool {
        chunkBytes >= Limits.encryptedBytes(ofPlain: smallChunkBytes.lowerBound)
            && chunkBytes < Limits.encryptedBytes(ofPlain: smallChunkBytes.upperBound)
    }

    /// - Returns: `nil` if the chunk is too large, or so small that a fragment would be empty.
    package init?(_ profile: ErasureProfile, chunkBytes: Int) {
        let isSmall = Self.isSmall(chunkBytes: chunkBytes)
        guard isSmall || chunkBytes > (profile.dataCount - 1) * Limits.encryptedBlockBytes,
            chunkBytes <= Limits.encryptedChunkBytesMax
        else { return nil }
        self.profile = profile
        self.chunkBytes = chunkBytes
        let (whole, rest) = chunkBytes.quotientAndRemainder(
            dividingBy: profile.dataCount * Limits.encryptedBlockBytes)
        splitStripe = isSmall && rest > 0 ? whole : nil
    }

    /// Encrypted bytes of the chunk in a complete stripe.
    package var stripeBytes: Int { profile.dataCount * Limits.encryptedBlockBytes }

    package var slots: Range<Int> { 0..<profile.width }

    package var stripes: Range<Int> { 0..<(chunkBytes + stripeBytes - 1) / stripeBytes }

    /// The stripes in which a fragment has a block.
    package func stripes(of slot: Int) -> Range<Int> {
        let last = stripes.upperBound - 1
        return blockBytes(slot: slot, stripe: last) > 0 ? stripes : 0..<last
    }

    /// The stripes in which a data fragment has one of the chunk's `blocks`; empty for parity.
    /// No block may be in the ``splitStripe``.
    package func stripes(of slot: Int, holding blocks: Range<Int>) -> Range<Int> {
        let count = profile.dataCount
        guard slot < count else { return 0..<0 }
        let first = (blocks.lowerBound - slot + count - 1) / count
        return first..<(blocks.upperBound - slot + count - 1) / count
    }

    /// - Returns: 0 where the chunk has ended.
    package func blockBytes(slot: Int, stripe: Int) -> Int {
        let count = profile.dataCount
        let rest = chunkBytes - stripe * stripeBytes
        let length = stripe == splitStripe ? (rest + count - 1) / count : Limits.encryptedBlockBytes
        return max(0, min(length, rest - (slot < count ? slot : 0) * length))
    }

    /// Bytes of a fragment within these stripes.
    package func bytes(of slot: Int, in stripes: Range<Int>) -> Int {
        stripes.reduce(0) { $0 + blockBytes(slot: slot, stripe: $1) }
    }

    package func fragmentBytes(of slot: Int) -> Int { bytes(of: slot, in: stripes) }
}
