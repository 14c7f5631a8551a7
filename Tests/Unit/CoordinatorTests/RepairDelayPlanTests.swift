import ClusterView
import Coordinator
import Core
import Messages
import Testing

@Suite struct RepairDelayPlanTests {
    private let nodes = (1...UInt64(3)).map { NodeID(high: 0, low: $0) }

    private func state(delay: Int64, configured: Int64 = 0) -> ClusterState {
        var state = ClusterState()
        let isApplied = state.apply(
            ProtoChanges.with { changes in
                changes.settings.repairDelayMs = delay
                changes.settings.configuredRepairDelayMs = configured
                changes.nodes = nodes.map { id in
                    .with { ($0.id, $0.role, $0.membership) = (id.data, .coordinator, .member) }
                }
            })
        #expect(isApplied)
        return state
    }

    /// A negative setting stands for a coordinator that has stopped.
    private func setting(_ reported: [Int64], in state: ClusterState) -> Int64? {
        var liveness = Liveness()
        for (node, delay) in zip(nodes, reported) {
            var report = Liveness.Report()
            report.repairDelayMilliseconds = abs(delay)
            liveness.recordHeartbeat(node, report, isLeaving: delay < 0, now: 0)
        }
        return RepairDelayPlan.newSetting(in: state, liveness.entries)
    }

    @Test func `a new setting applies once all live coordinators report it`() {
        let formed = state(delay: 600_000)
        #expect(setting([20_000, 20_000, 20_000], in: formed) == 20_000)
        #expect(setting([20_000, 20_000, -600_000], in: formed) == 20_000)
        for reported in [[20_000, 20_000, 600_000], [20_000, 20_000, 0], [20_000], [5, 5, 5]] {
            #expect(setting(reported.map(Int64.init), in: formed) == nil, "\(reported)")
        }
    }

    @Test func `an unchanged setting does not undo the command`() {
        let changed = state(delay: 30_000, configured: 600_000)
        #expect(setting([600_000, 600_000, 600_000], in: changed) == nil)
        #expect(setting([60_000, 60_000, 60_000], in: changed) == 60_000)
    }

    @Test func `after a change a storage node's write lease is waited out`() {
        var plan = RepairDelayPlan()
        plan.observe(state(delay: 10_000), now: 0)
        #expect(plan.lostAfterMilliseconds(of: .storage, now: 0) == 10_000)
        plan.observe(state(delay: 600_000, configured: 10_000), now: 1_000)
        #expect(plan.lostAfterMilliseconds(of: .storage, now: 1_000) == 600_000)
        for now in [100_000, 129_999] as [UInt64] {
            plan.observe(state(delay: 10_000, configured: 10_000), now: now)
            #expect(plan.lostAfterMilliseconds(of: .storage, now: now) == 30_000)
            #expect(plan.lostAfterMilliseconds(of: .gateway, now: now) == 10_000)
        }
        #expect(plan.lostAfterMilliseconds(of: .storage, now: 130_000) == 10_000)
    }

    @Test func `a new leader does not know how old a change is`() {
        var plan = RepairDelayPlan()
        plan.observe(state(delay: 10_000, configured: 600_000), now: 900_000)
        #expect(plan.lostAfterMilliseconds(of: .storage, now: 915_000) == 30_000)
    }
}
