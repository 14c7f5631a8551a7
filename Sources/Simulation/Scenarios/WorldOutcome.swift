/// How a ``WorldTrial`` has ended, as one process tells another.
package enum WorldOutcome: Codable, Sendable {
    /// `passCount`: how often nodes came by the place of a bug that was built in.
    case well(WorldReport, passCount: Int = 0)
    /// A promise did not hold, or the process crashed: look for a smaller world that fails.
    case broken(String)
    /// No verdict, and another try would take as long to give none.
    case undecided(String)
}
