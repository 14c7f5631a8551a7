import Testing

@testable import Simulation

/// The run fails unless each batch becomes ready and only the new coordinators vote in the end.
@Suite(.serialized) struct SurgeRefreshTests {
    @Test(arguments: [
        SurgeRefresh(batchSize: 1, shutdown: .graceful, pauseMilliseconds: 2_000),
        SurgeRefresh(batchSize: 1, shutdown: .powerOff, pauseMilliseconds: 0),
        SurgeRefresh(batchSize: 2, shutdown: .kill, pauseMilliseconds: 0),
        SurgeRefresh(batchSize: 3, shutdown: .kill, pauseMilliseconds: 0),
    ])
    func `an instance refresh ends with three running voters`(surge: SurgeRefresh) throws {
        var scenario = try #require(Scenario.named("surge"))
        scenario.clients.hasSole = false
        scenario.settings.storageCount = 3
        scenario.settings.gatewayCount = 1
        scenario.settings.rangeCount = 2
        let simulation = ClusterSimulation(seed: 1, scenario)
        defer { simulation.tearDown() }
        let plan = [InjectedFault(number: 0, at: 1_000, kind: .surge(surge))]
        let report = try simulation.run(plan, faultPhaseMilliseconds: 70_000)
        #expect(report.disasterCount == 1, "\(report)")
        let running = simulation.nodes.filter { $0.role == .coordinator && $0.isUp }.map(\.name)
        #expect(running == ["coordinator-4", "coordinator-5", "coordinator-6"])
    }
}
