/// What a history says about one key. Linearizability is local (Herlihy and Wing 1990, theorem 1):
/// a history is linearizable if it is so key by key.
struct KeyHistory {
    enum Event {
        /// A read returned this value, `nil` for no object.
        case saw(String?)
        /// Put a value, `nil` for a delete.
        case wrote(String?, if: ClientOperation.Condition)
        /// The condition did not hold.
        case refused(ClientOperation.Condition)
    }

    struct Entry {
        /// Its index in the whole history.
        let number: Int
        let event: Event
        let began: UInt64
        /// `nil` if the outcome is unknown, which only applies to writes.
        let ended: UInt64?
    }

    let key: String
    private(set) var entries: [Entry] = []

    /// Splits the history by key, in key order. Each part has the definite responses and the writes
    /// of unknown outcome. Reads without a response and failed writes are dropped.
    ///
    /// - Complexity: O(n log k) for n operations and k keys, and one entry for each key that a page
    ///   covers.
    static func split(_ history: ClientHistory) -> [KeyHistory] {
        var perKey = keys(of: history).map { KeyHistory(key: $0) }
        let places = Dictionary(
            uniqueKeysWithValues: perKey.enumerated().map { ($0.element.key, $0.offset) })
        for (number, operation) in history.operations.enumerated() {
            if case .list(let page) = operation.kind {
                guard operation.response == .ok else { continue }
                let first = perKey.partitionIndex { Page.isInOrder(page.after, $0.key) }
                let end = page.upto.map { upto in
                    perKey.partitionIndex { Page.isInOrder(upto, $0.key) }
                }
                // A span whose `upto` is not after `after` is empty and covers no key.
                for place in first..<max(first, end ?? perKey.count) {
                    let value = page.seen[perKey[place].key]
                    perKey[place].append(number, operation, .saw(value))
                }
            } else if let (key, event) = single(operation), let place = places[key] {
                perKey[place].append(number, operation, event)
            }
        }
        return perKey
    }

    private typealias Page = ClientOperation.Page

    private mutating func append(_ number: Int, _ operation: ClientOperation, _ event: Event) {
        let ended = operation.response == .unknown ? nil : operation.ended
        entries.append(Entry(number: number, event: event, began: operation.began, ended: ended))
    }

    private static func keys(of history: ClientHistory) -> [String] {
        var keys: Set<String> = []
        for operation in history.operations {
            if case .list(let page) = operation.kind, operation.response == .ok {
                keys.formUnion(page.seen.keys)
            } else if let (key, _) = single(operation) {
                keys.insert(key)
            }
        }
        return keys.sorted(by: Page.isInOrder)
    }

    /// What an operation on a single key says, if anything.
    private static func single(_ operation: ClientOperation) -> (key: String, Event)? {
        switch (operation.kind, operation.response) {
        case (_, .failed), (.list, _), (.read, .unknown), (.read, .refused): nil
        case (.put(let key, _, let condition), .refused): (key, .refused(condition))
        case (.put(let key, let value, let condition), _): (key, .wrote(value, if: condition))
        case (.delete(let key), _): (key, .wrote(nil, if: .always))
        case (.read(let key, let value), .ok): (key, .saw(value))
        }
    }
}

extension Array {
    /// A binary search for the first matching index, or `count` if there is none. All matching
    /// elements must be at the end.
    ///
    /// - Complexity: O(log n)
    fileprivate func partitionIndex(where fits: (Element) -> Bool) -> Int {
        var range = 0..<count
        while !range.isEmpty {
            let middle = range.lowerBound + range.count / 2
            range =
                fits(self[middle]) ? range.lowerBound..<middle : middle + 1..<range.upperBound
        }
        return range.lowerBound
    }
}
