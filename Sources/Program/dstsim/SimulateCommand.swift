import ArgumentParser
import CLI
import Core
import Simulation
import Telemetry

/// `dstsim`: deterministic simulations with injected faults, of whole clusters or of one
/// component.
struct SimulateCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dstsim",
        abstract: "Run deterministic simulation tests with fault injection.",
        version: BuildInfo.version,
        subcommands: subcommands,
        defaultSubcommand: SimulateClusterCommand.self)

    private static var subcommands: [any ParsableCommand.Type] {
        let always: [any ParsableCommand.Type] = [
            SimulateClusterCommand.self, SimulateRunCommand.self, Raft.self, Formation.self,
            Wire.self,
        ]
        #if DST_MUTATIONS
            return always + [SimulateMutationsCommand.self]
        #else
            return always
        #endif
    }

    struct Raft: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "raft",
            abstract:
                "Simulate Raft groups with lost messages, network partitions, crashes and torn writes.",
            discussion: ComponentOptions.discussion)

        @OptionGroup var options: ComponentOptions

        func run() async throws { try await options.run(RaftSimulation.self) }
    }

    struct Formation: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "formation",
            abstract: "Simulate cluster formation on an unreliable network.",
            discussion: ComponentOptions.discussion)

        @OptionGroup var options: ComponentOptions

        func run() async throws { try await options.run(FormationSimulation.self) }
    }

    struct Wire: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "wire",
            abstract: "Simulate RPCs between nodes while connections break and processes crash.",
            discussion: ComponentOptions.discussion)

        @OptionGroup var options: ComponentOptions

        func run() async throws {
            try DeterministicProcess.ensure()
            try await options.run(WireSimulation.self)
        }
    }
}

/// The options and the runner that the single-component simulations share.
struct ComponentOptions: ParsableArguments {
    static let discussion = "A seed replays exactly: --first SEED --seeds 1."

    /// The seeds that one task runs. Small, so that progress is reported often.
    private static let batch: UInt64 = 50

    @Option(help: "Number of simulation runs.")
    var seeds: UInt64 = 1000
    @Option(help: "The first seed.")
    var first: UInt64 = 0
    @Option(help: "Threads.")
    var threads = 2

    func validate() throws {
        guard seeds > 0, threads > 0, first <= .max - seeds else {
            throw ValidationError("--seeds and --threads must be at least 1")
        }
    }

    func run<Component: ComponentSimulation>(_ simulation: Component.Type) async throws {
        let end = first + seeds
        var report = ComponentReport<Component.Counts>()
        try await withThrowingTaskGroup(of: ComponentReport<Component.Counts>.self) { group in
            var next = first
            func start() {
                let range = next..<min(end, next + Self.batch)
                next = range.upperBound
                group.addTask { Self.run(simulation, range) }
            }
            for _ in 0..<threads where next < end { start() }
            while let part = try await group.next() {
                report += part
                Terminal.progress("\(report.seeds) of \(seeds) seeds")
                if report.violations.isEmpty, next < end { start() }
            }
        }
        Terminal.endProgress()
        Terminal.print("\(report)")
        if let violation = report.violations.first {
            Terminal.printError("error: commit \(BuildInfo.commit), \(violation)")
            throw ExitCode(1)
        }
    }

    /// Runs the seeds up to the first that fails.
    private static func run<Component: ComponentSimulation>(
        _ simulation: Component.Type, _ seeds: Range<UInt64>
    ) -> ComponentReport<Component.Counts> {
        var report = ComponentReport<Component.Counts>()
        for seed in seeds where report.violations.isEmpty {
            let crashLine = "error: commit \(BuildInfo.commit), seed \(seed): the process crashed"
            report += CrashMessage.write(crashLine) {
                ComponentReport(of: simulation, seeds: seed..<seed + 1)
            }
        }
        return report
    }
}
