/// Searches for the smallest run that still fails. It omits halves, quarters and so on of the
/// faults while the failure persists (delta debugging, Zeller and Hildebrandt 2002), and then
/// shortens the time after the last fault.
package struct RunShrinker {
    /// Limits the attempts with fewer faults. Those with less time end when it cannot be halved.
    static let attemptsMax = 60

    package private(set) var smallest: SimulationRun
    /// The failure of ``smallest``.
    package private(set) var failure: String
    private let perform: (SimulationRun) throws -> String?
    private var attempts = 0

    /// - Parameter perform: Performs a run, and returns its failure or `nil`.
    package init(
        _ run: SimulationRun, failure: String, perform: @escaping (SimulationRun) throws -> String?
    ) {
        smallest = run
        self.failure = failure
        self.perform = perform
    }

    /// - Throws: What `perform` throws.
    package mutating func run() throws {
        try omitFaults()
        try shortenFaultPhase()
    }

    private mutating func omitFaults() throws {
        var chunk = (smallest.plan.count + 1) / 2
        while attempts < Self.attemptsMax, !smallest.plan.isEmpty {
            let count = smallest.plan.count
            var start = 0
            while start < smallest.plan.count, attempts < Self.attemptsMax {
                var run = smallest
                let kept = run.plan.prefix(start) + run.plan.dropFirst(start + chunk)
                run.keep(Set(kept.map(\.number)))
                if try !fails(run) { start += chunk }
            }
            if chunk == 1, smallest.plan.count == count { return }
            chunk = max(1, chunk / 2)
        }
    }

    private mutating func shortenFaultPhase() throws {
        let least = (smallest.plan.last?.at ?? 0) / 1_000 + 1
        var run = smallest
        while run.milliseconds / 1_000 > least {
            run.milliseconds = (least + run.milliseconds / 1_000) / 2 * 1_000
            if try !fails(run) { return }
        }
    }

    private mutating func fails(_ run: SimulationRun) throws -> Bool {
        attempts += 1
        guard let found = try perform(run) else { return false }
        smallest = run
        failure = found
        return true
    }
}
