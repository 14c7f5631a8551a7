import ClusterView
import Core
import Messages
import Testing

struct RedundancyTests {
    private let ids = (0..<4).map { NodeID(high: 1, low: UInt64($0)) }

    /// Nodes 0 to 2 hold the first partition; no other is assigned. Node 3 holds nothing.
    private func state(_ states: [ProtoNodeState], isReplaced: Bool = false) -> ClusterState {
        var changes = ProtoChanges()
        changes.settings.replicationFactor = 3
        changes.nodes = zip(ids, ["a", "b", "c", isReplaced ? "c" : "d"]).map { id, label in
            .with {
                ($0.id, $0.name, $0.role, $0.membership) = (id.data, label, .storage, .member)
            }
        }
        if isReplaced { changes.nodes[2].membership = .lost }
        changes.partitions = [.with { $0.nodes = ids.prefix(3).map(\.data) }]
        var state = ClusterState()
        #expect(state.apply(changes) == true)
        state.apply(
            zip(ids, states).map { id, state in
                ProtoNodeLiveness.with {
                    ($0.node, $0.state, $0.isReported) = (id.data, state, true)
                }
            })
        return state
    }

    @Test func `only a new node or a replacement waits for a rebuild`() {
        let waiting = "1 partitions have yet to be rebuilt"
        let degraded = state([.up, .up, .down, .up])
        #expect(degraded.rebuildBlocker(of: ids[3], startedBlank: true) == waiting)
        #expect(degraded.rebuildBlocker(of: ids[3], startedBlank: false) == nil)
        #expect(degraded.rebuildBlocker(of: ids[0], startedBlank: true) == nil)
        let replaced = state([.up, .up, .down, .up], isReplaced: true)
        #expect(replaced.rebuildBlocker(of: ids[3], startedBlank: false) == waiting)
    }

    @Test func `a partition that is complete or has no source does not delay a launch`() {
        let complete = state([.up, .up, .up, .up])
        #expect(complete.rebuildBlocker(of: ids[3], startedBlank: true) == nil)
        #expect(!complete.hasUnavailableReplica)
        let gone = state([.down, .down, .down, .up])
        #expect(gone.rebuildBlocker(of: ids[3], startedBlank: true) == nil)
        #expect(gone.hasUnavailableReplica)
    }

    @Test func `a suspect node is a source but has not rejoined`() throws {
        let cluster = state([.up, .suspect, .down, .up])
        let first = try #require(PartitionID(rawValue: 0))
        #expect(cluster.catchUpSources(of: first, for: ids[0]) == [ids[1]])
        #expect(cluster.catchUpSources(of: first, for: ids[3]).isEmpty)
        #expect(cluster.rejoinBlocker(of: ids[0]) == nil)
        #expect(cluster.rejoinBlocker(of: ids[1]) != nil)
    }
}
