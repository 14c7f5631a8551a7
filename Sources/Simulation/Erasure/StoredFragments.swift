import Core

/// The readable fragments of one chunk on all disks. It has its own arithmetic for the stored
/// format, so that it depends on neither `StripeLayout` nor the codec.
struct StoredFragments {
    struct Fragment {
        var info: FragmentInfo
        var owner: [UInt8]
        /// Empty if they were not read.
        var bytes: [UInt8]
    }

    /// Parity is compared at every so many bytes, and at its last byte.
    private static let sampleStride = 509

    let profile: ErasureProfile
    var byNode: [NodeID: Fragment] = [:]

    var isReadable: Bool { slots(on: byNode.keys).count >= profile.dataCount }

    func slots(on nodes: some Sequence<NodeID>) -> Set<Int> {
        Set(nodes.compactMap { byNode[$0]?.info.slot })
    }

    /// How the fragments contradict each other, if they do.
    var contradiction: String? {
        let all = byNode.sorted { $0.key < $1.key }.map(\.value)
        var columns: [Int: [UInt8]] = [:]
        for fragment in all {
            let slot = fragment.info.slot
            if slot >= profile.width { return "slot \(slot) is beyond \(profile)" }
            if fragment.owner != all[0].owner { return "the owner records differ" }
            if fragment.info.chunkBytes != all[0].info.chunkBytes { return "the lengths differ" }
            if fragment.bytes.isEmpty { continue }
            if columns.updateValue(fragment.bytes, forKey: slot)?.isSame(as: fragment.bytes)
                == false
            {
                return "two fragments of slot \(slot) differ"
            }
        }
        let data = (0..<profile.dataCount).compactMap { columns[$0] }
        guard data.count == profile.dataCount else { return nil }
        if data.map(\.count).reduce(0, +) != all[0].info.chunkBytes {
            return "the data fragments do not add up to the chunk"
        }
        return (profile.dataCount..<profile.width)
            .first { slot in columns[slot].map { !Self.isParity($0, slot, of: data) } ?? false }
            .map { "slot \($0) is not the parity of the data fragments" }
    }

    private static func isParity(_ parity: [UInt8], _ slot: Int, of data: [[UInt8]]) -> Bool {
        guard parity.count == data[0].count else { return false }
        let coefficients = data.indices.map { column in
            (1...UInt8.max).first { product($0, UInt8(slot ^ column)) == 1 } ?? 0
        }
        return stride(from: parity.count - 1, through: 0, by: -sampleStride).allSatisfy { offset in
            var sum: UInt8 = 0
            for (column, coefficient) in zip(data, coefficients) where offset < column.count {
                sum ^= product(column[offset], coefficient)
            }
            return sum == parity[offset]
        }
    }

    /// In GF(2^8) with the polynomial 0x11D.
    private static func product(_ left: UInt8, _ right: UInt8) -> UInt8 {
        var (left, right, result) = (left, right, UInt8(0))
        while right > 0 {
            if right & 1 == 1 { result ^= left }
            left = (left << 1) ^ (left >= 0x80 ? 0x1D : 0)
            right >>= 1
        }
        return result
    }
}
