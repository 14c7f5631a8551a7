/// The combined result of running a ``CoreWorld`` with many seeds.
package struct CoreReport<Counts: CoreCounts>: Sendable, CustomStringConvertible {
    package private(set) var seeds = 0
    package private(set) var counts = Counts()
    package private(set) var violations: [CoreViolation] = []

    package init() {}

    /// Runs each seed, up to the first that fails.
    package init<World: CoreWorld>(
        of _: World.Type, seeds range: Range<UInt64>
    ) where World.Counts == Counts {
        for seed in range where violations.isEmpty {
            var simulation = World(seed: seed)
            seeds += 1
            do throws(CoreViolation) {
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
