import Simulation
import Testing

@Suite struct ComponentSimulationTests {
    @Test(arguments: 0..<8)
    func `Raft keeps its guarantees under network faults`(block: UInt64) {
        let report = ComponentReport(of: RaftSimulation.self, seeds: block * 50..<(block + 1) * 50)
        #expect(report.violations.isEmpty, "\(report)")
    }

    @Test(arguments: 0..<8)
    func `exactly one cluster forms, whichever nodes can reach each other`(block: UInt64) {
        let report = ComponentReport(
            of: FormationSimulation.self, seeds: block * 50..<(block + 1) * 50)
        #expect(report.violations.isEmpty, "\(report)")
    }

    @Test(arguments: 0..<4)
    func `calls end once, in time, and leave nothing behind`(block: UInt64) {
        let report = ComponentReport(of: WireSimulation.self, seeds: block * 5..<(block + 1) * 5)
        #expect(report.violations.isEmpty, "\(report)")
    }
}
