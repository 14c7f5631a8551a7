import AdminAPI
import ClusterView
import Core
import Messages
import Testing

@testable import Maintenance
@testable import ObjectStore

@Suite(.timeLimit(.minutes(1))) struct SalvageJobTests {
    @Test func `a full page pauses a salvage until its client confirms the page`() async throws {
        var state = ClusterState()
        let isApplied = state.apply(ProtoChanges.with { $0.hold.isSet = true })
        try #require(isApplied)
        let job = SalvageJob(
            SalvageSummary(bucket: "found", dryRun: true), clocks: SystemClocks(),
            cluster: { [state] in state })
        let result = SalvageResult(
            bucket: "lost", key: try ObjectKey("a"), written: WallTime(milliseconds: 1))
        let full = SalvageJob.pageObjectsMax
        for _ in 0..<full { try await job.report(result) }
        let cancelled = Task { try await job.report(result) }
        cancelled.cancel()
        await #expect(throws: CancellationError.self) { try await cancelled.value }
        async let waiting: Void = job.report(result)
        #expect(try await job.page(after: 0).objects.count == full)
        _ = try await job.page(after: full)
        try await waiting
        job.end(error: nil)
        let last = try await job.page(after: full)
        #expect(last.objects.count == 1)
        #expect(last.summary?.incomplete == full + 1)
    }
}
