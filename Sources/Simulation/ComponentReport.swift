/// The combined result of running a ``ComponentSimulation`` with many seeds.
package struct ComponentReport<Counts: ComponentCounts>: Sendable, CustomStringConvertible {
    package private(set) var seeds = 0
    package private(set) var counts = Counts()
    package private(set) var violations: [ComponentViolation] = []

    package init() {}

    /// Runs each seed, up to the first that fails.
    package init<Component: ComponentSimulation>(
        of _: Component.Type, seeds range: Range<UInt64>
    ) where Component.Counts == Counts {
        for seed in range where violations.isEmpty {
            var simulation = Component(seed: seed)
            seeds += 1
            do throws(ComponentViolation) {
                try simulation.run()
            } catch {
                violations.append(error)
            }
            counts += simulation.counts
        }
    }

    package static func += (left: inout Self, right: Self) {
        left.seeds += right.seeds
        left.counts += right.counts
        left.violations += right.violations
    }

    package var description: String {
        (["\(seeds) seeds, \(violations.count) violations", "\(counts)"]
            + violations.map(\.description)).joined(separator: "\n")
    }
}
