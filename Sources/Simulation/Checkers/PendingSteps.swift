/// The steps of a search that have begun and not yet returned, indexed by the state that they need.
struct PendingSteps {
    private let steps: [Step]
    /// For each step that is pending, its slot.
    private var slots: [Int]
    private var stepInSlot = [Int](repeating: 0, count: SlotSet.slotCount)

    private(set) var all = SlotSet()
    /// For each state, the steps that need it: all, and those that change nothing.
    private var needing: [SlotSet]
    private var reading: [SlotSet]
    /// Those that change nothing and need any object, or any but one.
    private var refused = SlotSet()
    /// For each state, the number of pending and future steps that need it.
    private var wanted: [Int]

    init(_ input: KeySearchInput) {
        steps = input.steps
        slots = [Int](repeating: 0, count: input.steps.count)
        needing = [SlotSet](repeating: SlotSet(), count: input.stateCount)
        reading = needing
        wanted = [Int](repeating: 0, count: input.stateCount)
        for step in steps {
            if case .state(let state) = step.needs { wanted[Int(state.rawValue)] += 1 }
        }
    }

    func slot(of number: Int) -> Int { slots[number] }
    func step(in slot: Int) -> Step { steps[stepInSlot[slot]] }

    /// - Returns: `false` if more are pending than there are slots.
    mutating func begin(_ number: Int) -> Bool {
        guard let slot = all.firstFree else { return false }
        slots[number] = slot
        stepInSlot[slot] = number
        all.insert(slot)
        let step = steps[number]
        switch step.needs {
        case .anything: break
        case .state(let state):
            needing[Int(state.rawValue)].insert(slot)
            if step.result == nil { reading[Int(state.rawValue)].insert(slot) }
        case .other:
            refused.insert(slot)
        }
        return true
    }

    mutating func end(_ number: Int) {
        let slot = slots[number]
        all.remove(slot)
        refused.remove(slot)
        guard case .state(let state) = steps[number].needs else { return }
        needing[Int(state.rawValue)].remove(slot)
        reading[Int(state.rawValue)].remove(slot)
        wanted[Int(state.rawValue)] -= 1
    }

    /// The pending steps that change nothing and can take effect in this state.
    func readOnly(acceptedBy state: KeyState) -> SlotSet {
        var accepted = reading[Int(state.rawValue)]
        var others = refused
        while let slot = others.popFirst() {
            if step(in: slot).accepts(state) { accepted.insert(slot) }
        }
        return accepted
    }

    /// The number of steps that still need this state, except those in `done`.
    func wantedCount(of state: KeyState, done: SlotSet) -> Int {
        wanted[Int(state.rawValue)] - needing[Int(state.rawValue)].intersection(done).count
    }
}
