/// Explores all possible orders of the operations on one key, response by response.
///
/// Each configuration is a state and the pending operations that have taken effect in it. When an
/// operation returns, it must have taken effect, and configurations in which it cannot are dropped.
/// Other pending operations may take effect before it in any order, but only when a response
/// requires that (Lowe's "just in time"). An operation that changes nothing takes effect as soon as
/// it can.
///
/// Indeterminate writes are used only if the next step needs them, since using fewer is never
/// worse.
struct LinearizabilitySearch {
    /// A response that no order explains, and what the key could hold just before it.
    struct Failure {
        let operation: Int
        let states: [String?]
    }

    private let input: KeySearchInput
    /// Whether to drop configurations that overwrite a value which a later step needs. Values are
    /// written once, so these would fail anyway. It narrows the search, but attributes a violation
    /// to the write instead of the stale read.
    private let looksAhead: Bool
    private let configurationsMax: Int
    private var configurationCount = 0

    private var configurations = ConfigurationSet()
    private var pending: PendingSteps
    private var indeterminateWrites: IndeterminateWrites

    init(_ input: KeySearchInput, looksAhead: Bool, configurationsMax: Int) {
        self.input = input
        self.looksAhead = looksAhead
        self.configurationsMax = configurationsMax
        pending = PendingSteps(input)
        indeterminateWrites = IndeterminateWrites(input)
    }

    /// - Returns: The first response that no order explains, if any.
    /// - Complexity: For n events, O(n log n) as long as few operations run at once on the key; at
    ///   worst exponential in how many do, and so bounded.
    mutating func run() throws(LinearizabilityChecker.TooHard) -> Failure? {
        let start = Configuration.Place(state: .absent, done: SlotSet())
        _ = configurations.insert(Configuration(place: start, used: UsedWrites()))
        for event in input.events {
            switch event.kind {
            case .indeterminate:
                indeterminateWrites.add(input.indeterminateWrites[event.number])
            case .begin:
                guard pending.begin(event.number) else { throw tooHard }
            case .answer, .seen:
                let before = configurations
                configurations = try answered(pending.slot(of: event.number))
                pending.end(event.number)
                if configurations.isEmpty {
                    return Failure(
                        operation: input.operations[event.number], states: states(of: before))
                }
            }
        }
        return nil
    }

    private var tooHard: LinearizabilityChecker.TooHard {
        LinearizabilityChecker.TooHard(
            key: input.key, configurationCount: configurationCount,
            pendingCount: pending.all.count)
    }

    private func states(of configurations: ConfigurationSet) -> [String?] {
        var states: Set<KeyState> = []
        configurations.forEach { states.insert($0.place.state) }
        return states.sorted { $0.rawValue < $1.rawValue }.map { state in
            state == .unseen ? "(a value that nobody saw)" : input.value(of: state)
        }
    }

    /// The configurations in which the operation that has just returned has taken effect.
    private mutating func answered(
        _ slot: Int
    ) throws(LinearizabilityChecker.TooHard) -> ConfigurationSet {
        var found = ConfigurationSet()
        var seen = ConfigurationSet()
        var work: [Configuration] = []
        configurations.forEach { work.append($0) }
        while var configuration = work.popLast() {
            configurationCount += 1
            guard configurationCount <= configurationsMax else { throw tooHard }
            if !configuration.place.done.contains(slot) {
                let pure = pending.readOnly(acceptedBy: configuration.place.state)
                configuration.place.done = configuration.place.done.union(pure)
            }
            if configuration.place.done.contains(slot) {
                configuration.place.done.remove(slot)
                _ = found.insert(configuration)
            } else if seen.insert(configuration) {
                addNext(after: configuration, to: &work)
            }
        }
        return found
    }

    /// Everything that can take effect now, and what it leads to.
    private func addNext(after configuration: Configuration, to work: inout [Configuration]) {
        let state = configuration.place.state
        let done = configuration.place.done
        var others = pending.all.subtracting(done)
        while let other = others.popFirst() {
            let step = pending.step(in: other)
            if step.accepts(state) {
                if looksAhead, loses(state, to: step, done: done) { continue }
                work.append(configuration.after(step, in: other))
            } else if !step.needs.isValue {
                // No indeterminate write produces a value that a step must find.
                if looksAhead, loses(state, to: nil, done: done) { continue }
                addViaIndeterminateWrites(before: step, in: other, from: configuration, to: &work)
            }
        }
    }

    /// Adds the ways to reach a step that only indeterminate writes make possible.
    ///
    /// Two such writes are enough. Absence takes a delete. "Any object but one" takes a put,
    /// preceded by a delete if the put needs absence, or by the put of the excluded object if it
    /// needs that.
    private func addViaIndeterminateWrites(
        before step: Step, in slot: Int, from configuration: Configuration,
        to work: inout [Configuration]
    ) {
        indeterminateWrites.forEachNext(after: configuration) { first in
            if step.accepts(first.place.state) {
                work.append(first.after(step, in: slot))
            } else {
                indeterminateWrites.forEachNext(after: first) { second in
                    guard step.accepts(second.place.state) else { return }
                    work.append(second.after(step, in: slot))
                }
            }
        }
    }

    /// Whether leaving `state` would lose a value that a later step needs.
    ///
    /// - Parameter step: The step that ends the state; `nil` for an indeterminate write.
    private func loses(_ state: KeyState, to step: Step?, done: SlotSet) -> Bool {
        guard state.isValue else { return false }
        var wantedCount = pending.wantedCount(of: state, done: done)
        if case .state(state)? = step?.needs { wantedCount -= 1 }
        return wantedCount > 0
    }
}

extension Configuration {
    fileprivate func after(_ step: Step, in slot: Int) -> Configuration {
        var next = self
        next.place.state = step.result ?? place.state
        next.place.done.insert(slot)
        return next
    }
}

extension Step.Needs {
    fileprivate var isValue: Bool {
        if case .state(let state) = self { state != .absent } else { false }
    }
}
