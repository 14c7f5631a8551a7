/// Searches for the smallest run that still fails. It omits halves, quarters and so on of the
/// faults while the failure persists (delta debugging, Zeller and Hildebrandt 2002), and then
/// shortens the time after the last fault.
package struct TrialShrinking {
    /// Limits the attempts with fewer faults. Those with less time end when it cannot be halved.
    static let attemptsMax = 60

    package private(set) var smallest: WorldTrial
    /// The failure of ``smallest``.
    package private(set) var failure: String
    private let play: (WorldTrial) throws -> String?
    private var attempts = 0

    /// - Parameter play: Performs a run, and returns its failure or `nil`.
    package init(
        _ trial: WorldTrial, failure: String, play: @escaping (WorldTrial) throws -> String?
    ) {
        smallest = trial
        self.failure = failure
        self.play = play
    }

    /// - Throws: What `play` throws.
    package mutating func run() throws {
        try leaveOutDisasters()
        try leaveOutTime()
    }

    private mutating func leaveOutDisasters() throws {
        var chunk = (smallest.plan.count + 1) / 2
        while attempts < Self.attemptsMax, !smallest.plan.isEmpty {
            let count = smallest.plan.count
            var start = 0
            while start < smallest.plan.count, attempts < Self.attemptsMax {
                var trial = smallest
                let kept = trial.plan.prefix(start) + trial.plan.dropFirst(start + chunk)
                trial.keep(Set(kept.map(\.number)))
                if try !fails(trial) { start += chunk }
            }
            if chunk == 1, smallest.plan.count == count { return }
            chunk = max(1, chunk / 2)
        }
    }

    private mutating func leaveOutTime() throws {
        let least = (smallest.plan.last?.at ?? 0) / 1_000 + 1
        var trial = smallest
        while trial.milliseconds / 1_000 > least {
            trial.milliseconds = (least + trial.milliseconds / 1_000) / 2 * 1_000
            if try !fails(trial) { return }
        }
    }

    private mutating func fails(_ trial: WorldTrial) throws -> Bool {
        attempts += 1
        guard let found = try play(trial) else { return false }
        (smallest, failure) = (trial, found)
        return true
    }
}
