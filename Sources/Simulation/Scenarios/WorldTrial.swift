import Core

/// A seed, a scenario and the disasters of it that are to happen: all that a world depends on.
package struct WorldTrial: Sendable {
    package let seed: UInt64
    package var scenario: Scenario
    package private(set) var plan: [Disaster]
    /// Whether no disaster was left out.
    package private(set) var isWhole = true
    /// Of trouble.
    package internal(set) var milliseconds: UInt64

    /// - Parameter milliseconds: Of trouble; `nil`: as many as the scenario wants.
    package init(seed: UInt64, _ scenario: Scenario, milliseconds: UInt64? = nil) {
        let scenario = scenario.varied(seed: seed)
        self.seed = seed
        self.scenario = scenario
        self.milliseconds = milliseconds ?? scenario.seconds * 1_000
        plan = scenario.plan(seed: seed, milliseconds: self.milliseconds)
    }

    /// Leaves out all other disasters.
    package mutating func keep(_ numbers: Set<Int>) {
        isWhole = false
        plan.removeAll { !numbers.contains($0.number) }
    }

    /// - Parameter directory: Exists; the world's files are in it while it lives.
    /// - Throws: ``WorldViolation``, or why the world could not be played.
    package func play(in directory: String = ClusterWorld.defaultDirectory) throws -> WorldReport {
        let world = ClusterWorld(seed: seed, scenario, in: directory)
        defer { world.end() }
        return try world.live(plan, troubleFor: milliseconds)
    }
}
