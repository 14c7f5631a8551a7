/// Numbers the values of one key, and records which were observed and which a condition refers to.
struct KeyValues {
    /// The values of an entry of the history, as numbers.
    struct OfEntry {
        /// What it saw or wrote; `nil` for nothing.
        var own: Int?
        /// What its `If-Match` names.
        var matched: Int?
    }

    /// By number.
    private(set) var names: [String] = []
    private(set) var ofEntries: [OfEntry] = []
    /// For each value, the end of the first response that proves its write; `nil` if none does.
    private(set) var firstSeen: [UInt64?] = []
    /// For each value, whether an `If-Match` names it.
    private(set) var isMatched: [Bool] = []

    private var numbers: [String: Int] = [:]
    /// For each value, the entry that writes it.
    private var writers: [Int?] = []

    /// - Complexity: O(n) for n entries.
    init(_ history: KeyHistory) {
        ofEntries.reserveCapacity(history.entries.count)
        for (number, entry) in history.entries.enumerated() {
            let values =
                switch entry.event {
                case .saw(let value): OfEntry(own: intern(value))
                case .wrote(let value, let condition):
                    OfEntry(own: intern(value), matched: intern(condition))
                case .refused(let condition): OfEntry(matched: intern(condition))
                }
            ofEntries.append(values)
            note(values, of: entry, number: number, key: history.key)
        }
        followConditions(history)
    }

    private mutating func note(
        _ values: OfEntry, of entry: KeyHistory.Entry, number: Int, key: String
    ) {
        if let matched = values.matched { isMatched[matched] = true }
        if case .wrote = entry.event, let own = values.own {
            precondition(
                writers[own] == nil, "\(key): two writes of \(names[own]) can't be told apart")
            writers[own] = number
        }
        guard let ended = entry.ended else { return }
        switch entry.event {
        case .saw: saw(values.own, ended)
        // Its condition held.
        case .wrote: saw(values.matched, ended)
        case .refused: break
        }
    }

    private mutating func saw(_ value: Int?, _ time: UInt64) {
        guard let value else { return }
        firstSeen[value] = min(time, firstSeen[value] ?? time)
    }

    /// An observed write of unknown outcome proves the write that its condition refers to.
    private mutating func followConditions(_ history: KeyHistory) {
        for seen in names.indices where firstSeen[seen] != nil {
            var value = seen
            while let time = firstSeen[value], let writer = writers[value],
                history.entries[writer].ended == nil, let matched = ofEntries[writer].matched,
                firstSeen[matched] == nil
            {
                // Not before both writes had begun: the observation itself may be the violation.
                firstSeen[matched] = max(time, history.entries[writer].began)
                value = matched
            }
        }
    }

    private mutating func intern(_ condition: ClientOperation.Condition) -> Int? {
        guard case .match(let value) = condition else { return nil }
        return intern(value)
    }

    private mutating func intern(_ value: String?) -> Int? {
        guard let value else { return nil }
        if let number = numbers[value] { return number }
        let number = names.count
        numbers[value] = number
        names.append(value)
        firstSeen.append(nil)
        isMatched.append(false)
        writers.append(nil)
        return number
    }
}
