import ClusterView
import Core
import Messages
import Testing

@testable import AdminServer
@testable import Gateway

@Suite struct ReplicationSurveyTests {
    /// The first node holds the only copy of 4 GiB. A node without a figure is down.
    private func refusal(of factor: Int, freeGiB: [UInt64?]) -> String {
        var changes = ProtoChanges.with { $0.settings.replicationFactor = 1 }
        var liveness: [ProtoNodeLiveness] = []
        for (number, free) in freeGiB.enumerated() {
            var node = ProtoNode()
            node.id = NodeID(high: 1, low: UInt64(number)).data
            (node.name, node.role, node.membership) = ("s\(number)", .storage, .member)
            changes.nodes.append(node)
            var entry = ProtoNodeLiveness()
            (entry.node, entry.isReported) = (node.id, true)
            entry.state = free == nil ? .down : .up
            entry.usedBytes = number == 0 ? 4 << 30 : 0
            entry.freeBytes = (free ?? 0) << 30
            liveness.append(entry)
        }
        let first = changes.nodes[0].id
        changes.partitions = (0..<UInt32(PartitionID.count)).map { number in
            .with { ($0.partition, $0.nodes) = (number, [first]) }
        }
        var state = ClusterState()
        let isTaken = state.apply(changes)
        #expect(isTaken)
        state.apply(liveness)
        return ReplicationSurvey(state).refusal(of: factor) ?? "accepted"
    }

    @Test func `each copy needs its own node that is up`() {
        #expect(refusal(of: 3, freeGiB: [9, 9]).hasSuffix("the cluster has 2: add 1"))
        #expect(refusal(of: 3, freeGiB: [9, 9, nil]).hasSuffix("start or wait for s2"))
        #expect(refusal(of: 2, freeGiB: [9, 9, nil]) == "accepted")
        #expect(refusal(of: 1, freeGiB: [nil]) == "accepted")
    }

    @Test func `a large disk does not make up for a small one`() {
        #expect(refusal(of: 3, freeGiB: [1, 5, 5]) == "accepted")
        #expect(refusal(of: 3, freeGiB: [1, 500, 3]).hasPrefix("too little free space"))
        #expect(refusal(of: 3, freeGiB: [1, 500, 3, 3]) == "accepted")
    }

    /// Three nodes with three copies. The third has not reported a byte, used or free.
    private func three(
        _ third: ProtoNodeState = .up, isReported: Bool = true,
        _ edit: (inout ProtoChanges) -> Void = { _ in }
    ) -> ClusterState {
        var changes = ProtoChanges.with { $0.settings.replicationFactor = 3 }
        var liveness: [ProtoNodeLiveness] = []
        for number: UInt64 in 1...3 {
            var node = ProtoNode.with { $0.id = NodeID(high: 1, low: number).data }
            (node.name, node.role, node.membership) = ("s\(number)", .storage, .member)
            changes.nodes.append(node)
            liveness.append(.with { ($0.node, $0.state, $0.isReported) = (node.id, .up, true) })
        }
        (liveness[2].state, liveness[2].isReported, liveness[2].refusesWrites) = (
            third, isReported, true
        )
        changes.partitions = [.with { $0.nodes = liveness.map(\.node) }]
        edit(&changes)
        var state = ClusterState()
        let isTaken = state.apply(changes)
        #expect(isTaken)
        state.apply(liveness)
        return state
    }

    @Test func `lowering needs force to delete copies, and force skips no other check`() {
        func lower(_ state: ClusterState, isForced: Bool) -> String {
            ReplicationSurvey(state).refusal(of: 2, isForced: isForced) ?? "accepted"
        }
        #expect(lower(three(), isForced: false).hasSuffix("add --force"))
        #expect(lower(three(), isForced: true) == "accepted")
        #expect(lower(three(.down), isForced: true).contains("verified without s3"))
        let lost: ClusterState = three(.down) { $0.nodes[2].membership = .lost }
        #expect(lower(lost, isForced: false).hasSuffix("add --force"))
        let removed: ClusterState = three(.down) { $0.nodes[2].membership = .left }
        #expect(lower(removed, isForced: false) == "accepted")
        let coded: ClusterState = three {
            $0.settings.erasureProfile = UInt32(ErasureProfile("2+2")!.code)
        }
        #expect(lower(coded, isForced: true).hasPrefix("2+2 needs 3 copies"))
    }

    @Test func `a full disk without chunks is a problem, and so is one that has not reported`() {
        let id = NodeID(high: 1, low: 3)
        for (isReported, text) in [(true, "it is full"), (false, "it has not reported")] {
            let state: ClusterState = three(isReported: isReported)
            #expect(
                SpaceReport.problem(of: state.nodes[id]!, state.liveness[id])?.hasPrefix(text)
                    == true)
        }
    }
}
