import Core
import Placement
import Testing

struct RedundancyTests {
    /// With no copy, and with one to three.
    private let chunks = (0...3).map { Redundancy(of: ChunkID(high: 0, low: 1), available: $0) }

    @Test func `a chunk can lose all copies but one`() {
        #expect(chunks.map(\.lossesTolerated) == [-1, 0, 1, 2])
        #expect(chunks.map(\.isReadable) == [false, true, true, true])
        #expect(chunks == (0...3).map { Redundancy(available: $0) })
    }

    @Test func `an estimate below zero copies counts as none`() {
        #expect(Redundancy(available: -3).lossesTolerated == -1)
    }

    @Test func `a last copy is readable and tolerates no loss`() {
        #expect(chunks.map { $0.isShort(of: 3) } == [true, true, true, false])
        #expect(chunks.map { $0.isExhausted(of: 3) } == [true, true, false, false])
        #expect(chunks.map { $0.isLastCopy(of: 3) } == [false, true, false, false])
    }

    @Test func `nothing is urgent with a replication factor of one`() {
        #expect(!chunks.contains { $0.isExhausted(of: 1) || $0.isLastCopy(of: 1) })
    }

    @Test func `a write needs a majority of the copies`() {
        #expect((1...8).map { Redundancy.writeQuorum(of: $0) } == [1, 2, 2, 3, 3, 4, 4, 5])
    }
}
