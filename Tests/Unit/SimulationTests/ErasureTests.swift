import Core
import Testing

@testable import Simulation

@Suite(.serialized) struct ErasureTests {
    private let nodes = (1...4).map { NodeID(high: 0, low: $0) }
    private let chunk = ChunkID(high: 1 << 48, low: 1)

    /// A run fails by itself unless its script has had the required effects on fragments.
    @Test(arguments: ["moves", "loss", "sweep", "convert", "restore"])
    func `fragments survive the erasure-coding fault scenarios`(scenario: String) throws {
        let scenario = try #require(Scenario.named("erasure-\(scenario)"))
        let report = try SimulationRun(seed: 1, scenario, milliseconds: 15_000).perform()
        #expect(report.operations.contains("fragments written: "), "\(report)")
    }

    @Test func `the archive is erasure-coded although many calls are refused`() throws {
        let scenario = try #require(Scenario.named("erasure-sweep"))
        let report = try SimulationRun(seed: 8_800_123, scenario, milliseconds: 1_000).perform()
        #expect(report.operations.contains("fragments written: "), "\(report)")
    }

    /// Of 2+1, whose parity is slot 0 / 2 + slot 1 / 3.
    private func stored(_ fragments: [(slot: Int, byte: UInt8)]) throws -> StoredFragments {
        var stored = StoredFragments(profile: try #require(ErasureProfile("2+1")))
        for (node, (slot, byte)) in zip(nodes, fragments) {
            stored.byNode[node] = .init(
                info: FragmentInfo(slot: slot, chunkBytes: 2), owner: [], bytes: [byte])
        }
        return stored
    }

    @Test func `the inspection recomputes parity and counts distinct slots`() throws {
        #expect(try stored([(0, 8), (1, 3), (2, 5)]).contradiction == nil)
        #expect(try stored([(0, 3), (1, 8), (2, 5)]).contradiction?.contains("parity") == true)
        #expect(try stored([(0, 8), (0, 9)]).contradiction?.contains("differ") == true)
        #expect(try !stored([(0, 8), (0, 8)]).isReadable)
        #expect(try stored([(0, 8), (2, 5)]).isReadable)
    }

    @Test func `a slot may be removed only if another node has it`() {
        var history = FragmentHistory()
        func sample(_ holdings: FragmentHistory.Holding...) -> Int? {
            history.sample(chunk, Dictionary(uniqueKeysWithValues: zip(nodes, holdings)))
        }
        #expect(sample(.slot(0), .slot(1), .absent, .absent) == nil)
        #expect(sample(.absent, .slot(1), .slot(2), .slot(0)) == nil)
        #expect(sample(.absent, .slot(2), .slot(2), .slot(0)) == 1)
        #expect(history.counts == [.copied: 1, .rebuilt: 1, .dropped: 1, .exchanged: 1])
    }
}
