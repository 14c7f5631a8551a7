import ArgumentParser
import Simulation

/// A simulated cluster's life, as a command line says it.
struct WorldOptions: ParsableArguments {
    private static let tickMilliseconds: UInt64 = 100

    @Option(help: "The seed, or the first of them.")
    var seed: UInt64 = 0
    @Option(help: "What goes wrong; each seed has its own otherwise. See simulate --list.")
    var scenario: String?
    @Option(help: "Simulated seconds of trouble, instead of the scenario's own.")
    var seconds: UInt64?
    @Option(help: "The same in ticks of 100 ms, as Raft counts.")
    var ticks: UInt64?
    @Option(help: "Of the disasters only these: numbers, separated by commas; 'none' for none.")
    var only: String?
    @Flag(help: "Print what the nodes log.")
    var verbose = false

    func validate() throws {
        guard (1...86_400_000).contains(milliseconds ?? 1) else {
            throw ValidationError("--seconds or --ticks is 1 or more, and at most a day")
        }
        if seconds != nil, ticks != nil {
            throw ValidationError("--seconds and --ticks say the same: give one")
        }
        if let scenario, Scenario.named(scenario) == nil {
            throw ValidationError("no scenario is called '\(scenario)' (see simulate --list)")
        }
        if let only, Self.numbers(only) == nil {
            throw ValidationError("--only takes numbers, separated by commas")
        }
    }

    func trial(seed: UInt64) -> WorldTrial {
        var trial = WorldTrial(
            seed: seed, scenario.flatMap(Scenario.named) ?? .of(seed: seed),
            milliseconds: milliseconds)
        if verbose { trial.scenario.settings.logLevel = .info }
        if let numbers = only.flatMap(Self.numbers) { trial.keep(numbers) }
        return trial
    }

    /// The words of which ``trial(seed:)`` makes this trial again.
    static func arguments(of trial: WorldTrial) -> [String] {
        var words = [
            "--seed", "\(trial.seed)", "--scenario", trial.scenario.name,
            "--ticks", "\(trial.milliseconds / tickMilliseconds)",
        ]
        if !trial.isWhole {
            let numbers = trial.plan.map { "\($0.number)" }.joined(separator: ",")
            words += ["--only", numbers.isEmpty ? "none" : numbers]
        }
        return words + (trial.scenario.settings.logLevel == .info ? ["--verbose"] : [])
    }

    private var milliseconds: UInt64? {
        // What is too much stays too much.
        if let ticks { return min(ticks, .max / Self.tickMilliseconds) * Self.tickMilliseconds }
        return seconds.map { min($0, .max / 1_000) * 1_000 }
    }

    private static func numbers(_ text: String) -> Set<Int>? {
        if text == "none" { return [] }
        let parts = text.split(separator: ",", omittingEmptySubsequences: false).map { Int($0) }
        return parts.contains(nil) ? nil : Set(parts.compactMap { $0 })
    }
}
