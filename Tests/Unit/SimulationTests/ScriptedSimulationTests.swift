import Core
import Testing

@testable import Simulation

/// What seeds have found once, with the disasters written out: which world a seed plays changes
/// with the program, and these stay.
@Suite(.serialized) struct ScriptedSimulationTests {
    /// - Parameters:
    ///   - spared: How many of the disasters must not strike.
    ///   - script: Milliseconds since trouble began, and what happens then.
    private func run(
        _ scenario: Scenario, seconds: UInt64, spared: Int = 0,
        _ script: KeyValuePairs<UInt64, InjectedFault.Kind>
    ) throws {
        let plan = script.enumerated().map { InjectedFault(number: $0, at: $1.key, kind: $1.value) }
        let simulation = ClusterSimulation(
            seed: 1, scenario, in: ClusterSimulation.defaultDirectory)
        defer { simulation.tearDown() }
        let report = try simulation.run(plan, faultPhaseMilliseconds: seconds * 1_000)
        #expect(report.disasterCount == plan.count - spared, "\(report)")
    }

    @Test func `an object is not damaged while its only copies are on nodes marked lost`()
        throws
    {
        var scenario = try #require(Scenario.named("archive"))
        scenario.storageDownMax = 5
        scenario.clients.keys = 60
        scenario.clients.pauseMax = 200
        try run(
            scenario, seconds: 50,
            [
                // So chunks have two copies, and both are gone before a third is made.
                1_000: .kill("storage-1", down: 10_000),
                1_001: .kill("storage-3", down: 10_000),
                1_002: .kill("storage-5", down: 10_000),
                10_000: .kill("storage-2", down: 35_000),
                10_001: .kill("storage-4", down: 35_000),
            ])
    }

    @Test func `the drain check exempts copies that another node has lost undetected`() throws {
        var scenario = try #require(Scenario.named("archive"))
        scenario.faults = [(.loseSegment, 1), (.drain, 1)]
        try run(
            scenario, seconds: 65,
            [
                // The second drain is over as soon as it begins.
                1_000: .drain("storage-2", lasts: 60_000),
                50_000: .loseSegment("storage-1", down: 500, seed: 1),
                53_000: .drain("storage-2", lasts: 5_000),
            ])
    }

    @Test func `the drain check exempts a wiped machine, whether or not it is marked lost`() throws
    {
        var scenario = try #require(Scenario.named("archive"))
        scenario.faults = [(.wipe, 1), (.drain, 1)]
        try run(
            scenario, seconds: 65,
            [
                1_000: .drain("storage-2", lasts: 70_000),
                50_000: .wipe("storage-1", down: 10_000),
                53_000: .drain("storage-2", lasts: 20_000),
                // Its replacement has just taken its label.
                60_500: .drain("storage-2", lasts: 20_000),
                61_500: .drain("storage-2", lasts: 20_000),
            ])
    }

    @Test func `the drain check exempts another disk that has just failed`() throws {
        var scenario = try #require(Scenario.named("archive"))
        scenario.clients.pauseMax = 100
        let drain = InjectedFault.Kind.drain("storage-2", lasts: 60_000)
        // A world draws whether the disk fails as a whole: so three of them do, in turn.
        try run(
            scenario, seconds: 70,
            [
                1_000: .drain("storage-2", lasts: 80_000),
                40_000: .failingDisk("storage-1", down: 6_000), 42_000: drain, 44_000: drain,
                50_000: .failingDisk("storage-3", down: 6_000), 52_000: drain, 54_000: drain,
                60_000: .failingDisk("storage-4", down: 6_000), 62_000: drain, 64_000: drain,
            ])
    }

    @Test func `a machine that returns after a departure notice counts for the next drain`() throws
    {
        var scenario = try #require(Scenario.named("archive"))
        scenario.faults = [(.kill, 1), (.drain, 1)]
        try run(
            scenario, seconds: 90,
            [
                1_000: .depart("storage-5", lasts: 100_000),
                40_000: .kill("storage-5", down: 1_000),
                45_000: .depart("storage-1", lasts: 50_000),
            ])
    }

    @Test func `a node restarts however corrupt its disk is`() throws {
        var scenario = try #require(Scenario.named("rot"))
        scenario.clients.keys = 100
        try run(
            scenario, seconds: 25,
            [
                20_000: .rot("storage-1", pages: 4_000, seed: 1),
                20_001: .powerCut("storage-1", down: 500),
            ])
    }

    @Test func `if all reads must succeed, no fault takes down a second storage node`() throws {
        try run(
            try #require(Scenario.named("reading")), seconds: 15, spared: 3,
            [
                2_000: .cut(["storage-3"], isOneWay: false),
                2_001: .cut(["storage-4"], isOneWay: false),
                2_002: .cut(["storage-5"], isOneWay: false),
                2_003: .kill("storage-2", down: 5_000),
            ])
    }

    @Test func `writes may wait for a sweep fence that two fast clocks have moved ahead`() throws {
        var scenario = try #require(Scenario.named("clocks"))
        scenario.settings.sweepAgeMilliseconds = 5_000
        let jump: Int64 = 120_000
        try run(
            scenario, seconds: 20,
            [
                1_000: .clockJump("coordinator-1", milliseconds: jump),
                1_001: .clockJump("coordinator-2", milliseconds: jump),
                1_002: .clockJump("coordinator-3", milliseconds: jump),
                1_003: .clockJump("storage-1", milliseconds: jump),
            ])
    }

    /// The stalled follower still answers heartbeats, so the leader stays, and the commit that
    /// would record the new address needs the node that moved. One case spares the leader.
    @Test(arguments: [(1, 2), (2, 3), (3, 1)])
    func `a coordinator at a new address is reached while another's disk stalls`(
        moved: Int, stalled: Int
    ) throws {
        var scenario = try #require(Scenario.named("standstill"))
        scenario.settings.moveOneIn = 1
        try run(
            scenario, seconds: 45,
            [
                1_000: .kill("coordinator-\(moved)", down: 5_000),
                6_001: .stuckDisk("coordinator-\(stalled)", lasts: 35_000),
            ])
    }
}
