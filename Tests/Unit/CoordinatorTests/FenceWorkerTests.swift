import ClusterView
import Core
import Logging
import Messages
import Testing
import Wire

@testable import Coordinator

@Suite struct FenceWorkerTests {
    /// Nobody looks at a confirmed fence again: its bucket would be listed, and take nothing.
    @Test func `a fence is not confirmed while its bucket may still be there`() async throws {
        let fences = ProtoRangeAnswer.with { $0.fences.buckets = [7] }
        let consensus = FakeConsensus(.init(answer: try fences.serializedBytes()))
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let worker = FenceWorker(
            consensus: consensus,
            client: CatalogueClient(
                pool: try .reachingNobody(logger), clocks: SystemClocks(), coordinators: { [] }),
            clocks: SystemClocks(), logger: logger)
        // It gives up at once, instead of looking for a leader until its deadline.
        let round = Task { try await worker.round(testRange) }
        round.cancel()
        await #expect(throws: (any Error).self) { try await round.value }
        #expect(consensus.content.withLock { $0.proposalCount } == 0)
    }
}
