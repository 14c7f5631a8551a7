import Testing

@testable import Simulation

@Suite struct RunShrinkerTests {
    private let whole = SimulationRun(seed: 7, .of(seed: 0), milliseconds: 120_000)

    private func shrink(failing fails: @escaping (SimulationRun) -> Bool) throws -> RunShrinker {
        var shrinking = RunShrinker(whole, failure: "first") { fails($0) ? "again" : nil }
        try shrinking.run()
        return shrinking
    }

    @Test func `shrinking keeps two faults that fail together, and cuts the time after them`()
        throws
    {
        let shrunk = try shrink { Set($0.plan.map(\.number)).isSuperset(of: [2, 9]) }
        #expect(shrunk.smallest.plan.map(\.number) == [2, 9])
        #expect((1...1_000).contains(shrunk.smallest.milliseconds - whole.plan[9].at))
        #expect(shrunk.failure == "again")
    }

    @Test func `shrinking keeps enough time for a failure that needs no fault`() throws {
        let smallest = try shrink { $0.milliseconds >= 20_000 }.smallest
        #expect(smallest.plan.isEmpty)
        #expect((20_000..<40_000).contains(smallest.milliseconds))
    }

    @Test func `a run that cannot be shrunk is kept, after a bounded number of attempts`() throws {
        var tries = 0
        let shrunk = try shrink { _ in
            tries += 1
            return false
        }
        #expect(shrunk.smallest.hasAllFaults && shrunk.failure == "first")
        #expect(tries <= RunShrinker.attemptsMax + 1)
    }
}
