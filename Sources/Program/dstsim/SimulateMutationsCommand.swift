#if DST_MUTATIONS
    import ArgumentParser
    import CLI
    import Core
    import Simulation

    /// `dstsim mutations`: enables each mutation (a deliberate bug) in turn, and counts
    /// the runs until one detects it. Only in builds with `DST_MUTATIONS`.
    struct SimulateMutationsCommand: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "mutations",
            abstract: "Enable each mutation (a deliberate bug) and count the runs that detect it.")

        @Flag(help: "List the mutations and what detects each, and run nothing.")
        var list = false
        @Flag(help: "Check each mutation that a scenario is known to detect, in that scenario.")
        var known = false
        @Flag(help: "As --known, but only the mutations that any few runs detect.")
        var quick = false
        @Option(help: "Start no further mutation after this many seconds.")
        var atMost: Int64?
        @Option(help: "Start at the mutation with this index, and wrap around.")
        var first = 0
        @Option(help: "Only these mutations.")
        var mutation: [String] = []
        @Option(help: "Maximum number of runs for each mutation.")
        var worlds = 30
        @Option(help: "The first seed.")
        var seed: UInt64 = 0
        @Option(help: "Scenarios to run in turn, instead of the mutation's own.")
        var scenario: [String] = []

        func validate() throws {
            guard first >= 0, worlds > 0, (1...86_400).contains(atMost ?? 1) else {
                throw ValidationError(
                    "--first must be at least 0, --worlds at least 1, --at-most 1 to 86400")
            }
            for name in mutation where Mutation(rawValue: name) == nil {
                throw ValidationError("unknown mutation '\(name)'")
            }
            for name in scenario
            where Scenario.named(name) == nil && MutationSearch.component(name) == nil {
                throw ValidationError("unknown scenario '\(name)'")
            }
            if scenario.count > 1,
                let component = scenario.first(where: { MutationSearch.component($0) != nil })
            {
                throw ValidationError("'\(component)' cannot be combined with other scenarios")
            }
        }

        func run() throws {
            if list { return printList() }
            try DeterministicProcess.ensure()
            let all = wanted
            let bugs = all[(first % all.count)...] + all[..<(first % all.count)]
            let begun = ContinuousClock.now
            var missed: [String] = []
            for (number, bug) in bugs.enumerated() {
                if let atMost, .now - begun >= .seconds(atMost) {
                    Terminal.print(
                        "time limit reached: checked \(number) of \(bugs.count) mutations")
                    break
                }
                if try !isDetected(bug) { missed.append(bug.rawValue) }
            }
            guard missed.isEmpty else {
                Terminal.printError("error: not detected: \(missed.joined(separator: ", "))")
                throw ExitCode(1)
            }
        }

        private var wanted: [Mutation] {
            guard mutation.isEmpty else { return mutation.compactMap(Mutation.init) }
            guard known || quick else { return Mutation.allCases }
            return KnownMutation.all.filter { $0.isQuick || !quick }.map(\.mutation)
        }

        private func printList() {
            for bug in wanted {
                let detectors = KnownMutation.detectors(of: bug).joined(separator: ", ")
                Terminal.print("\(bug.rawValue): \(detectors.isEmpty ? "not detected" : detectors)")
            }
        }

        /// Searches for a run that detects the mutation, and prints the result.
        private func isDetected(_ bug: Mutation) throws -> Bool {
            // Single-component runs happen in this process, and add to its counter.
            var passes = -Mutation.passCount
            let found = try search(bug) { run, enabled in
                Terminal.progress("\(bug.rawValue): \(run.scenario.name) \(run.seed)")
                let outcome = try SimulationProcess.perform(
                    run, isQuiet: true, variables: [Mutation.variable: enabled?.rawValue ?? ""])
                if case .well(_, let count) = outcome { passes += count }
                return outcome
            }
            passes += Mutation.passCount
            Terminal.endProgress()
            Terminal.print(
                "\(bug.rawValue): \(found?.description ?? "not detected, reached \(passes) times")")
            return found != nil
        }

        private func search(
            _ bug: Mutation, runner: MutationSearch.Runner
        ) throws -> MutationSearch.Detection? {
            if known || quick, let entry = KnownMutation.all.first(where: { $0.mutation == bug }) {
                return try entry.search(runner: runner)
            }
            return try MutationSearch(bug, scenarios: scenario.isEmpty ? nil : scenario)
                .run(from: seed, runsMax: worlds, runner: runner)
        }
    }
#endif
