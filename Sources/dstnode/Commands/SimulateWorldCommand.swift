import ArgumentParser
import Simulation

/// `dstnode simulate world`: what `simulate cluster` starts for each of its seeds.
struct SimulateWorldCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "world",
        abstract: "Run one cluster in this very process, as a debugger or a profiler wants it.")

    @OptionGroup var options: WorldOptions
    /// Of the ``WorldProcess`` that this is.
    @Option(help: .private)
    var directory: String?

    func run() throws {
        try DeterministicProcess.ensure()
        let trial = options.trial(seed: options.seed)
        let process = directory.map(WorldProcess.init)
        try process?.begin(trial)
        do {
            let report = try trial.play(in: directory ?? ClusterWorld.defaultDirectory)
            Terminal.say("\(report)")
            try process?.tell(.well(simulatedSeconds: report.simulatedSeconds))
        } catch let violation as WorldViolation {
            Terminal.complain("\(violation)")
            try process?.tell(.broken(violation.text))
            throw ExitCode(1)
        }
    }
}
