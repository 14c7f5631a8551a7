import Core
import Foundation
import Testing

@testable import Simulation

/// Whole clusters. Many more seeds: `dstsim cluster`.
@Suite(.serialized) struct ClusterSimulationTests {
    private func run(_ scenario: String, _ seed: UInt64) throws -> SimulationRun {
        SimulationRun(seed: seed, try #require(Scenario.named(scenario)), milliseconds: 10_000)
    }

    @Test(arguments: ["mixed", "power", "ambush"])
    func `clients see no violation while a cluster runs under injected faults`(
        scenario: String
    ) throws {
        let report = try run(scenario, 3).perform()
        #expect(report.operationCount > 50, "\(report)")
        #expect(report.disasterCount > 1, "\(report)")
    }

    @Test func `lifecycle expires versions under faults, and only those that are due`() throws {
        let report = try run("versions", 3).perform()
        #expect(report.operations.contains("lifecycle actions: "), "\(report)")
        #expect(!report.operations.contains("lifecycle actions: 0"), "\(report)")
        #expect(report.disasterCount > 1, "\(report)")
    }

    @Test func `rewinds under faults bring back the objects of their instants`() throws {
        let report: SimulationReport = try run("undo", 3).perform()
        #expect(report.operations.contains("rewinds: "), "\(report)")
        #expect(report.disasterCount > 1, "\(report)")
    }

    @Test(arguments: ["mixed", "ambush-moves"])
    func `the same seed reproduces a run to the last step`(scenario: String) throws {
        let first = try run(scenario, 5).perform()
        let second = try run(scenario, 5).perform()
        #expect("\(first)" == "\(second)")
    }

    @Test func `omitting injected faults does not change the remaining ones`() throws {
        var run = SimulationRun(
            seed: 7, try #require(Scenario.named("mixed")), milliseconds: 600_000)
        let all = run.plan
        try #require(all.count > 2)
        run.keep([0, 2])
        #expect(run.plan.map(\.number) == [0, 2])
        #expect(run.plan.map { "\($0)" } == [all[0], all[2]].map { "\($0)" })
    }

    @Test func `each seed of a swarm has its own cluster and faults`() throws {
        func shape(_ seed: UInt64) throws -> String {
            let scenario = try run("swarm", seed).scenario
            return "\(scenario.settings) \(scenario.faults)"
        }
        #expect(try Set((0..<20).map(shape)).count == 20)
        #expect(try shape(3) == shape(3))
    }

    @Test func `each scenario has a unique name, and one with faults plans some`() {
        #expect(Set(Scenario.all.map(\.name)).count == Scenario.all.count)
        for scenario in Scenario.all where !scenario.faults.isEmpty {
            #expect(!scenario.plan(seed: 1, milliseconds: 600_000).isEmpty, "\(scenario.name)")
        }
    }
}
