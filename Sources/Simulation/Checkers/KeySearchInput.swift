/// What a key holds, as a number: the search compares and hashes these a lot.
struct KeyState: Hashable {
    let rawValue: Int32

    static let absent = KeyState(rawValue: 0)
    /// Stands for all values that no response depends on.
    static let unseen = KeyState(rawValue: 1)

    var isValue: Bool { rawValue > 1 }
}

/// An operation that must take effect between its request and its response.
struct Step {
    enum Needs {
        case anything
        case state(KeyState)
        /// Any object but this one, because a condition did not hold.
        case other(than: KeyState?)
    }

    let needs: Needs
    /// The resulting state; `nil` if the step changes nothing.
    let result: KeyState?

    func accepts(_ state: KeyState) -> Bool {
        switch needs {
        case .anything: true
        case .state(let needed): state == needed
        case .other(let excluded): state != .absent && state != excluded
        }
    }
}

/// An indeterminate write: its outcome is unknown, so it may take effect at any time after it
/// began, or never.
enum IndeterminateWrite {
    case delete
    case put(KeyState)
    case create(KeyState)
    /// Leaves `then` where it finds `old`.
    case replace(old: KeyState, then: KeyState)
}

/// The history of one key, prepared for the search: values as numbers, steps, indeterminate writes,
/// and events in order of time.
///
/// A write of unknown outcome whose value was observed did happen, before the first such
/// observation ended. So did the write that its `If-Match` refers to, and so on. Those become
/// steps. The rest stay indeterminate, and no value that a step must find comes from one of them.
struct KeySearchInput {
    struct Event: Comparable {
        /// At equal times beginnings sort first, which permits more orders. An observed write of
        /// unknown outcome ends after its observation, so that a violation is attributed to the
        /// latter.
        enum Kind: UInt8 { case indeterminate, begin, answer, seen }

        let time: UInt64
        let kind: Kind
        /// The index of the indeterminate write or of the step.
        let number: Int

        static func < (one: Event, other: Event) -> Bool {
            if one.time != other.time { return one.time < other.time }
            if one.kind != other.kind { return one.kind.rawValue < other.kind.rawValue }
            return one.number < other.number
        }
    }

    let key: String
    private(set) var steps: [Step] = []
    /// For each step, its operation in the whole history.
    private(set) var operations: [Int] = []
    private(set) var indeterminateWrites: [IndeterminateWrite] = []
    private(set) var events: [Event] = []
    /// The number of states. All raw values are below it.
    private(set) var stateCount = 2

    private let values: KeyValues
    private let mergesUnseen: Bool
    /// The state of each value.
    private var states: [KeyState] = []

    /// - Parameter mergesUnseen: Whether all values that no response depends on are one state. That
    ///   is faster, but a message cannot name them. Those of indeterminate writes are always
    ///   merged.
    /// - Complexity: O(n log n) for n entries.
    init(_ history: KeyHistory, mergesUnseen: Bool) {
        key = history.key
        self.mergesUnseen = mergesUnseen
        values = KeyValues(history)
        nameStates(history)
        for (entry, value) in zip(history.entries, values.ofEntries) { add(entry, value) }
        events.sort()
    }

    /// The value of a state; `nil` for all that have no name.
    func value(of state: KeyState) -> String? {
        guard state.isValue else { return nil }
        return states.firstIndex(of: state).map { values.names[$0] }
    }

    private mutating func nameStates(_ history: KeyHistory) {
        states = values.names.map { _ in .unseen }
        var isDistinct = values.isMatched
        for (entry, value) in zip(history.entries, values.ofEntries) {
            guard let own = value.own else { continue }
            let isStep = entry.ended != nil || values.firstSeen[own] != nil
            if case .saw = entry.event { isDistinct[own] = true }
            if isStep, !mergesUnseen { isDistinct[own] = true }
        }
        for value in states.indices where isDistinct[value] {
            states[value] = KeyState(rawValue: Int32(stateCount))
            stateCount += 1
        }
    }

    private mutating func add(_ entry: KeyHistory.Entry, _ value: KeyValues.OfEntry) {
        let own = value.own.map { states[$0] } ?? .absent
        let matched = value.matched.map { states[$0] }
        switch entry.event {
        case .saw:
            add(Step(needs: .state(own), result: nil), entry)
        case .refused:
            add(Step(needs: .other(than: matched), result: nil), entry)
        case .wrote(_, let condition):
            let seen = value.own.flatMap { values.firstSeen[$0] }
            if entry.ended != nil || seen != nil {
                let needs: Step.Needs =
                    condition == .absent ? .state(.absent) : matched.map { .state($0) } ?? .anything
                add(Step(needs: needs, result: own), entry, seen: seen)
            } else {
                events.append(
                    Event(
                        time: entry.began, kind: .indeterminate, number: indeterminateWrites.count))
                indeterminateWrites.append(
                    value.own == nil
                        ? .delete
                        : condition == .absent
                            ? .create(own)
                            : matched.map { .replace(old: $0, then: own) } ?? .put(own))
            }
        }
    }

    private mutating func add(_ step: Step, _ entry: KeyHistory.Entry, seen: UInt64? = nil) {
        let number = steps.count
        steps.append(step)
        operations.append(entry.number)
        events.append(Event(time: entry.began, kind: .begin, number: number))
        if let ended = entry.ended {
            events.append(Event(time: ended, kind: .answer, number: number))
        } else if let seen {
            events.append(Event(time: max(seen, entry.began), kind: .seen, number: number))
        }
    }
}
