import ArgumentParser
import CLI
import Simulation

/// `dstsim cluster`: simulates whole clusters, each seed in a child process, and shrinks
/// the first failure.
struct SimulateClusterCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster",
        abstract:
            "Simulate whole clusters running the real code, with power, disk and network faults.",
        discussion:
            "A seed replays exactly: --seed SEED. Exits with code 1 at the first failing seed, after "
            + "shrinking it to the fewest faults and seconds that still fail.")

    @OptionGroup var options: SimulationOptions
    @Option(help: "Number of simulation runs, one after another.")
    var seeds: UInt64 = 1
    @Option(help: "Stop after this many seconds of real time.")
    var atMost: UInt32?
    @Option(
        help: ArgumentHelp(
            "Run seeds that are multiples of n twice, and fail if the runs differ.",
            valueName: "n"))
    var replayEvery: UInt64?
    @Flag(help: "Print the scenarios.")
    var list = false
    @Flag(help: "Print the first failure without shrinking it.")
    var noShrink = false

    func validate() throws {
        guard seeds > 0, options.seed <= .max - seeds else {
            throw ValidationError("--seeds must be at least 1, and the last seed must fit 64 bits")
        }
        guard replayEvery != 0 else { throw ValidationError("--replay-every must be at least 1") }
    }

    func run() throws {
        if list {
            for scenario in Scenario.all + Scenario.onRequest {
                Terminal.print("\(scenario.name): \(scenario.purpose)")
            }
            return
        }
        let begun = ContinuousClock.now
        var (runCount, simulated): (UInt64, UInt64) = (0, 0)
        repeat {
            simulated += try runSeed(options.makeRun(seed: options.seed + runCount))
            runCount += 1
        } while runCount < seeds && .now - begun < .seconds(atMost ?? .max)
        let speed = Int(Double(simulated) / (begun.duration(to: .now) / .seconds(1)))
        // The speed goes to standard error, so that standard output is the same each time.
        Terminal.printError(
            "ran \(runCount) of \(seeds) seeds: \(simulated) simulated seconds, \(speed) a second")
    }

    /// - Returns: Simulated seconds.
    private func runSeed(_ run: SimulationRun) throws -> UInt64 {
        let failure: String
        switch try SimulationProcess.perform(run) {
        case .well(let report, _):
            guard let replayEvery, run.seed.isMultiple(of: replayEvery) else {
                return report.simulatedSeconds
            }
            guard let other = try replay(run, expecting: report) else {
                return 2 * report.simulatedSeconds
            }
            failure = "the seed does not replay: the second time, \(other)"
        case .undecided(let text): failure = text
        case .broken(let text):
            failure = text
            if !noShrink, run.hasAllFaults { try shrink(run, failure: text) }
        }
        SimulateRunCommand.printFailure(of: run, failure)
        throw ExitCode(1)
    }

    /// - Returns: How the second run differed; `nil` if it did not.
    private func replay(_ run: SimulationRun, expecting report: SimulationReport) throws -> String?
    {
        switch try SimulationProcess.perform(run, isQuiet: true) {
        case .well(report, _): nil
        case .well(let other, _): "\(other.stepCount) steps instead of \(report.stepCount)"
        case .broken(let text), .undecided(let text): text
        }
    }

    private func shrink(_ run: SimulationRun, failure: String) throws {
        Terminal.printError("seed \(run.seed) fails: shrinking it")
        var shrinker = RunShrinker(run, failure: failure) { smaller in
            Terminal.progress("\(smaller.plan.count) faults in \(smaller.milliseconds) ms")
            guard case .broken(let text) = try SimulationProcess.perform(smaller, isQuiet: true)
            else {
                return nil
            }
            return text
        }
        try shrinker.run()
        Terminal.endProgress()
        let smallest = shrinker.smallest
        Terminal.printError(
            "fails with \(smallest.plan.count) of \(run.plan.count) faults:\n"
                + "  \(shrinker.failure)")
        for fault in smallest.plan {
            Terminal.printError("  \(fault.at) ms: [\(fault.number)] \(fault)")
        }
        Terminal.printError(
            "dstsim world "
                + SimulationOptions.arguments(of: smallest).joined(separator: " "))
    }
}
