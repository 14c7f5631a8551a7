import Core

/// Everything that determines one cluster simulation: a seed, a scenario and the faults to inject.
package struct SimulationRun: Sendable {
    package let seed: UInt64
    package var scenario: Scenario
    package private(set) var plan: [InjectedFault]
    /// Whether no fault was omitted.
    package private(set) var hasAllFaults = true
    /// The length of the fault phase.
    package internal(set) var milliseconds: UInt64

    /// - Parameter milliseconds: The length of the fault phase; `nil` for the scenario's.
    package init(seed: UInt64, _ scenario: Scenario, milliseconds: UInt64? = nil) {
        let scenario = scenario.varied(seed: seed)
        self.seed = seed
        self.scenario = scenario
        self.milliseconds = milliseconds ?? scenario.seconds * 1_000
        plan = scenario.plan(seed: seed, milliseconds: self.milliseconds)
    }

    /// Omits all faults but those with these numbers.
    package mutating func keep(_ numbers: Set<Int>) {
        hasAllFaults = false
        plan.removeAll { !numbers.contains($0.number) }
    }

    /// - Parameter directory: Must exist. It holds the run's files until the run ends.
    /// - Throws: ``InvariantViolation``, or the error that prevented the run.
    package func perform(in directory: String = ClusterSimulation.defaultDirectory) throws
        -> SimulationReport
    {
        let simulation = ClusterSimulation(seed: seed, scenario, in: directory)
        defer { simulation.tearDown() }
        return try simulation.run(plan, faultPhaseMilliseconds: milliseconds)
    }
}
