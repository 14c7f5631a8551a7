/// Majority arithmetic for elections, commits, reads and leases. Groups are small, so it counts
/// instead of sorting and allocates nothing.
enum Quorum {
    static func majority(of count: Int) -> Int { count / 2 + 1 }

    /// The greatest value that a majority of `values` equals or exceeds; `nil` if there are none.
    /// For the voters' match indexes, this is the highest index that a majority has stored.
    static func majorityValue<Value: Comparable>(_ values: some Sequence<Value>) -> Value? {
        var best: Value?
        var count = 0
        for _ in values { count += 1 }
        for candidate in values {
            if let best, candidate <= best { continue }
            var reaching = 0
            for value in values where value >= candidate { reaching += 1 }
            if reaching >= majority(of: count) { best = candidate }
        }
        return best
    }

    enum Outcome: Hashable, Sendable { case won, lost, undecided }

    static func outcome(granted: Int, refused: Int, voters: Int) -> Outcome {
        precondition(granted + refused <= voters)
        if voters == 0 { return .lost }
        if granted >= majority(of: voters) { return .won }
        if voters - refused < majority(of: voters) { return .lost }
        return .undecided
    }
}
