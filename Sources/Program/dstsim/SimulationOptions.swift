import ArgumentParser
import Simulation

/// The command-line options that define a cluster simulation run.
struct SimulationOptions: ParsableArguments {
    private static let tickMilliseconds: UInt64 = 100

    @Option(help: "The seed, or the first of them.")
    var seed: UInt64 = 0
    @Option(help: "The fault scenario. Default: chosen by the seed. See dstsim --list.")
    var scenario: String?
    @Option(help: "Length of the fault phase in simulated seconds. Default: the scenario's.")
    var seconds: UInt64?
    @Option(help: "The same in Raft ticks of 100 ms.")
    var ticks: UInt64?
    @Option(help: "Inject only these faults: numbers separated by commas, or 'none'.")
    var only: String?
    @Flag(help: "Print the nodes' logs.")
    var verbose = false

    func validate() throws {
        guard (1...86_400_000).contains(milliseconds ?? 1) else {
            throw ValidationError("--seconds or --ticks must be at least 1, and at most a day")
        }
        if seconds != nil, ticks != nil {
            throw ValidationError("--seconds and --ticks are alternatives; use one")
        }
        if let scenario, Scenario.named(scenario) == nil {
            throw ValidationError("no scenario is called '\(scenario)' (see dstsim --list)")
        }
        if let only, Self.numbers(only) == nil {
            throw ValidationError("--only takes numbers, separated by commas")
        }
    }

    func makeRun(seed: UInt64) -> SimulationRun {
        var run = SimulationRun(
            seed: seed, scenario.flatMap(Scenario.named) ?? .of(seed: seed),
            milliseconds: milliseconds)
        if verbose { run.scenario.settings.logLevel = .info }
        if let numbers = only.flatMap(Self.numbers) { run.keep(numbers) }
        return run
    }

    /// The arguments from which ``makeRun(seed:)`` recreates this run.
    static func arguments(of run: SimulationRun) -> [String] {
        var arguments = [
            "--seed", "\(run.seed)", "--scenario", run.scenario.name,
            "--ticks", "\(run.milliseconds / tickMilliseconds)",
        ]
        if !run.hasAllFaults {
            let numbers = run.plan.map { "\($0.number)" }.joined(separator: ",")
            arguments += ["--only", numbers.isEmpty ? "none" : numbers]
        }
        return arguments + (run.scenario.settings.logLevel == .info ? ["--verbose"] : [])
    }

    private var milliseconds: UInt64? {
        // Saturate instead of overflowing, so that validation rejects a huge value.
        if let ticks { return min(ticks, .max / Self.tickMilliseconds) * Self.tickMilliseconds }
        return seconds.map { min($0, .max / 1_000) * 1_000 }
    }

    private static func numbers(_ text: String) -> Set<Int>? {
        if text == "none" { return [] }
        let parts = text.split(separator: ",", omittingEmptySubsequences: false).map { Int($0) }
        return parts.contains(nil) ? nil : Set(parts.compactMap { $0 })
    }
}
