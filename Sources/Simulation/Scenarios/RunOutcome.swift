/// The result of a ``SimulationRun``, which its child process passes to the parent as JSON.
package enum RunOutcome: Codable, Sendable {
    /// The run passed. `passCount` is how often nodes reached the code of the enabled mutation.
    case well(SimulationReport, passCount: Int = 0)
    /// An invariant was violated, or the process crashed. The run is worth shrinking.
    case broken(String)
    /// There is no verdict, and another attempt would take as long and give none either.
    case undecided(String)
}
