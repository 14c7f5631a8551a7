/// A deterministic simulation of one component, such as Raft, in one thread and with all its
/// dependencies simulated. It is small enough for thousands of runs a minute.
package protocol ComponentSimulation: SendableMetatype {
    associatedtype Counts: ComponentCounts

    /// What has happened so far.
    var counts: Counts { get }

    init(seed: UInt64)

    /// Runs the fault phase, and then until the component is healthy again.
    mutating func run() throws(ComponentViolation)
}

extension ComponentSimulation {
    /// Runs a seed and returns its violation; `nil` if it passes.
    package static func violation(seed: UInt64) -> ComponentViolation? {
        var simulation = Self(seed: seed)
        do throws(ComponentViolation) {
            try simulation.run()
            return nil
        } catch {
            return error
        }
    }
}

/// Counts of the events in runs, which show whether a pass has covered enough to mean something.
package protocol ComponentCounts: Sendable, CustomStringConvertible {
    init()
    static func += (left: inout Self, right: Self)
}

/// An invariant that a ``ComponentSimulation`` violated.
package struct ComponentViolation: Error, CustomStringConvertible {
    package let seed: UInt64
    package let milliseconds: UInt64
    package let text: String
    package var description: String { "seed \(seed) at \(milliseconds) ms: \(text)" }
}
