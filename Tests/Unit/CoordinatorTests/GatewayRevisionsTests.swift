import ClusterView
import Core
import Testing

@testable import Coordinator

@Suite struct GatewayRevisionsTests {
    private let gateway = NodeID(high: 1, low: 1)
    private let start = MonotonicTime(milliseconds: 1_000)
    private let stale = MonotonicTime(
        milliseconds: 1_000 + ClusterViewLimits.staleAfterMilliseconds)

    @Test func `a gateway that watched recently counts even if it is not expected`() {
        var revisions = GatewayRevisions()
        revisions.record(gateway, revision: 6, at: start)
        #expect(!revisions.haveApplied(7, expected: [], at: start))
        #expect(revisions.haveApplied(7, expected: [], at: stale))
        revisions.record(gateway, revision: 7, at: start)
        #expect(revisions.haveApplied(7, expected: [gateway], at: start))
    }

    @Test func `an expected gateway must report the revision itself`() {
        var revisions = GatewayRevisions()
        #expect(!revisions.haveApplied(7, expected: [gateway], at: start))
        revisions.record(gateway, revision: 6, at: start)
        #expect(!revisions.haveApplied(7, expected: [gateway], at: stale))
    }
}
