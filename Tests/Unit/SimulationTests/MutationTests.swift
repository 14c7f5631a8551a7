import Core
import Simulation
import Testing

#if DST_MUTATIONS
    /// Checks the mutations that a few runs of one component detect, and two that need a cluster.
    /// `dstsim mutations --known`, which `scripts/test mutations` runs, checks all.
    @Suite(.serialized) struct MutationTests {
        static let quick =
            KnownMutation.all.filter { $0.isQuick && $0.isOfComponent }.map(\.mutation)
            + [.skipIfNoneMatch, .listSkipsAtBorder]

        @Test(arguments: Self.quick)
        func `a mutation is detected`(mutation: Mutation) throws {
            let known = try #require(KnownMutation.all.first { $0.mutation == mutation })
            #expect(try known.search(runner: runHere) != nil, "\(mutation)")
        }

        private func runHere(_ run: SimulationRun, _ mutation: Mutation?) throws -> RunOutcome {
            Mutation.activate(mutation)
            defer { Mutation.activate(nil) }
            do {
                return .well(try run.perform())
            } catch let violation as InvariantViolation {
                return .broken(violation.text)
            }
        }

        @Test(arguments: [RunOutcome.broken("with and without the bug"), .undecided("killed")])
        func `a run that also fails without the mutation is no detection`(outcome: RunOutcome) {
            let hunt = MutationSearch(.skipIfMatch, scenarios: ["calm"])
            #expect(throws: MutationSearch.Inconclusive.self) {
                try hunt.run(from: 1 << 40, runsMax: 1) { _, _ in outcome }
            }
        }

        @Test func `no mutation is on by default`() {
            #expect(Mutation.allCases.allSatisfy { !Mutation.isOnForTest($0) })
        }

        @Test func `each mutation has a known detector`() {
            let undetected = Mutation.allCases.filter { KnownMutation.detectors(of: $0).isEmpty }
            #expect(undetected == [])
            #expect(Set(KnownMutation.all.map(\.mutation)).count == KnownMutation.all.count)
            #expect(
                KnownMutation.all.allSatisfy {
                    $0.isOfComponent || Scenario.named($0.scenario) != nil
                })
        }
    }
#endif
