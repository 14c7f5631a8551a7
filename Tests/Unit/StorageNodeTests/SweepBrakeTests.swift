import ClusterView
import Core
import Messages
import Testing

@testable import StorageNode

@Suite struct SweepBrakeTests {
    private func cluster(_ body: (inout ProtoChanges) -> Void = { _ in }) -> ClusterState {
        var state = ClusterState()
        let isTaken = state.apply(ProtoChanges.with(body))
        #expect(isTaken)
        return state
    }

    @Test(arguments: [
        (0, 0, false), (99, 99, false), (100, 200, true), (100, 201, false), (999, 2_000, false),
        (1_000, 100_000, true),
        (1_000, 100_001, false), (99_999, 10_000_000, false), (100_000, 10_000_000, true),
    ])
    func `the brake engages only if both the count and the share are high`(
        unexplained: Int, stored: Int, isEngaged: Bool
    ) {
        var brake = SweepBrake(storedCount: stored, cluster: cluster())
        brake.unexplainedCount = unexplained
        #expect(brake.isEngaged == isEngaged)
        #expect((brake.problem(in: cluster()) != nil) == isEngaged)
    }

    @Test func `chunks written before the last release of a hold do not count`() throws {
        let brake = SweepBrake(storedCount: 0, cluster: cluster { $0.hold.releasedMs = 5_500 })
        var random = SeededRandom(seed: 1)
        let partition = try #require(PartitionID(rawValue: 0))
        let counted = [4_000, 5_499, 6_000].map { (time: Int64) in
            brake.counts(
                ChunkID(
                    partition: partition, createdAt: WallTime(milliseconds: time), using: &random))
        }
        #expect(counted == [false, false, true])
    }

    @Test func `the problem outlasts a hold, but not a release or a restore`() {
        var brake = SweepBrake(storedCount: 3_000, cluster: cluster())
        brake.unexplainedCount = 2_000
        #expect(
            brake.problem(in: cluster { $0.hold.isSet = true })?.contains("2000 of 3000") == true)
        #expect(brake.problem(in: cluster { $0.hold.releasedMs = 1 }) == nil)
        #expect(brake.problem(in: cluster { $0.timeline = 1 }) == nil)
    }
}
