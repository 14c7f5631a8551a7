import AdminAPI
import ClusterView
import Core
import Messages
import Testing

@testable import Maintenance

@Suite struct ConversionSurveyTests {
    private let ids = (1...4).map { NodeID(high: 0, low: UInt64($0)) }
    private let range = RangeID(rawValue: 1)

    /// Four storage nodes, with copies and 2+1 on the first three. `last` changes the fourth.
    private func state(
        _ edit: (inout ProtoChanges) -> Void = { _ in },
        last: (inout ProtoNodeLiveness) -> Void = { _ in }
    ) -> ClusterState {
        var changes = ProtoChanges()
        changes.revision = 7
        changes.settings = .with { ($0.replicationFactor, $0.erasureProfile) = (3, 1) }
        changes.ranges = [.with { $0.range = 1 }]
        changes.nodes = ids.map { id in
            .with {
                ($0.id, $0.name, $0.role, $0.membership) = (
                    id.data, "s\(id.low)", .storage, .member
                )
            }
        }
        changes.partitions = [UInt32(0), 1 << 12].map { number in
            .with { ($0.partition, $0.nodes) = (number, ids.prefix(3).map(\.data)) }
        }
        edit(&changes)
        var liveness = ids.map { id in
            ProtoNodeLiveness.with {
                ($0.node, $0.state, $0.isReported, $0.freeBytes) = (id.data, .up, true, 1 << 30)
            }
        }
        last(&liveness[3])
        var state = ClusterState()
        let isApplied = state.apply(changes)
        #expect(isApplied)
        state.apply(liveness)
        return state
    }

    private func reason(_ state: ClusterState) -> String {
        ConversionBlockers(state: state).reason ?? ""
    }

    @Test func `conversion waits for the hold, a node, free space and a rebuild`() {
        #expect(reason(state()).isEmpty)
        #expect(reason(state { $0.hold.isSet = true }).contains("on hold"))
        #expect(reason(state(last: { $0.state = .down })).contains("s4 is not up"))
        #expect(reason(state(last: { $0.usedBytes = 40 << 30 })).contains("less than 10 % free"))
        #expect(reason(state { $0.nodes[0].membership = .lost }).isEmpty)
        let rebuilding = state {
            $0.nodes[0].membership = .lost
            $0.partitions[0].next = ids.suffix(3).map(\.data)
        }
        #expect(reason(rebuilding).contains("rebuilt"))
    }

    @Test func `it is complete only when every range has the policy and no task`() throws {
        var survey = ConversionSurvey(state: state(), control: .init())
        survey.queues[range] = .init()
        #expect(survey.status().state == .running && !survey.status().isComplete)
        let policy = try #require(survey.outdatedPolicies.first).policy
        #expect(policy.revision == 7 && policy.profile == 1)
        survey.queues[range]?.policy = policy
        #expect(survey.status().summary == "conversion: complete" && !survey.canRun)
        survey.queues[range]?.taskCount = 1
        survey.queues[range]?.failedCount = 1
        #expect(survey.status().state == .idle && !survey.status().isComplete)
    }

    @Test func `a profile without a writable partition waits`() {
        var survey = ConversionSurvey(
            state: state { $0.nodes[0].membership = .lost }, control: .init())
        survey.queues[range] = .with { ($0.taskCount, $0.policy.profile) = (1, 1) }
        #expect(survey.query(at: WallTime(milliseconds: 0)).blockedProfiles == 2)
        #expect(survey.status().summary.hasPrefix("conversion: waiting: no partition for 2+1"))
    }

    @Test func `a nearly full node blocks only a profile that cannot avoid it`() {
        let aside = ConversionBlockers(state: state(last: { $0.usedBytes = 10 << 30 }))
        #expect(aside.reason == nil && aside.canWrite(ErasureProfile("2+1")))
        let needed: ClusterState = state(
            { $0.partitions[1].nodes[0] = ids[3].data }, last: { $0.usedBytes = 10 << 30 })
        var survey = ConversionSurvey(state: needed, control: .init())
        survey.queues[range] = .with { ($0.taskCount, $0.policy.profile) = (1, 1) }
        #expect(survey.status().summary.contains("waiting: storage node s4 has 1 GiB free"))
    }

    @Test func `another gateway's lease expires after a term without a renewal`() {
        var watch = LeaseExpiryTracker()
        func isAvailable(renewals: UInt64, at seconds: UInt64, to gateway: Int = 1) -> Bool {
            watch.isAvailable(
                .with { ($0.owner, $0.renewals) = (ids[0].data, renewals) }, to: ids[gateway],
                at: MonotonicTime(milliseconds: seconds * 1_000))
        }
        #expect(isAvailable(renewals: 1, at: 100, to: 0))
        #expect(!isAvailable(renewals: 1, at: 100) && !isAvailable(renewals: 2, at: 120))
        #expect(!isAvailable(renewals: 2, at: 134) && isAvailable(renewals: 2, at: 135))
    }
}
