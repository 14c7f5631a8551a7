import ArgumentParser
import Core
import Simulation
import Telemetry

/// `dstnode simulate world`: one cluster simulation in this process. `simulate cluster` starts it
/// for each seed.
struct SimulateWorldCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "world",
        abstract: "Simulate one cluster in this process, for a debugger or a profiler.")

    @OptionGroup var options: WorldOptions
    /// The directory of the ``WorldProcess``, if a parent process has started this one.
    @Option(help: .private)
    var directory: String?

    func run() throws {
        try DeterministicProcess.ensure()
        let trial = options.trial(seed: options.seed)
        let process = directory.map(WorldProcess.init)
        try process?.begin(trial)
        do {
            let report = try trial.play(in: directory ?? ClusterWorld.defaultDirectory)
            Terminal.print("\(report)")
            try process?.tell(.well(report, passCount: passCount))
        } catch let violation as WorldViolation {
            Terminal.printError("\(violation)")
            try process?.tell(.broken(violation.text))
            if process == nil { Self.complain(of: trial, violation.text) }
            throw ExitCode(1)
        }
    }

    /// Prints the last line of a failure, with everything needed to reproduce it.
    static func complain(of trial: WorldTrial, _ failure: String) {
        Terminal.printError(
            "error: commit \(BuildInfo.commit), seed \(trial.seed), "
                + "scenario \(trial.scenario.name): \(failure)")
    }

    private var passCount: Int {
        #if DST_MUTATIONS
            Mutation.passCount
        #else
            0
        #endif
    }
}
