import ArgumentParser
import CLI
import Core
import Simulation
import Telemetry

/// `dstsim world`: one cluster simulation in this process. `dstsim cluster` starts it
/// for each seed.
struct SimulateRunCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "world",
        abstract: "Simulate one cluster in this process, for a debugger or a profiler.")

    @OptionGroup var options: SimulationOptions
    /// The directory of the ``SimulationProcess``, if a parent process has started this one.
    @Option(help: .private)
    var directory: String?

    func run() throws {
        try DeterministicProcess.ensure()
        let run = options.makeRun(seed: options.seed)
        let process = directory.map(SimulationProcess.init)
        try process?.limitLifetime(run)
        do {
            let report = try run.perform(in: directory ?? ClusterSimulation.defaultDirectory)
            Terminal.print("\(report)")
            try process?.writeOutcome(.well(report, passCount: passCount))
        } catch let violation as InvariantViolation {
            Terminal.printError("\(violation)")
            try process?.writeOutcome(.broken(violation.text))
            if process == nil { Self.printFailure(of: run, violation.text) }
            throw ExitCode(1)
        }
    }

    /// Prints the last line of a failure, with everything needed to reproduce it.
    static func printFailure(of run: SimulationRun, _ failure: String) {
        Terminal.printError(
            "error: commit \(BuildInfo.commit), seed \(run.seed), "
                + "scenario \(run.scenario.name): \(failure)")
    }

    private var passCount: Int {
        #if DST_MUTATIONS
            Mutation.passCount
        #else
            0
        #endif
    }
}
