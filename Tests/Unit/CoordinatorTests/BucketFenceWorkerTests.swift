import ClusterView
import Core
import Logging
import Messages
import Testing
import Wire

@testable import Coordinator

@Suite struct BucketFenceWorkerTests {
    /// A confirmed fence is never checked again, so its bucket would stay listed but refuse writes.
    @Test func `a bucket fence is not confirmed while its bucket may still exist`() async throws {
        let fences = ProtoRangeResponse.with { $0.fences.buckets = [7] }
        let consensus = FakeConsensus(.init(response: try fences.serializedBytes()))
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let worker = BucketFenceWorker(
            consensus: consensus,
            client: LeaderClient(
                pool: try .withoutAddresses(logger), clocks: SystemClocks(), coordinators: { [] }),
            clocks: SystemClocks(), logger: logger)
        // Cancelling makes the round fail at once, instead of seeking a leader until its deadline.
        let round = Task { try await worker.round(testRange) }
        round.cancel()
        await #expect(throws: (any Error).self) { try await round.value }
        #expect(consensus.content.withLock { $0.proposalCount } == 0)
    }
}
