import Core

/// Enumerates the disk states that a power cut may leave. Each unsynced item (a sector, a size, a
/// name) independently ends up in one of the states that it went through. A variant lists the state
/// of each item, with 0 for the oldest.
///
/// If there are few variants, it yields all. Otherwise it yields those that find most bugs (nothing
/// kept, everything kept, one item kept or lost, a prefix kept), and then random ones.
package struct CrashVariants: Sequence, IteratorProtocol, Sendable {
    /// The number of states of each item, in the order in which the items were first changed.
    private let counts: [Int]
    /// Whether it yields all variants.
    package let isExhaustive: Bool
    private var next_: [Int]?
    /// The special variants still to yield, if not exhaustive.
    private var queue: [[Int]] = []
    private var samplesLeft = 0
    private var random: SeededRandom

    /// - Parameter exhaustiveMax: All variants are yielded if there are no more than this.
    /// - Parameter sampleCount: About how many are yielded otherwise.
    package init(counts: [Int], exhaustiveMax: Int, sampleCount: Int, seed: UInt64) {
        precondition(counts.allSatisfy { $0 > 0 })
        self.counts = counts
        random = SeededRandom(seed: seed)
        var product = 1
        for count in counts where product <= exhaustiveMax { product *= count }
        isExhaustive = product <= exhaustiveMax
        if isExhaustive {
            next_ = counts.map { _ in 0 }
        } else {
            queue = special(atMost: sampleCount / 2)
            samplesLeft = Swift.max(0, sampleCount - queue.count)
        }
    }

    package mutating func next() -> [Int]? {
        if isExhaustive { return nextInOrder() }
        if let variant = queue.popLast() { return variant }
        guard samplesLeft > 0 else { return nil }
        samplesLeft -= 1
        return counts.map { Int.random(in: 0..<$0, using: &random) }
    }

    private mutating func nextInOrder() -> [Int]? {
        guard let variant = next_ else { return nil }
        next_ = nil
        var later = variant
        for place in counts.indices {
            later[place] += 1
            if later[place] < counts[place] {
                next_ = later
                break
            }
            later[place] = 0
        }
        return variant
    }

    private mutating func special(atMost max: Int) -> [[Int]] {
        let oldest = counts.map { _ in 0 }
        let newest = counts.map { $0 - 1 }
        var variants: [[Int]] = []
        for place in counts.indices {
            var one = oldest
            one[place] = newest[place]
            variants.append(one)
            one = newest
            one[place] = 0
            variants.append(one)
            variants.append(Array(newest[..<place] + oldest[place...]))
        }
        variants.shuffle(using: &random)
        return [newest, oldest] + variants.prefix(Swift.max(0, max - 2))
    }
}
