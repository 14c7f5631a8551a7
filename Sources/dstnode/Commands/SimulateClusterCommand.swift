import ArgumentParser
import Simulation

/// `dstnode simulate cluster`: worlds of the real code, one seed each.
struct SimulateClusterCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster",
        abstract: "Run whole clusters of the real code: lost power, lost disks, cut links.",
        discussion:
            "A seed replays exactly: --seed SEED. Ends with 1 at the first seed that fails, after "
            + "looking for the fewest disasters and seconds that it still fails with.")

    @OptionGroup var options: WorldOptions
    @Option(help: "How many worlds, one after another.")
    var seeds: UInt64 = 1
    @Option(help: "Stop after so many real seconds.")
    var atMost: UInt32?
    @Option(
        help: ArgumentHelp(
            "Play seeds that are multiples of n twice, and fail where they go two ways.",
            valueName: "n"))
    var replayEvery: UInt64?
    @Flag(help: "Print the scenarios.")
    var list = false
    @Flag(help: "Print the first failure without looking for fewer disasters.")
    var noShrink = false

    func validate() throws {
        guard seeds > 0, options.seed <= .max - seeds else {
            throw ValidationError("--seeds is 1 or more, and no more than there are behind --seed")
        }
        guard replayEvery != 0 else { throw ValidationError("--replay-every is 1 or more") }
    }

    func run() throws {
        if list {
            for scenario in Scenario.all { Terminal.say("\(scenario.name): \(scenario.purpose)") }
            return
        }
        let begun = ContinuousClock.now
        var (played, simulated): (UInt64, UInt64) = (0, 0)
        repeat {
            simulated += try live(options.trial(seed: options.seed + played))
            played += 1
        } while played < seeds && .now - begun < .seconds(atMost ?? .max)
        let speed = Int(Double(simulated) / (begun.duration(to: .now) / .seconds(1)))
        // Not among the results: they are the same each time.
        Terminal.complain(
            "played \(played) of \(seeds) seeds: \(simulated) simulated seconds, \(speed) a second")
    }

    /// - Returns: Simulated seconds.
    private func live(_ trial: WorldTrial) throws -> UInt64 {
        let failure: String
        switch try WorldProcess.play(trial) {
        case .well(let report, _):
            guard let replayEvery, trial.seed.isMultiple(of: replayEvery) else {
                return report.simulatedSeconds
            }
            guard let other = try replay(trial, expecting: report) else {
                return 2 * report.simulatedSeconds
            }
            failure = "the seed does not replay: the second time, \(other)"
        case .undecided(let text): failure = text
        case .broken(let text):
            failure = text
            if !noShrink, trial.isWhole { try shrink(trial, failure: text) }
        }
        SimulateWorldCommand.complain(of: trial, failure)
        throw ExitCode(1)
    }

    /// - Returns: What came of it instead; `nil`: the same.
    private func replay(_ trial: WorldTrial, expecting report: WorldReport) throws -> String? {
        switch try WorldProcess.play(trial, isSilent: true) {
        case .well(report, _): nil
        case .well(let other, _): "\(other.stepCount) steps instead of \(report.stepCount)"
        case .broken(let text), .undecided(let text): text
        }
    }

    private func shrink(_ trial: WorldTrial, failure: String) throws {
        Terminal.complain("seed \(trial.seed) fails: looking for a smaller world that does")
        var shrinking = TrialShrinking(trial, failure: failure) { smaller in
            Terminal.progress("\(smaller.plan.count) disasters in \(smaller.milliseconds) ms")
            guard case .broken(let text) = try WorldProcess.play(smaller, isSilent: true) else {
                return nil
            }
            return text
        }
        try shrinking.run()
        Terminal.endProgress()
        let smallest = shrinking.smallest
        Terminal.complain(
            "fails with \(smallest.plan.count) of \(trial.plan.count) disasters:\n"
                + "  \(shrinking.failure)")
        for disaster in smallest.plan {
            Terminal.complain("  \(disaster.at) ms: [\(disaster.number)] \(disaster)")
        }
        Terminal.complain(
            "dstnode simulate world " + WorldOptions.arguments(of: smallest).joined(separator: " "))
    }
}
