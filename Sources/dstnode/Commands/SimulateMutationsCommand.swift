#if DST_MUTATIONS
    import ArgumentParser
    import Core
    import Simulation

    /// `dstnode simulate mutations`: builds each known bug in, and counts the seeds until somebody
    /// notices. Only in builds that can build bugs in.
    struct SimulateMutationsCommand: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "mutations",
            abstract: "Build each known bug in and count the worlds until it is noticed.")

        @Flag(help: "Look for each bug that is known to be noticed where it was noticed before.")
        var known = false
        @Option(help: "Begin no other bug after so many real seconds.")
        var atMost: Int64?
        @Option(help: "Begin with the bug of this number, and go on with the first after the last.")
        var first = 0
        @Option(help: "Only these bugs.")
        var mutation: [String] = []
        @Option(help: "Worlds for each bug at most.")
        var worlds = 30
        @Option(help: "The first seed.")
        var seed: UInt64 = 0
        @Option(help: "Scenarios in turn, instead of those that suit the bug.")
        var scenario: [String] = []

        func validate() throws {
            guard first >= 0, worlds > 0, (1...86_400).contains(atMost ?? 1) else {
                throw ValidationError("--first is 0 or more, --worlds 1 or more, --at-most a day")
            }
            for name in mutation where Mutation(rawValue: name) == nil {
                throw ValidationError("no bug is called '\(name)'")
            }
            for name in scenario
            where Scenario.named(name) == nil && MutationHunt.core(name) == nil {
                throw ValidationError("no scenario is called '\(name)'")
            }
            if scenario.count > 1,
                let core = scenario.first(where: { MutationHunt.core($0) != nil })
            {
                throw ValidationError("'\(core)' has no turns with others")
            }
        }

        func run() throws {
            try DeterministicProcess.ensure()
            let all = wanted
            let bugs = all[(first % all.count)...] + all[..<(first % all.count)]
            let begun = ContinuousClock.now
            var missed: [String] = []
            for (number, bug) in bugs.enumerated() {
                if let atMost, .now - begun >= .seconds(atMost) {
                    Terminal.say("looked for \(number) of \(bugs.count) bugs in the time given")
                    break
                }
                if try !isNoticed(bug) { missed.append(bug.rawValue) }
            }
            guard missed.isEmpty else {
                Terminal.complain("error: not noticed: \(missed.joined(separator: ", "))")
                throw ExitCode(1)
            }
        }

        private var wanted: [Mutation] {
            guard mutation.isEmpty else { return mutation.compactMap(Mutation.init) }
            return known ? KnownMutation.all.map(\.mutation) : Mutation.allCases
        }

        /// Prints its line.
        private func isNoticed(_ bug: Mutation) throws -> Bool {
            // Worlds of one core are played in this process, and count here.
            var passes = -Mutation.passCount
            let found = try hunt(bug) { trial, builtIn in
                Terminal.progress("\(bug.rawValue): \(trial.scenario.name) \(trial.seed)")
                let outcome = try WorldProcess.play(
                    trial, isSilent: true, variables: [Mutation.variable: builtIn?.rawValue ?? ""])
                if case .well(_, let count) = outcome { passes += count }
                return outcome
            }
            passes += Mutation.passCount
            Terminal.endProgress()
            Terminal.say(
                "\(bug.rawValue): \(found?.description ?? "not noticed, passed \(passes) times")")
            return found != nil
        }

        private func hunt(
            _ bug: Mutation, play: MutationHunt.Play
        ) throws -> MutationHunt.Found? {
            if known, let place = KnownMutation.all.first(where: { $0.mutation == bug }) {
                return try place.hunt(play: play)
            }
            return try MutationHunt(bug, scenarios: scenario.isEmpty ? nil : scenario)
                .run(from: seed, worlds: worlds, play: play)
        }
    }
#endif
