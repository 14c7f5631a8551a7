import Core

#if DST_MUTATIONS
    import Synchronization

    /// Enables a mutation (a deliberate bug) and runs seeds until one fails. That seed must pass
    /// without the mutation; otherwise it has detected some other bug.
    package struct MutationSearch {
        package struct Detection: CustomStringConvertible {
            /// The number of runs, including this one.
            package var runCount: Int
            package var scenario: String
            package var seed: UInt64
            package var text: String

            package var description: String {
                "detected in \(runCount) runs, scenario \(scenario), seed \(seed): "
                    + "\(text.split(separator: "\n").first?.prefix(160) ?? "")"
            }
        }

        /// A run that neither detects nor misses the mutation. Replay it alone to see what is
        /// wrong.
        package struct Inconclusive: Error, CustomStringConvertible {
            package let description: String

            init(_ run: SimulationRun, with mutation: Mutation?, _ text: String) {
                description =
                    "seed \(run.seed), scenario \(run.scenario.name), "
                    + "with \(mutation?.rawValue ?? "no mutation"): \(text)"
            }
        }

        /// Runs a cluster simulation with this mutation, or with none.
        package typealias Runner = (SimulationRun, Mutation?) throws -> RunOutcome

        /// The single-component simulation of this name; `nil` for a cluster scenario. Such runs
        /// are so short that ``componentRunFactor`` of them count as one cluster run.
        package static func component(_ name: String) -> (any ComponentSimulation.Type)? {
            switch name {
            case "raft": RaftSimulation.self
            case "formation": FormationSimulation.self
            case "wire": WireSimulation.self
            default: nil
            }
        }
        private static let componentRunFactor = 100

        private let mutation: Mutation
        private let scenarios: [Scenario]
        /// The only scenario, if it is a ``component(_:)``.
        private let component: String?

        /// - Parameter scenarios: Names; `nil` for those of ``Mutation/scenarios``.
        package init(_ mutation: Mutation, scenarios: [String]? = nil) {
            self.mutation = mutation
            let names = scenarios ?? mutation.scenarios
            component = names.count == 1 ? names.first { Self.component($0) != nil } : nil
            self.scenarios = names.compactMap { Scenario.named($0) }
        }

        /// - Parameter worlds: The maximum number of runs, which take the scenarios in turn.
        /// - Returns: `nil` if no run detected the mutation.
        /// - Throws: What `runner` throws; ``Inconclusive``, or a component's violation, for a run
        ///   that also fails without the mutation or has no verdict.
        package func run(from first: UInt64, runsMax: Int, runner: Runner) throws -> Detection? {
            if let component, let simulation = Self.component(component) {
                return try search(
                    in: simulation, named: component, from: first,
                    runsMax: runsMax * Self.componentRunFactor)
            }
            for number in 0..<runsMax {
                let scenario = scenarios[number % scenarios.count]
                let seed = first + UInt64(number / scenarios.count)
                let run = SimulationRun(seed: seed, scenario)
                switch try runner(run, mutation) {
                case .well: continue
                case .undecided(let text): throw Inconclusive(run, with: mutation, text)
                case .broken(let text):
                    try Self.expectPassWithoutMutation(run, runner: runner)
                    return Detection(
                        runCount: number + 1, scenario: scenario.name, seed: seed, text: text)
                }
            }
            return nil
        }

        private func search(
            in simulation: any ComponentSimulation.Type, named name: String, from first: UInt64,
            runsMax: Int
        ) throws -> Detection? {
            for seed in first..<first + UInt64(runsMax) {
                Mutation.activate(mutation)
                let violation = simulation.violation(seed: seed)
                Mutation.activate(nil)
                guard let violation else { continue }
                if let baselineViolation = simulation.violation(seed: seed) {
                    throw baselineViolation
                }
                return Detection(
                    runCount: Int(seed - first) + 1, scenario: name, seed: seed,
                    text: violation.text)
            }
            return nil
        }

        /// Runs that have passed without a mutation in this process. Many mutations share one.
        private static let passingRuns = Mutex<Set<String>>([])

        private static func expectPassWithoutMutation(_ run: SimulationRun, runner: Runner) throws {
            let name = "\(run.scenario.name) \(run.seed)"
            if passingRuns.withLock({ $0.contains(name) }) { return }
            switch try runner(run, nil) {
            case .well: passingRuns.withLock { _ = $0.insert(name) }
            case .broken(let text), .undecided(let text): throw Inconclusive(run, with: nil, text)
            }
        }
    }
#endif
