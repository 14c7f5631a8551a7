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
            (node.label, node.role, node.membership) = ("s\(number)", .storage, .member)
            changes.nodes.append(node)
            var entry = ProtoNodeLiveness()
            (entry.node, entry.isHeard) = (node.id, true)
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
}
