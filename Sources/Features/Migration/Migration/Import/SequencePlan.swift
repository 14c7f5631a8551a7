import Core

/// Assigns the sequences that order a key's imported versions. Pure.
///
/// A sequence is the version's time in its high bits, so planners on different gateways agree, and
/// a version that arrives late fits between its neighbors. Equal or falling times are a gap apart.
enum SequencePlan {
    struct Entry {
        let modifiedMs: Int64
        /// The sequence that it has here.
        var stored: UInt64?
        /// A client has edited it, so it cannot move.
        var isPinned = false
    }

    private static let timeShift: UInt64 = 20
    private static let gap: UInt64 = 1 << 10
    private static let end = VersionID.importedSequenceEnd

    /// - Parameters:
    ///   - entries: In the source's order, oldest first.
    ///   - taken: The key's stored sequences. None is given to another version, so the commands can
    ///     be applied in any order.
    /// - Returns: Ascending sequences, as many as possible of them unchanged.
    static func assign(_ entries: [Entry], taken: Set<UInt64>) -> [UInt64] {
        let pinned = longestAscending(entries.indices.filter { entries[$0].isPinned }, in: entries)
        let kept = longestAscending(compatible(with: pinned, in: entries), in: entries)
        for anchors in [kept, pinned, []] {
            if let sequences = fill(entries, around: anchors, taken: taken) { return sequences }
        }
        preconditionFailure("without anchors, each entry has more free sequences than are taken")
    }

    /// The stored entries whose sequences are in order with all pinned ones.
    private static func compatible(with pinned: [Int], in entries: [Entry]) -> [Int] {
        var (rest, low) = (pinned[...], UInt64(0))
        return entries.indices.filter { index in
            guard let stored = entries[index].stored else { return false }
            guard index != rest.first else {
                (rest, low) = (rest.dropFirst(), stored)
                return true
            }
            return low < stored && stored < rest.first.flatMap { entries[$0].stored } ?? end
        }
    }

    /// The longest increasing subsequence, by patience sorting.
    private static func longestAscending(_ indices: [Int], in entries: [Entry]) -> [Int] {
        var tails: [(index: Int, sequence: UInt64)] = []
        var previous: [Int: Int] = [:]
        for index in indices {
            guard let stored = entries[index].stored else { continue }
            var (low, high) = (0, tails.count)
            while low < high {
                let middle = (low + high) / 2
                if tails[middle].sequence < stored { low = middle + 1 } else { high = middle }
            }
            if low > 0 { previous[index] = tails[low - 1].index }
            tails[low..<min(low + 1, tails.count)] = [(index, stored)]
        }
        guard let last = tails.last else { return [] }
        return sequence(first: last.index) { previous[$0] }.reversed()
    }

    /// - Returns: `nil` if two anchors are too close for the entries between them.
    private static func fill(
        _ entries: [Entry], around anchors: [Int], taken: Set<UInt64>
    ) -> [UInt64]? {
        var sequences: [UInt64] = []
        for anchor in anchors + [entries.count] {
            let stored = anchor < entries.count ? entries[anchor].stored : nil
            let high = stored ?? end
            var last = sequences.last ?? 0
            let step = min(gap, (high - last) / UInt64(anchor - sequences.count + 1))
            for index in sequences.count..<anchor {
                let wanted = max(base(entries[index].modifiedMs), last + step)
                last = max(last + 1, min(wanted, high - UInt64(anchor - index) * step))
                while taken.contains(last), last != entries[index].stored { last += 1 }
                guard last < high else { return nil }
                sequences.append(last)
            }
            if let stored { sequences.append(stored) }
        }
        return sequences
    }

    /// Times after the year 2109 count as equal. Both ends leave space for a whole history.
    private static func base(_ milliseconds: Int64) -> UInt64 {
        min(max(UInt64(clamping: milliseconds), gap), (end >> timeShift) - gap) << timeShift
    }
}
