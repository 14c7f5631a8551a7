/// The indeterminate writes (those of unknown outcome) that have begun. The search may apply any of
/// them whenever it helps to explain a response.
struct IndeterminateWrites {
    private struct Tracked {
        let state: KeyState
        let needsAbsence: Bool
    }

    /// How many of each interchangeable kind have begun.
    private var limit = UsedWrites()
    /// The writes that are tracked singly, because a condition refers to their value.
    private var tracked: [Tracked] = []
    /// For each state, the states that writes with an `If-Match` on it would leave.
    private var replacements: [[KeyState]]

    init(_ input: KeySearchInput) {
        replacements = [[KeyState]](repeating: [], count: input.stateCount)
    }

    mutating func add(_ write: IndeterminateWrite) {
        switch write {
        case .delete: limit.deletes += 1
        case .put(.unseen): limit.puts += 1
        case .create(.unseen): limit.creations += 1
        case .put(let state): tracked.append(Tracked(state: state, needsAbsence: false))
        case .create(let state): tracked.append(Tracked(state: state, needsAbsence: true))
        case .replace(let old, let then): replacements[Int(old.rawValue)].append(then)
        }
    }

    /// Calls `body` with each configuration to which one indeterminate write leads.
    func forEachNext(after configuration: Configuration, _ body: (Configuration) -> Void) {
        let state = configuration.place.state
        let used = configuration.used
        func next(_ state: KeyState, _ used: UsedWrites) {
            var next = configuration
            next.place.state = state
            next.used = used
            body(next)
        }
        if state != .absent, used.deletes < limit.deletes {
            var used = used
            used.deletes += 1
            next(.absent, used)
        }
        if used.puts < limit.puts {
            var used = used
            used.puts += 1
            next(.unseen, used)
        }
        if state == .absent, used.creations < limit.creations {
            var used = used
            used.creations += 1
            next(.unseen, used)
        }
        for one in tracked where state == .absent || !one.needsAbsence {
            if !used.tracked.contains(one.state) { next(one.state, used.adding(one.state)) }
        }
        for then in replacements[Int(state.rawValue)] { next(then, used) }
    }
}
