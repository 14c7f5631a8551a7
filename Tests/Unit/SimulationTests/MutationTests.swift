import Core
import Simulation
import Testing

#if DST_MUTATIONS
    /// Bugs that are built in must be noticed: the net is as good as what it catches. Here are
    /// those that a few runs of one core detect, and two that need a cluster; `dstnode simulate
    /// mutations --known`, which `scripts/test mutations` runs, looks for all.
    @Suite(.serialized) struct MutationTests {
        static let quick =
            KnownMutation.all.filter { $0.isQuick && $0.isOfCore }.map(\.mutation)
            + [.skipIfNoneMatch, .usageKeepsRemoved]

        @Test(arguments: Self.quick)
        func `a bug that is built in is noticed`(mutation: Mutation) throws {
            let known = try #require(KnownMutation.all.first { $0.mutation == mutation })
            #expect(try known.hunt(play: playHere) != nil, "\(mutation)")
        }

        private func playHere(_ trial: WorldTrial, _ mutation: Mutation?) throws -> WorldOutcome {
            Mutation.activate(mutation)
            defer { Mutation.activate(nil) }
            do {
                return .well(try trial.play())
            } catch let violation as WorldViolation {
                return .broken(violation.text)
            }
        }

        @Test(arguments: [WorldOutcome.broken("with and without the bug"), .undecided("killed")])
        func `a world that is never well has noticed nothing`(outcome: WorldOutcome) {
            let hunt = MutationHunt(.skipIfMatch, scenarios: ["calm"])
            #expect(throws: MutationHunt.Inconclusive.self) {
                try hunt.run(from: 1 << 40, worlds: 1) { _, _ in outcome }
            }
        }

        @Test func `no bug is built in where none was asked for`() {
            #expect(Mutation.allCases.allSatisfy { !Mutation.isOn($0) })
        }

        @Test func `of each bug it is known who notices it`() {
            let undetected = Mutation.allCases.filter { KnownMutation.detectors(of: $0).isEmpty }
            // It is harmless by now: a node goes only once the cluster knows that it drains.
            #expect(undetected == [.leavesUnasked])
            #expect(Set(KnownMutation.all.map(\.mutation)).count == KnownMutation.all.count)
            #expect(
                KnownMutation.all.allSatisfy {
                    $0.isOfCore || Scenario.named($0.scenario) != nil
                })
        }
    }
#endif
